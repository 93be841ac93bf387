import BodyIdentity
import Raft
import ReplicaCore

/// The two walks over all bodies. Both go one slice at a time, so that other work is done in between.
extension BodyLedgerState {
    /// Looks for the file of every reference, and then for the reference of every file.
    struct Pass: Sendable {
        /// With this many orphans a pass is not paced, because disk space or an operator is waiting for it.
        static let pressingOrphanCount = 1_000

        var next: BodyStep
        let isPaced: Bool
        var notBefore = ClockReading.zero
        /// What the state contained when the pass began.
        var index = LogIndex.zero
    }

    /// Missing bodies that did not fit into the list. A cursor over the references finds them again as the list empties.
    ///
    /// The totals are estimates: a body that is released meanwhile stays in them. Only a complete lap ends the backlog.
    struct Backlog: Sendable {
        private(set) var count = 0
        private(set) var byteCount: UInt64 = 0
        var cursor: BodyID?
        /// A body was left out since this lap began, and the cursor may be past it.
        var needsLap = true

        mutating func add(_ body: StoredBody) {
            count += 1
            byteCount += body.length
        }

        mutating func subtract(_ body: StoredBody) {
            count -= min(count, 1)
            byteCount -= min(byteCount, body.length)
        }
    }

    /// The walks leave half of the list to new writes and to readers, whose bodies would otherwise cost another lap.
    var walkedCountMax: Int { settings.missingCountMax / 2 }

    // MARK: The pass

    mutating func beginPass() {
        if !hasLookedForAll { backlog = nil }
        // A backlog has its own walk over the references, and must not be counted twice.
        upkeep.pass = Pass(
            next: backlog == nil ? .listReferences(after: nil) : .listOrphans(isFirst: true),
            isPaced: hasLookedForAll && orphanCount < Pass.pressingOrphanCount)
    }

    mutating func nextPassStep(at now: ClockReading) -> BodyStep? {
        if upkeep.pass == nil, upkeep.nextPass <= now { beginPass() }
        return upkeep.pass.flatMap { $0.notBefore <= now ? $0.next : nil }
    }

    mutating func passListed(_ bodies: [StoredBody], at now: ClockReading) {
        if let last = bodies.last { return continuePass(with: .listReferences(after: last.id), after: bodies.count, at: now) }
        hasLookedForAll = !isPassDue
        if hasLookedForAll, let pass = upkeep.pass { index = max(index, pass.index) }
        upkeep.pass?.next = .listOrphans(isFirst: true)
    }

    /// - Parameter count: the references or files of the last slice.
    mutating func continuePass(with step: BodyStep, after count: Int, at now: ClockReading) {
        upkeep.pass?.next = step
        guard upkeep.pass?.isPaced == true else { return }
        let pause = UInt64(count) * settings.passMilliseconds / settings.pacedCountMax
        upkeep.pass?.notBefore = now.adding(milliseconds: pause)
    }

    mutating func endPass(nextIn milliseconds: UInt64, at now: ClockReading) {
        upkeep.pass = nil
        upkeep.nextPass = now.adding(milliseconds: milliseconds)
    }

    // MARK: The backlog

    mutating func nextRefillStep() -> BodyStep? {
        guard hasLookedForAll, let backlog, missing.count < walkedCountMax else { return nil }
        if backlog.cursor == nil { self.backlog?.needsLap = false }
        return .listReferences(after: backlog.cursor)
    }

    mutating func refillListed(_ bodies: [StoredBody]) {
        backlog?.cursor = bodies.last?.id
        if bodies.isEmpty, backlog?.needsLap == false { backlog = nil }
    }
}
