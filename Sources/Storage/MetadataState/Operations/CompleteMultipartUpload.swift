/// Fails with `.noSuchUpload`, `.invalidPart`, `.invalidPartOrder`, `.entityTooSmall`, `.checksumMismatch` or
/// `.preconditionFailed`. Repeating a completion with the same parts gives the same result for as long as that version exists.
package struct CompleteMultipartUpload: Hashable, Sendable {
    package var upload: MultipartUploadReference
    /// In ascending order of number, else `.invalidPartOrder`; not empty.
    package var parts: [CompletedPart]
    /// The whole object's checksum as the client computed it (`x-amz-checksum-…` on the completion).
    package var checksum: ObjectChecksum?
    /// `x-amz-mp-object-size`.
    package var expectedSize: UInt64?
    package var conditions: WriteConditions

    package init(
        upload: MultipartUploadReference, parts: [CompletedPart], checksum: ObjectChecksum? = nil,
        expectedSize: UInt64? = nil, conditions: WriteConditions = WriteConditions()
    ) {
        self.upload = upload
        self.parts = parts
        self.checksum = checksum
        self.expectedSize = expectedSize
        self.conditions = conditions
    }
}

extension CompleteMultipartUpload: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .completeMultipartUpload(self) }
    var targetBucket: BucketReference? { upload.bucket }
    var objectKeys: [ObjectKey] { [upload.key] }
    var traits: OperationTraits { OperationTraits(.completeMultipartUpload, body: nil, extraByteCount: 128 * parts.count) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(upload)
        encoder.writeInteger(UInt32(parts.count))
        for part in parts {
            encoder.writeInteger(part.number)
            encoder.write(part.etag)
            encoder.write(part.checksum)
        }
        encoder.write(checksum)
        encoder.write(expectedSize)
        encoder.write(conditions)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        self.init(upload: try decoder.readUpload(), parts: [])
        for _ in 0..<(try decoder.readCount(elementByteCountMin: 4)) {
            try parts.append(
                CompletedPart(number: decoder.readUInt16(), etag: decoder.readMatch(), checksum: decoder.readChecksum()))
        }
        checksum = try decoder.readChecksum()
        expectedSize = try decoder.readOptionalUInt64()
        conditions = try decoder.readConditions()
    }
}
