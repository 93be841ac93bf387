/// What a `LeaseKeeper` has decided. It is refused with `.preconditionFailed` if another keeper has taken over.
package struct KeepLeases: Hashable, Sendable {
    package var epoch: UInt64
    /// Since the keeper learned that its claim was applied.
    package var elapsedMilliseconds: UInt64
    /// Leases that are kept alive for the first time in this epoch.
    package var confirmed: [UInt64]
    /// Once `LeaseLimits.objectCountMax` objects are deleted, the remaining leases stay.
    package var expired: [UInt64]

    package init(epoch: UInt64, elapsedMilliseconds: UInt64, confirmed: [UInt64], expired: [UInt64]) {
        self.epoch = epoch
        self.elapsedMilliseconds = elapsedMilliseconds
        self.confirmed = confirmed
        self.expired = expired
    }
}

extension KeepLeases: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .keepLeases(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(
            .keepLeases, body: nil, extraByteCount: 8 * (confirmed.count + expired.count),
            priority: .urgent, positionCount: 2 * UInt32(LeaseLimits.objectCountMax))
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.writeInteger(epoch)
        encoder.writeInteger(elapsedMilliseconds)
        encoder.write(list: confirmed)
        encoder.write(list: expired)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        epoch = try decoder.readUInt64()
        elapsedMilliseconds = try decoder.readUInt64()
        confirmed = try decoder.readList()
        expired = try decoder.readList()
    }
}
