/// What any node asks the `LeaseKeeper`.
package struct LeaseQuestion: FieldRecord {
    package static let countMax = 1000

    /// False: it only asks how much time is left.
    package var renews: Bool
    package var leases: [LeaseReference]

    package init(renews: Bool, leases: [LeaseReference]) {
        self.renews = renews
        self.leases = leases
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendFlag(renews)
        bytes.appendList(leases)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        renews = try reader.readFlag(bytes)
        leases = try reader.readList(bytes)
    }
}

package struct LeaseTime: FieldRecord {
    /// The lease is overdue, but may not have ended yet, so the node must ask again. Needs `ClusterVersion.tenants`.
    package static let undecided = LeaseTime(remainingMilliseconds: 1)

    /// 0: there is no such lease.
    package var ttlMilliseconds: UInt64
    package var remainingMilliseconds: UInt64

    package init(ttlMilliseconds: UInt64 = 0, remainingMilliseconds: UInt64 = 0) {
        self.ttlMilliseconds = ttlMilliseconds
        self.remainingMilliseconds = remainingMilliseconds
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(ttlMilliseconds)
        bytes.appendLittleEndian(remainingMilliseconds)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        ttlMilliseconds = try reader.readUInt64(bytes)
        remainingMilliseconds = try reader.readUInt64(bytes)
    }
}

package struct LeaseAnswer: FieldRecord {
    /// One for each lease of the question.
    package var times: [LeaseTime]

    package init(times: [LeaseTime]) {
        self.times = times
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendList(times)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        times = try reader.readList(bytes)
    }
}
