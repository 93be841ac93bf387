/// The value of "coordination" (docs/formats/coordination.md). The first operation at `ClusterVersion.coordination` creates it.
package struct CoordinationState: FieldRecord {
    /// All revisions that are given out lie above this one. Those below belong to versions from earlier releases.
    package static let revisionFloor: UInt64 = 1 << 47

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
