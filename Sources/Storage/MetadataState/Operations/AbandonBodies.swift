import BodyIdentity

/// Gives up bodies that were uploaded but never got a record. No record may name them afterwards.
struct AbandonBodies: Sendable {
    /// At most `MetadataOperation.batchCountMax`.
    let ids: [BodyID]
}

extension AbandonBodies: LoggedRequest {
    typealias Reply = Void

    var change: MetadataChange { .abandonBodies(ids) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(.abandonBodies, body: nil, extraByteCount: 16 * ids.count, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.writeInteger(UInt32(ids.count))
        for id in ids { encoder.write(id) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        let count = try decoder.readCount(elementByteCountMin: KeySchema.bodyIDByteCount)
        guard count <= MetadataOperation.batchCountMax else { throw DecodingError("it abandons too many bodies") }
        ids = try (0..<count).map { _ throws(DecodingError) in try decoder.readBodyID() }
    }
}
