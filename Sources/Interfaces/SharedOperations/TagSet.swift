package import Authorization
package import MetadataState
import TextFormats

/// The tags of an object or a bucket as clients write them, checked (S3 user guide, "Categorizing your objects using tags", and "Using
/// cost allocation S3 bucket tags").
package struct TagSet: Sendable, Equatable {
    package enum Resource: Sendable {
        case object, bucket

        /// S3's limit.
        package var tagCountMax: Int {
            switch self {
            case .object: 10
            case .bucket: 50
            }
        }
    }

    /// S3's limits, in units of UTF-16.
    private static let keyLengthMax = 128
    private static let valueLengthMax = 256

    package let tags: [ResourceTag]

    /// - Throws: `InvalidTag`.
    package init(checking tags: [ResourceTag], of resource: Resource) throws(S3Error) {
        guard tags.count <= resource.tagCountMax else {
            throw .invalidTag(
                resource == .object
                    ? "Object tags cannot be greater than \(resource.tagCountMax)"
                    : "Bucket tag count cannot be greater than \(resource.tagCountMax)")
        }
        // Bytes: Swift compares texts by canonical equivalence, under which two different keys can be equal.
        var keys: Set<[UInt8]> = []
        for tag in tags {
            guard (1...Self.keyLengthMax).contains(tag.key.utf16.count), Self.hasOnlyAllowedCharacters(tag.key) else {
                throw .invalidTag("The TagKey you have provided is invalid", key: tag.key)
            }
            guard !ASCIICase.hasPrefix(tag.key, "aws:") else {
                throw .invalidTag("System tags cannot be added/updated by requester", key: tag.key)
            }
            guard tag.value.utf16.count <= Self.valueLengthMax, Self.hasOnlyAllowedCharacters(tag.value) else {
                throw .invalidTag("The TagValue you have provided is invalid", key: tag.key, value: tag.value)
            }
            guard keys.insert(Array(tag.key.utf8)).inserted else {
                throw .invalidTag("Cannot provide multiple Tags with the same key", key: tag.key)
            }
        }
        self.tags = tags
    }

    /// Letters, numbers and separators of any script, and `+ - = . _ : / @`.
    private static func hasOnlyAllowedCharacters(_ text: String) -> Bool {
        // Looking up the categories of a request's largest tags would take the event loop almost a millisecond.
        if text.utf8.allSatisfy(isAllowedASCII) { return true }
        return text.unicodeScalars.allSatisfy { scalar in
            switch scalar.properties.generalCategory {
            case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
                .letterNumber, .otherNumber, .spaceSeparator, .lineSeparator, .paragraphSeparator:
                true
            default: "+-=._:/@".unicodeScalars.contains(scalar)
            }
        }
    }

    private static func isAllowedASCII(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", " ", "+", "-", "=", ".", "_", ":", "/", "@": true
        default: false
        }
    }

    /// The tags that come with a new object, for which S3 has another error about a repeated key.
    /// - Parameter text: the tags as the client wrote them, for that error.
    /// - Throws: `InvalidArgument`, `InvalidTag`.
    package init(ofNewObject tags: [ResourceTag], text: @autoclosure () -> String) throws(S3Error) {
        let keys = tags.prefix(Resource.object.tagCountMax + 1).map { Array($0.key.utf8) }
        guard Set(keys).count == keys.count else { throw Self.malformed(text()) }
        try self.init(checking: tags, of: .object)
    }

    package static func malformed(_ header: String) -> S3Error {
        .invalidArgument(
            "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name "
                + "duplicates.", name: "x-amz-tagging", value: header)
    }
}

extension S3Error {
    /// - Parameters:
    ///   - key: the key of the tag at fault, where one is.
    ///   - value: its value, where that is at fault.
    fileprivate static func invalidTag(_ message: String, key: String? = nil, value: String? = nil) -> S3Error {
        S3Error(
            "InvalidTag", .badRequest, message,
            details: [key.map { Detail("TagKey", $0) }, value.map { Detail("TagValue", $0) }].compactMap { $0 })
    }

    package static func noSuchTagSet(bucket: String) -> S3Error {
        S3Error("NoSuchTagSet", .notFound, "The TagSet does not exist", details: [Detail("BucketName", bucket)])
    }
}

extension [ResourceTag] {
    /// The value of `x-amz-tagging`, as `TagSet.init(header:)` reads it.
    package var headerText: String {
        map { PathEscape.encode([UInt8]($0.key.utf8)) + "=" + PathEscape.encode([UInt8]($0.value.utf8)) }.joined(separator: "&")
    }
}
