import Raft

/// Writes to the log that are not known to be durable, oldest first, with when each was handed out. A leader whose disk stands
/// still would stay leader by heartbeats alone: the core is told.
struct LogWriteWatch: Sendable {
    private var writes: [(token: UInt64, since: ClockReading)] = []
    private var isStalled = false

    mutating func add(_ token: UInt64, at now: ClockReading) {
        writes.append((token, now))
    }

    mutating func written(upTo token: UInt64, _ local: inout LocalNode) {
        writes.removeFirst(writes.firstIndex { $0.token > token } ?? writes.count)
        local.core.written(upTo: token)
        if isStalled { watch(&local) }
    }

    /// Looks whether the disk has stalled, or answers again.
    mutating func watch(_ local: inout LocalNode) {
        let silence = writes.first.map { local.now.milliseconds(since: $0.since) } ?? 0
        guard (silence >= local.settings.storageStallMilliseconds) != isStalled else { return }
        isStalled.toggle()
        local.effects.append(.note(isStalled ? .diskStalled(milliseconds: silence) : .diskRecovered))
        local.core.storageStalled(isStalled)
    }
}
