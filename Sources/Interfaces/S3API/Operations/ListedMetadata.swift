import AccessPolicy
import Authorization
import MetadataState
import NIOCore
import SharedOperations
import TextFormats

// MinIO's `metadata=true`, which adds each object's metadata and tags to a listing.

extension S3Request {
    func listsMetadata() throws(S3Error) -> Bool {
        guard let text = query.string("metadata") else { return false }
        guard let isWanted = Bool(text.lowercased()) else {
            throw .invalidArgument("The value of metadata must be true or false.", name: "metadata", value: text)
        }
        return isWanted
    }

    /// Each key takes two decisions.
    var describedKeyCountMax: Int { facts.isCostlyToDecide ? 100 : ListingParameters.keyCountMax }
}

extension S3Operations {
    /// For each object, the elements with what HeadObject and GetObjectTagging would show to the caller.
    func metadataElements(
        of infos: [ObjectInfo?], keys: [ObjectKey], listedBy listing: ClientRequest
    ) async throws(S3Error) -> [ByteBuffer] {
        try await access.deciding(for: listing) { [access] () throws(S3Error) -> [ByteBuffer] in
            var reading = listing
            (reading.operation, reading.options) = (.headObject, listing.options.filter { $0.key == .referer })
            var elements: [ByteBuffer] = []
            for (info, key) in zip(infos, keys) {
                var writer = XMLWriter()
                if let info {
                    (reading.key, reading.versionText) = (key.bytes, info.isLatest ? nil : info.versionID.text)
                    let needsKey = info.protection?.encryption?.kind == .customer
                    if !needsKey, try access.allows(info.isLatest ? .getObject : .getObjectVersion, on: info, by: reading) {
                        writer.userMetadata(info.attributes)
                    }
                    if !info.attributes.tags.isEmpty, try access.mayReadTags(of: key.bytes, info, by: reading) {
                        writer.element("UserTags", info.attributes.tags.headerText)
                    }
                }
                elements.append(writer.buffer)
            }
            return elements
        }
    }
}

extension XMLWriter {
    /// Clients compare the names exactly, so they are spelled as MinIO spells them.
    fileprivate mutating func userMetadata(_ attributes: StoredAttributes) {
        open("UserMetadata")
        header("content-type", attributes.contentType ?? "binary/octet-stream")
        header("cache-control", attributes.cacheControl)
        header("content-disposition", attributes.contentDisposition)
        header("content-encoding", attributes.contentEncoding)
        header("content-language", attributes.contentLanguage)
        header("expires", attributes.expires)
        for field in attributes.userMetadata {
            let words = field.name.split(separator: "-", omittingEmptySubsequences: false)
            let capitalized = words.map { word -> String in word.prefix(1).uppercased() + String(word.dropFirst()) }
            header("X-Amz-Meta-" + capitalized.joined(separator: "-"), field.value)
        }
        close("UserMetadata")
    }

    /// Leaves out what XML cannot express, because one such object would make the whole page unreadable.
    private mutating func header(_ name: String, _ value: String?) {
        guard let value, name.unicodeScalars.allSatisfy(Self.isAllowedInName),
            value.unicodeScalars.allSatisfy(Self.isAllowedInText)
        else { return }
        raw("<")
        text(name)
        raw(">")
        text(value)
        raw("</")
        text(name)
        raw(">")
    }

    private static func isAllowedInName(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
        default: false
        }
    }

    private static func isAllowedInText(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x09, 0x0A, 0x0D, 0x20...0xFFFD, 0x10000...0x10FFFF: true
        default: false
        }
    }
}
