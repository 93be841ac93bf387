/// The result of a `MetadataCensus`. It is ignored if the quota has another epoch by now, or has been counted.
package struct CountMetadata: Hashable, Sendable {
    package var quotaKey: [UInt8]
    /// 0 begins the count of a quota from before cluster version 14.
    package var epoch: UInt64
    package var inherited: UInt64

    package init(quotaKey: [UInt8], epoch: UInt64, inherited: UInt64) {
        (self.quotaKey, self.epoch, self.inherited) = (quotaKey, epoch, inherited)
    }
}

extension CountMetadata: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .countMetadata(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.countMetadata, body: nil, extraByteCount: 0, priority: .urgent) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(quotaKey.span)
        encoder.writeInteger(epoch)
        encoder.writeInteger(inherited)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(quotaKey: decoder.readBytes(), epoch: decoder.readUInt64(), inherited: decoder.readUInt64())
    }
}
