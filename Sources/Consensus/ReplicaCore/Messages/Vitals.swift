import MetadataState

/// How fast a node's machine has been since it was last measured. Time spent in queues is left out, because it also rises on a
/// healthy node under load. Nil: there was nothing to measure.
package struct NodeTimings: Hashable, Sendable {
    /// The mean time to write and sync one batch of the log.
    package var fsyncMicroseconds: UInt32?
    /// The mean delay of the replica's timer that the loop's own work does not explain.
    package var loopDelayMicroseconds: UInt32?

    package init(fsyncMicroseconds: UInt32? = nil, loopDelayMicroseconds: UInt32? = nil) {
        self.fsyncMicroseconds = fsyncMicroseconds
        self.loopDelayMicroseconds = loopDelayMicroseconds
    }
}

/// What each member regularly tells the others for the autopilot and for load balancing.
package struct Vitals: Hashable, Sendable {
    /// As its configuration has it, which the topology may not have recorded yet.
    package var profile: MemberProfile
    /// The sender's count of its starts.
    package var start: UInt64
    package var timings: NodeTimings
    /// The age of the oldest committed entry that it has not applied. Nil: it cannot tell.
    package var lagMilliseconds: UInt64?
    /// It has a leader and a usable store, and keeps up. Drains and the slow mark do not count here.
    package var isReady: Bool

    package init(profile: MemberProfile, start: UInt64, timings: NodeTimings, lagMilliseconds: UInt64?, isReady: Bool) {
        self.profile = profile
        self.start = start
        self.timings = timings
        self.lagMilliseconds = lagMilliseconds
        self.isReady = isReady
    }
}

extension [UInt8] {
    mutating func appendVitals(_ vitals: Vitals) {
        append(vitals.profile)
        appendLittleEndian(vitals.start)
        appendLittleEndian(vitals.timings.fsyncMicroseconds ?? UInt32.max)
        appendLittleEndian(vitals.timings.loopDelayMicroseconds ?? UInt32.max)
        appendLittleEndian(vitals.lagMilliseconds ?? UInt64.max)
        appendFlag(vitals.isReady)
    }
}

extension BytesReader {
    mutating func readVitals() throws(DecodingFault) -> Vitals {
        func known<Value: FixedWidthInteger>(_ value: Value) -> Value? { value == Value.max ? nil : value }
        return Vitals(
            profile: try readProfile(), start: try readUInt64(),
            timings: NodeTimings(fsyncMicroseconds: known(try readUInt32()), loopDelayMicroseconds: known(try readUInt32())),
            lagMilliseconds: known(try readUInt64()), isReady: try readBool("is ready"))
    }
}
