/// Ends a lease and deletes its objects. The reply is their number.
package struct RevokeLease: Hashable, Sendable {
    package var lease: LeaseReference
    /// It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?

    package init(lease: LeaseReference) {
        self.lease = lease
    }
}

extension RevokeLease: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .revokeLease(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(
            .revokeLease, body: nil, extraByteCount: 0, priority: .urgent,
            positionCount: UInt32(LeaseLimits.objectCountMax))
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(record: lease)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        lease = try decoder.readRecord()
    }
}
