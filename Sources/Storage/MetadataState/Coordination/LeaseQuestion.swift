/// What any node asks the `LeaseKeeper`.
package struct LeaseQuestion: FieldRecord {
    package static let countMax = 1000

    /// Each may have a session token of 12 KiB, and the question must fit into a frame of the control lane.
    package static let callerCountMax = 64

    package enum Purpose: UInt8, Sendable {
        case read, renew
        /// Whether callers are still valid. The references are those of `S3Identity.asQuestion`. Needs cluster version 15.
        case judgeCallers
    }

    package var purpose: Purpose
    package var leases: [LeaseReference]

    package var renews: Bool { purpose == .renew }

    package init(renews: Bool, leases: [LeaseReference]) { (purpose, self.leases) = (renews ? .renew : .read, leases) }
    package init(callers: [LeaseReference]) { (purpose, leases) = (.judgeCallers, callers) }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(purpose.rawValue)
        bytes.appendList(leases)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        purpose = try reader.readCode(bytes)
        leases = try reader.readList(bytes)
    }
}

package struct LeaseTime: FieldRecord {
    /// The lease is overdue, but may not have ended yet, so the node must ask again.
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
