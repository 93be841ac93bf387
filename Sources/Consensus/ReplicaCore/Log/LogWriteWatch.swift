import Raft

/// Writes to the log that are not known to be durable, oldest first, with when each was handed out. A node whose disk stands
/// still is unfit.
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
        let limit = local.settings.storageStallMilliseconds
        if (silence >= limit) != isStalled {
            isStalled.toggle()
            local.effects.append(.note(isStalled ? .diskStalled(milliseconds: silence) : .diskRecovered))
            if !isStalled { local.core.storageStalled(false) }
        }
        guard isStalled else { return }
        // A disk on which every write is that slow must not look sound between two of them.
        local.peers.own.logStalledUntil = local.now.adding(milliseconds: limit)
        // The handover may need the log, and heartbeats alone would keep this node the leader.
        if silence >= 2 * limit, local.isLeader, local.canBeSucceeded { local.core.storageStalled(true) }
    }
}
