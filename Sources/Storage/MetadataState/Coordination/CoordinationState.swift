/// The value of "coordination" (docs/formats/coordination.md). The first operation at cluster version 11 creates it.
package struct CoordinationState: FieldRecord {
    /// All revisions that are given out lie above this one. Those below belong to versions from earlier releases.
    package static let revisionFloor: UInt64 = 1 << 47
    /// How far a cluster that takes over runs ahead of the clock. Its fencing tokens outrank the old one's for twelve days.
    static let revisionGap: UInt64 = 1 << 40
    /// No takeover skips beyond this, which leaves 2^44 revisions below 2^53.
    package static let takeoverRevisionMax: UInt64 = (1 << 53) - (1 << 44)
    /// The year 2109. A takeover believes no later clock, which leaves room for 2,000 more of them.
    package static let takeoverMillisecondsMax: UInt64 = 1 << 42

    /// Leases and released bodies take their ids from the same sequence.
    package var lastRevision: UInt64
    /// The external bodies of the versions from this key on are not counted yet. Empty: all are counted.
    package var censusKey: [UInt8]
    package var leaseCount: UInt64
    package var expiredLeaseCount: UInt64

    package init(
        lastRevision: UInt64 = revisionFloor, censusKey: [UInt8] = [0], leaseCount: UInt64 = 0, expiredLeaseCount: UInt64 = 0
    ) {
        self.lastRevision = lastRevision
        self.censusKey = censusKey
        self.leaseCount = leaseCount
        self.expiredLeaseCount = expiredLeaseCount
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(lastRevision)
        bytes.appendField(censusKey)
        bytes.appendLittleEndian(leaseCount)
        bytes.appendLittleEndian(expiredLeaseCount)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        lastRevision = try reader.readUInt64(bytes)
        censusKey = try reader.readField(bytes)
        leaseCount = try reader.readUInt64(bytes)
        expiredLeaseCount = try reader.readUInt64(bytes)
    }

    /// A revision is at least the time in microseconds. A cluster that is rebuilt from a backup therefore does not repeat the
    /// revisions that were given out after the backup. A wrong clock only leaves a gap.
    mutating func nextRevision(at milliseconds: UInt64) -> UInt64 {
        // The limit keeps revisions below 2^53, so that they survive JSON.
        lastRevision = max(lastRevision + 1, min(milliseconds, 1 << 43) * 1000)
        return lastRevision
    }

    /// Where the revisions of a cluster that takes over begin. No cluster makes a million changes a second, so with correct clocks
    /// this exceeds every revision given out so far, even by clusters that the caller has never heard of.
    package static func takeoverRevision(above known: UInt64, at milliseconds: UInt64) -> UInt64 {
        let usual = min(milliseconds, takeoverMillisecondsMax) * 1000 + revisionGap
        guard usual <= known else { return usual }
        // A clock is or was wrong. The time still keeps apart two rivals that know the same.
        let gap = revisionGap + (milliseconds &* 1000) % revisionGap
        return min(known, takeoverRevisionMax - gap) + gap
    }

    func hasCounted(_ versionKey: [UInt8]) -> Bool { censusKey.isEmpty || versionKey.lexicographicallyPrecedes(censusKey) }
}

extension StateDigest {
    /// The revision of a version that an earlier release wrote, from the hash of its record.
    var legacyRevision: UInt64 { low % CoordinationState.revisionFloor + 1 }
}

extension UInt64: FieldRecord {
    package func append(to bytes: inout [UInt8]) { bytes.appendLittleEndian(self) }
    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) { self = try reader.readUInt64(bytes) }
}
