/// The attributes' part of a record: a byte that says which of the seven header texts are there and whether tags are, those texts, the
/// user's fields, the tags.
/// The storage class stands elsewhere (in the head of a version, before the attributes of an upload), since listings show it.
extension StoredAttributes {
    /// The room that `appendRecord` gets. It traps if it writes more.
    package var encodedByteCountMax: Int {
        var byteCount = 1 + 2 + textByteCount(contentType)
        guard hasRareTexts || !userMetadata.isEmpty || !tags.isEmpty else { return byteCount }
        byteCount += textByteCount(cacheControl) + textByteCount(contentDisposition) + textByteCount(contentEncoding)
        byteCount += textByteCount(contentLanguage) + textByteCount(expires) + textByteCount(websiteRedirectLocation)
        for field in storedFields { byteCount += 4 + field.name.utf8.count + field.value.utf8.count }
        if !tags.isEmpty { byteCount += tags.encodedByteCount }
        return byteCount
    }

    private func textByteCount(_ text: String?) -> Int { text.map { 2 + $0.utf8.count } ?? 0 }

    /// Precondition: within `RecordLimits`.
    package func appendRecord(to bytes: inout OutputSpan<UInt8>) {
        let presenceOffset = bytes.count
        bytes.append(0)
        var presence: UInt8 = 0
        func append(_ text: String?, bit: UInt8, to bytes: inout OutputSpan<UInt8>) {
            guard let text else { return }
            presence |= bit
            bytes.appendString(text)
        }
        append(contentType, bit: 1, to: &bytes)
        if hasRareTexts {
            append(cacheControl, bit: 2, to: &bytes)
            append(contentDisposition, bit: 4, to: &bytes)
            append(contentEncoding, bit: 8, to: &bytes)
            append(contentLanguage, bit: 16, to: &bytes)
            append(expires, bit: 32, to: &bytes)
            append(websiteRedirectLocation, bit: 64, to: &bytes)
        }
        if !tags.isEmpty { presence |= Self.tagsBit }
        bytes[presenceOffset] = presence
        let fields = storedFields
        bytes.appendLittleEndian(UInt16(fields.count))
        for field in fields {
            bytes.appendString(field.name)
            bytes.appendString(field.value)
        }
        if !tags.isEmpty { tags.appendRecord(to: &bytes) }
    }

    /// All texts but the content type.
    private static let rareTextBits: UInt8 = 2 | 4 | 8 | 16 | 32 | 64
    private static let tagsBit: UInt8 = 128

    package static func readRecord(
        _ reader: inout RecordReader, _ bytes: RawSpan, storageClass: String?
    ) throws(RecordDamage) -> StoredAttributes {
        let presence = try reader.readUInt8(bytes)
        func text(_ bit: UInt8, _ reader: inout RecordReader) throws(RecordDamage) -> String? {
            presence & bit == 0 ? nil : try reader.readString(bytes)
        }
        var attributes = StoredAttributes(storageClass: storageClass)
        attributes.contentType = try text(1, &reader)
        if presence & rareTextBits != 0 {
            attributes.cacheControl = try text(2, &reader)
            attributes.contentDisposition = try text(4, &reader)
            attributes.contentEncoding = try text(8, &reader)
            attributes.contentLanguage = try text(16, &reader)
            attributes.expires = try text(32, &reader)
            attributes.websiteRedirectLocation = try text(64, &reader)
        }
        let count = Int(try reader.readUInt16(bytes))
        for _ in 0..<count {
            let name = try reader.readString(bytes)
            guard attributes.addStored(MetadataField(name: name, value: try reader.readString(bytes))) else {
                throw RecordDamage("ObjectAttributes", "its access control list is not the last field, or empty")
            }
        }
        if presence & tagsBit != 0 { attributes.tags = try .readRecord(&reader, bytes) }
        return attributes
    }
}
