/// Makes the proposer the keeper of all leases. The reply is its epoch (`LeaseClock`).
package struct ClaimLeases: Hashable, Sendable {
    package init() {}
}

extension ClaimLeases: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .claimLeases(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.claimLeases, body: nil, extraByteCount: 0, priority: .urgent) }

    func encode(to encoder: inout OperationEncoder) {}

    init(from decoder: inout OperationDecoder) throws(DecodingError) {}
}
