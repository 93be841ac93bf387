import BodyIdentity

/// Says that a quorum holds bodies which a promotion has marked as lost. The operation names the holders.
struct RecoverBodies: Sendable {
    /// At most `MetadataOperation.batchCountMax`.
    let ids: [BodyID]
}

extension RecoverBodies: LoggedRequest {
    typealias Reply = Void

    var change: MetadataChange { .recoverBodies(ids) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(.recoverBodies, body: nil, extraByteCount: 16 * ids.count, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) { AbandonBodies(ids: ids).encode(to: &encoder) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { ids = try AbandonBodies(from: &decoder).ids }
}
