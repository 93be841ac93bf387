/// The chunks of a snapshot that a receiver asks for ahead of the one that it needs, so that a distant sender is never idle.
package struct ChunkWindow: Sendable {
    /// Chunks of the default size then fit into the transport's queue, and fill the default rate at a round trip of 90 ms.
    package static let countMax = 12
    /// About the time that one such chunk takes at that rate.
    private static let millisecondsPerChunk: UInt64 = 7
    /// On a narrow link, more would only queue, and the sender would hear nothing while the last ones pass.
    private static let millisecondsMax: UInt64 = 3000

    /// All chunks before this one have been asked for.
    var askedEnd: UInt64 = 0
    /// Those that came before their turn, by number.
    var early: [UInt64: SnapshotChunk] = [:]
    /// A new node has no state yet and measures no round trips, so the transfer times its own requests, one at a time.
    private var timed: (chunk: UInt64, askedAt: ClockReading)?
    private var roundTripMilliseconds: UInt64?

    var count: UInt64 {
        let time = max(roundTripMilliseconds ?? 0, 1)
        return min(1 + time / Self.millisecondsPerChunk, max(2, Self.millisecondsMax / time), UInt64(Self.countMax))
    }

    mutating func asked(for chunk: UInt64, at now: ClockReading) {
        if timed == nil { timed = (chunk, now) }
    }

    mutating func received(_ chunk: UInt64, at now: ClockReading) {
        guard let timed, timed.chunk == chunk else { return }
        roundTripMilliseconds = min(roundTripMilliseconds ?? .max, now.milliseconds(since: timed.askedAt))
        self.timed = nil
    }
}
