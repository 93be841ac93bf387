/// Replaces any part with the same number.
package struct PutPart: Hashable, Sendable {
    package var upload: MultipartUploadReference
    /// 1…10,000.
    package var number: UInt16
    package var body: VersionBody
    /// The part's MD5 (`partCount` 0).
    package var etag: EntityTag
    package var checksum: ObjectChecksum?
    /// The part's CRC64NVME, in an upload without an algorithm. If all parts have one, the object gets its default checksum from them.
    /// It is separate from `checksum`, where the client may have chosen another algorithm.
    package var crc64: UInt64?

    package init(
        upload: MultipartUploadReference, number: UInt16, body: VersionBody, etag: EntityTag, checksum: ObjectChecksum?,
        crc64: UInt64? = nil
    ) {
        self.crc64 = crc64
        self.upload = upload
        self.number = number
        self.body = body
        self.etag = etag
        self.checksum = checksum
    }
}

extension PutPart: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .putPart(self) }
    var targetBucket: BucketReference? { upload.bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(crc64 == nil ? .putPart : .putPartWithCRC64, body: body, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(upload)
        encoder.writeInteger(number)
        encoder.write(etag)
        encoder.write(checksum)
        if let crc64 { encoder.writeInteger(crc64) }
        if etag.isLong { encoder.writeTail(of: etag) }
        encoder.write(body)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        upload = try decoder.readUpload()
        number = try decoder.readUInt16()
        var tag = try decoder.readETag()
        checksum = try decoder.readChecksum()
        crc64 = decoder.changeType == .putPartWithCRC64 ? try decoder.readUInt64() : nil
        try decoder.readTail(of: &tag)
        etag = tag
        body = try decoder.readBody()
    }
}
