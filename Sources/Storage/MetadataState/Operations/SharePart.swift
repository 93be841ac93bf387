package import BodyIdentity

/// A part whose content is one stored body of a version in a bucket of the same account. Neither side is encrypted.
package struct SharePart: Hashable, Sendable {
    package var source: SharedSource
    package var upload: MultipartUploadReference
    package var number: UInt16
    /// The proposer has found it in the source. The revision proves that the source still has these bytes, though a move may have
    /// given it another body. So the state machine checks only that something uses this one, and decodes no manifest.
    package var body: StoredBody
    /// These three are as in `PutPart`.
    package var etag: EntityTag
    package var checksum: ObjectChecksum?
    package var crc64: UInt64?

    package init(
        _ source: SharedSource, upload: MultipartUploadReference, number: UInt16, body: StoredBody, etag: EntityTag,
        checksum: ObjectChecksum? = nil, crc64: UInt64? = nil
    ) {
        self.source = source
        self.upload = upload
        self.number = number
        self.body = body
        self.etag = etag
        self.checksum = checksum
        self.crc64 = crc64
    }

    /// The part that it makes. It must not be proposed, because the body is not new.
    package var part: PutPart {
        PutPart(upload: upload, number: number, body: .stored(body, holders: []), etag: etag, checksum: checksum, crc64: crc64)
    }
}

extension SharePart: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .sharePart(self) }
    var targetBucket: BucketReference? { upload.bucket }
    var objectKeys: [ObjectKey] { [] }
    /// It does not bring its body along, so it needs no holders, and a refusal releases nothing.
    var traits: OperationTraits { OperationTraits(.sharePart, needs: .sharedCopies, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        source.encode(to: &encoder)
        encoder.write(upload)
        encoder.writeInteger(number)
        encoder.write(body.id)
        encoder.writeInteger(body.length)
        encoder.write(etag)
        encoder.write(checksum)
        encoder.write(crc64)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            SharedSource(from: &decoder), upload: decoder.readUpload(), number: decoder.readUInt16(),
            body: StoredBody(id: decoder.readBodyID(), length: decoder.readUInt64()), etag: decoder.readETag(),
            checksum: decoder.readChecksum(), crc64: decoder.readOptionalUInt64())
    }
}
