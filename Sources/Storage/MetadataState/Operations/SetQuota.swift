/// Sets a quota, or removes it if it is empty. It may be below the current use.
package struct SetQuota: Hashable, Sendable {
    package enum Scope: UInt8, Sendable {
        case bucket = 0
        case account = 1
    }

    package var scope: Scope
    /// The bucket's name, or the account's canonical id.
    package var name: String
    package var quota: Quota

    package init(_ scope: Scope, _ name: String, quota: Quota) { (self.scope, self.name, self.quota) = (scope, name, quota) }
}

extension SetQuota: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setQuota(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let isPlain = quota.metadataByteCountMax == nil
        return OperationTraits(
            isPlain ? .setQuota : .setQuotaWithAllowance, needs: isPlain ? .controls : .tenants, body: nil, extraByteCount: 0,
            onlyRemoves: true)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.writeInteger(scope.rawValue)
        encoder.write(name)
        encoder.write(record: quota)
        if let allowance = quota.metadataByteCountMax { encoder.writeInteger(allowance) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(decoder.readCode(unknown: "a quota's scope is unknown"), decoder.readText(), quota: decoder.readRecord())
        if decoder.changeType == .setQuotaWithAllowance { quota.metadataByteCountMax = try decoder.readUInt64() }
    }
}
