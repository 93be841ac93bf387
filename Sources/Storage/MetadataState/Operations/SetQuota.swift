/// Sets a quota, or removes it if it is empty. It may be below the current use.
package struct SetQuota: Hashable, Sendable {
    package enum Scope: UInt8, Sendable {
        case bucket = 0
        case account = 1
    }

    package struct Limits: OptionSet, Hashable, Sendable {
        package static let bytes = Limits(rawValue: 1)
        package static let objects = Limits(rawValue: 2)
        package static let metadata = Limits(rawValue: 4)

        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }
    }

    package var scope: Scope
    /// The bucket's name, or the account's canonical id.
    package var name: String
    package var quota: Quota
    /// The limits that keep their stored values, whatever `quota` says.
    package var kept: Limits

    package init(_ scope: Scope, _ name: String, quota: Quota, keeping kept: Limits = []) {
        (self.scope, self.name, self.quota, self.kept) = (scope, name, quota, kept)
    }

    /// Returns the quota that this request makes of the stored one.
    package func applied(to old: Quota?) -> Quota {
        Quota(
            byteCountMax: kept.contains(.bytes) ? old?.byteCountMax : quota.byteCountMax,
            objectCountMax: kept.contains(.objects) ? old?.objectCountMax : quota.objectCountMax,
            metadataByteCountMax: kept.contains(.metadata) ? old?.metadataByteCountMax : quota.metadataByteCountMax)
    }
}

extension SetQuota: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setQuota(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let type: OperationType =
            !kept.isEmpty ? .amendQuota : quota.metadataByteCountMax == nil ? .setQuota : .setQuotaWithAllowance
        return OperationTraits(type, body: nil, extraByteCount: 0, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.writeInteger(scope.rawValue)
        encoder.write(name)
        encoder.write(record: quota)
        if !kept.isEmpty {
            encoder.write(quota.metadataByteCountMax)
            encoder.writeInteger(kept.rawValue)
        } else if let allowance = quota.metadataByteCountMax {
            encoder.writeInteger(allowance)
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(decoder.readCode(unknown: "a quota's scope is unknown"), decoder.readText(), quota: decoder.readRecord())
        if decoder.changeType == .setQuotaWithAllowance { quota.metadataByteCountMax = try decoder.readUInt64() }
        guard decoder.changeType == .amendQuota else { return }
        quota.metadataByteCountMax = try decoder.readOptionalUInt64()
        kept = Limits(rawValue: try decoder.readUInt8())
        guard (1...7).contains(kept.rawValue) else { throw DecodingError("the limits that a quota keeps are unknown") }
    }
}
