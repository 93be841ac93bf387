import NIOCore
import Raft
import ReplicaCore

/// How old what a follower lacks is: when the leader's log reached each length, in samples of one a tick.
struct LagClock {
    private static let countMax = 6_000

    /// Ascending in both; a sample says that the log was no longer than that until then.
    private var samples: CircularBuffer<(index: UInt64, at: ClockReading)> = []

    mutating func tick(at now: ClockReading, last: UInt64) {
        if samples.last?.index == last {
            samples.removeLast()
        } else if samples.count == Self.countMax {
            samples.removeFirst()
        }
        samples.append((last, now))
    }

    /// Milliseconds since the log was no longer than that; 0 for one that has all. At most what is remembered, a minute of changes.
    func milliseconds(behind index: UInt64, last: UInt64, at now: ClockReading) -> UInt64 {
        guard index < last, let oldest = samples.first else { return 0 }
        // The last sample that it covers; before the first one nothing is known.
        let covered = samples.prefix(upTo: samples.partitioningIndex { $0.index > index }).last
        return now.milliseconds(since: (covered ?? oldest).at)
    }
}
