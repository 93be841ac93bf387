/// The part of a quota that limits metadata: all replicated state but the objects' content (docs/reference/quotas.md).
package enum Allowance {
    /// Some hundred buckets, or about 25,000 ordinary versions, however small the quota is.
    package static let baseByteCount: UInt64 = 8 << 20
    /// The longest key, and all the user metadata that S3 allows.
    package static let objectByteCount: UInt64 = 4 << 10
    /// For an account that may store any amount of content anyway.
    package static let openByteCount: UInt64 = 4 << 30
}

/// How much of an allowance is used.
package struct MetadataUse: FieldRecord {
    /// Tells this count from that of an earlier quota with the same key. 0: it has not begun.
    package var epoch: UInt64 = 0
    /// The sum of all changes since metering began, which may be negative.
    package var growth = 0
    /// What was there before. Nil until a `MetadataCensus` has found it.
    package var inherited: UInt64?

    package init() {}

    /// Too low until the census is complete, so that nothing is refused wrongly.
    package var byteCount: UInt64 { UInt64(clamping: Int128(inherited ?? 0) + Int128(growth)) }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(epoch)
        bytes.appendLittleEndian(Int64(growth))
        bytes.appendOptional(inherited)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        epoch = try reader.readUInt64(bytes)
        growth = Int(truncatingIfNeeded: try reader.readUInt64(bytes))
        inherited = try reader.readNumber(bytes)
    }
}

extension QuotaRecord {
    /// The default leaves room for inherited metadata to double, so that an upgrade stops nobody's work.
    package var allowance: UInt64 {
        if let chosen = quota.metadataByteCountMax { return chosen }
        var sum: Int128 = quota.byteCountMax.map { Int128($0) * 2 } ?? Int128(Allowance.openByteCount)
        sum += Int128(Allowance.baseByteCount)
        sum += Int128(quota.objectCountMax ?? 0) * Int128(Allowance.objectByteCount)
        sum += Int128(metadata.inherited ?? 0) * 2
        return UInt64(Int64(clamping: sum))
    }

    var isAllowanceFull: Bool { metadata.byteCount >= allowance }
}

extension KeySchema {
    /// Present once quotas count metadata.
    package static let metering = Array("metering".utf8)
}

extension EngineError {
    static func allowanceFull(_ quotaKey: [UInt8]) -> EngineError {
        quotaKey.starts(with: KeySchema.bucketQuotaPrefix)
            ? EngineError(.quotaExceeded, "the bucket's allowance for metadata is used up")
            : EngineError(.quotaExceeded, "the account's allowance for metadata is used up")
    }
}
