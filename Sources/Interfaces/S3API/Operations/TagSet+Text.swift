package import Authorization
import HTTP1Server
import MetadataState
import NIOHTTP1
package import SharedOperations
package import TextFormats

/// Tags in documents and in the header `x-amz-tagging`.
extension TagSet {
    /// Enough for 50 tags of the longest texts, however their characters are written in XML.
    static let documentByteCountMax = 512 << 10

    /// `<Tagging><TagSet><Tag><Key>…</Key><Value>…</Value></Tag>…</TagSet></Tagging>`.
    /// - Throws: `MalformedXML` for another form, `InvalidTag` for tags that cannot be.
    package init(_ document: XMLElement, of resource: Resource) throws(S3Error) {
        guard document.children.count == 1, let set = document.child("TagSet") else { throw .malformedXML }
        try self.init(list: set, of: resource)
    }

    /// An element whose children are the `<Tag>` elements, whatever its name.
    init(list: XMLElement, of resource: Resource) throws(S3Error) {
        var tags: [ResourceTag] = []
        for element in list.children {
            guard element.name == "Tag", element.children.count == 2, let key = element.child("Key"),
                let value = element.child("Value"), key.children.isEmpty, value.children.isEmpty
            else { throw .malformedXML }
            tags.append(ResourceTag(key: key.text, value: value.text))
        }
        try self.init(checking: tags, of: resource)
    }

    /// The value of `x-amz-tagging`: `key=value&key2=value2` as forms are encoded, with `+` for a space.
    /// - Throws: `InvalidArgument` for text that is not encoded so or names a key twice, `InvalidTag` for tags that cannot be.
    package init(header: String) throws(S3Error) {
        var tags: [ResourceTag] = []
        for item in Array(header.utf8).split(separator: UInt8(ascii: "&")) {
            let separator = item.firstIndex(of: UInt8(ascii: "=")) ?? item.endIndex
            let key = try Self.decoded(item[..<separator], header)
            let value = try Self.decoded(item[separator...].dropFirst(), header)
            tags.append(ResourceTag(key: key, value: value))
            // The check below refuses so many: the others need not be read.
            if tags.count > Resource.object.tagCountMax { break }
        }
        try self.init(ofNewObject: tags, text: header)
    }

    private static func decoded(_ text: ArraySlice<UInt8>, _ header: String) throws(S3Error) -> String {
        let bytes = text.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
        let decoded: [UInt8]
        do throws(S3Error) { decoded = try S3Target.percentDecoded(bytes[...]) } catch { throw malformed(header) }
        guard let string = String(validating: decoded, as: UTF8.self) else { throw malformed(header) }
        return string
    }
}

extension XMLWriter {
    mutating func tags(_ tags: [ResourceTag]) {
        for tag in tags {
            open("Tag")
            element("Key", tag.key)
            element("Value", tag.value)
            close("Tag")
        }
    }
}

extension HTTPResponse {
    /// What GetObjectTagging and GetBucketTagging answer.
    init(_ tags: [ResourceTag], headers: HTTPResponseHeaders = .xml) {
        var document = XMLWriter(root: "Tagging")
        document.open("TagSet")
        document.tags(tags)
        document.close("TagSet")
        self.init(status: .ok, headers: headers, body: .bytes(document.finish(root: "Tagging")))
    }
}
