package import BodyIdentity
import MetadataState
package import Raft

/// Which of the referenced bodies this replica is missing, and which of its files are orphaned, as a value. `nextStep` decides what the node
/// does about that.
///
/// ```
///   an entry refers to a body ──► unchecked ──► there
///                  │                  └───────► missing ──► fetched from a peer
///                  └─ while it comes in ─► its reception decides
///   a file without a reference ──► orphaned ──(grace)──► abandoned through the log ──► deleted everywhere
/// ```
///
/// It is not kept on disk: a pass over the references and the files at each start finds all of it again, and so does one after a snapshot
/// was installed. Bounded: what does not fit is left to the next pass.
package struct BodyLedgerState: Sendable {
    package struct MissingBody: Sendable, Hashable {
        package var length: UInt64
        /// A reader waits for it.
        package var isUrgent: Bool
        /// Fetches that have failed.
        package var failureCount = 0
        package var notBefore = ClockReading.zero
    }

    package static let missingCountMax = 100_000
    package static let orphanCountMax = 100_000

    let settings: BodyLedgerSettings
    /// Bodies that are referenced, and that this node does not have, or not whole.
    package private(set) var missing: [BodyID: MissingBody] = [:]
    package private(set) var missingByteCount: UInt64 = 0
    /// The order in which they are fetched, the next one last: those that were due when it was made. What has changed since is skipped.
    private var turns: [BodyID] = []
    /// Those that readers have asked for since; they go first.
    private var urgentTurns: [BodyID] = []
    /// More is missing than fits, or may be: the next pass must not wait.
    var isPassDue = true
    /// A pass has looked for all that the state referred to at some time since its start or replacement.
    var hasLookedForAll = false
    /// All references by entries up to this one are known.
    var index = LogIndex.zero
    /// Referenced since, and not looked for yet.
    private var unchecked: [StoredBody] = []
    /// Bodies that peers are sending, how often, and what happened to them meanwhile.
    private var receptions: [BodyID: (count: Int, referenced: UInt64?, isReleased: Bool)] = [:]
    /// The newest that were released: what peers send of them is on its way yet, slower than the log was.
    private var releasedLately = RecentBodies()
    /// Files without a reference, and since when that is known.
    private var orphanedSince: [BodyID: ClockReading] = [:]
    /// Files that may be damaged.
    var suspects: [BodyID] = []
    /// Bodies to be deleted unless the state refers to them: the node that wrote them has given them up, or they came too late.
    var discarded: [BodyID] = []
    /// What the node does about it: see `nextStep`.
    var upkeep = Upkeep()

    package init(_ settings: BodyLedgerSettings = BodyLedgerSettings()) { self.settings = settings }

    package var orphanCount: Int { orphanedSince.count }

    // MARK: The log

    /// The state refers to these from now on.
    ///
    /// - Parameter index: all references by entries up to this one were told.
    package mutating func referenced(_ bodies: [StoredBody], upTo index: LogIndex) {
        self.index = max(self.index, index)
        for body in bodies {
            orphanedSince[body.id] = nil
            if receptions[body.id] != nil {
                receptions[body.id]?.referenced = body.length
            } else if unchecked.count < Self.missingCountMax {
                unchecked.append(body)
            } else {
                isPassDue = true
            }
        }
    }

    /// Nothing refers to these any more. Whoever says so deletes their files.
    package mutating func released(_ ids: [BodyID]) {
        for id in ids {
            removeMissing(id)
            orphanedSince[id] = nil
            receptions[id]?.isReleased = true
            releasedLately.insert(id)
        }
        if !unchecked.isEmpty {
            let gone = Set(ids)
            unchecked.removeAll { gone.contains($0.id) }
        }
    }

    /// The state was replaced.
    package mutating func stateReplaced() {
        missing = [:]
        missingByteCount = 0
        unchecked = []
        isPassDue = true
        index = .zero
        hasLookedForAll = false
    }

    // MARK: Receptions

    package mutating func receptionBegan(_ id: BodyID) {
        receptions[id, default: (0, nil, releasedLately.contains(id))].count += 1
    }

    package mutating func receptionEnded(_ id: BodyID, isStored: Bool) {
        guard var reception = receptions[id] else { preconditionFailure("a reception ended that had not begun") }
        reception.count -= 1
        receptions[id] = reception.count == 0 ? nil : reception
        if isStored {
            removeMissing(id)
            // It was referenced and released while it came in.
            if reception.isReleased { discard([id]) }
        } else if !reception.isReleased, reception.count == 0, let length = reception.referenced {
            addMissing(StoredBody(id: id, length: length))
        }
    }

    // MARK: Missing bodies

    package mutating func addMissing(_ body: StoredBody, isUrgent: Bool = false) {
        guard let known = missing[body.id] else {
            guard missing.count < Self.missingCountMax else {
                isPassDue = true
                return
            }
            missing[body.id] = MissingBody(length: body.length, isUrgent: isUrgent)
            missingByteCount += body.length
            if isUrgent { urgentTurns.append(body.id) }
            return
        }
        guard isUrgent else { return }
        if !known.isUrgent { urgentTurns.append(body.id) }
        missing[body.id]?.isUrgent = true
        missing[body.id]?.notBefore = .zero
    }

    mutating func removeMissing(_ id: BodyID) {
        guard let body = missing.removeValue(forKey: id) else { return }
        missingByteCount -= body.length
    }

    /// Bodies whose files are to be looked for. Of those that have begun to come in meanwhile the reception decides.
    mutating func takeUnchecked() -> [StoredBody] {
        let taken = unchecked
        unchecked = []
        return taken.filter { body in
            guard receptions[body.id] != nil else { return true }
            receptions[body.id]?.referenced = body.length
            return false
        }
    }

    mutating func nextFetch(at now: ClockReading) -> BodyID? {
        while true {
            guard let id = urgentTurns.popLast() ?? turns.popLast() else {
                // The oldest ids first: those of one upload lie together.
                turns = missing.keys.filter { isDue($0, at: now) }.sorted(by: >)
                if turns.isEmpty { return nil }
                continue
            }
            guard isDue(id, at: now) else { continue }
            missing[id]?.isUrgent = false
            return id
        }
    }

    private func isDue(_ id: BodyID, at now: ClockReading) -> Bool {
        guard let body = missing[id] else { return false }
        return body.notBefore <= now && receptions[id] == nil
    }

    mutating func fetchFailed(_ id: BodyID, at now: ClockReading) {
        guard var body = missing[id] else { return }
        let delay = min(Upkeep.retryMillisecondsMin << UInt64(min(body.failureCount, 16)), Upkeep.retryMillisecondsMax)
        body.failureCount += 1
        body.notBefore = now.adding(milliseconds: delay)
        missing[id] = body
    }

    // MARK: Files

    /// A read has found the file damaged: it is to be verified.
    package mutating func suspect(_ id: BodyID) {
        if suspects.count < Self.missingCountMax, !suspects.contains(id) { suspects.append(id) }
    }

    /// Nothing will refer to them any more. What is forgotten here, the passes find.
    package mutating func discard(_ ids: [BodyID]) {
        // One that is just coming in is to go when it is there.
        for id in ids { receptions[id]?.isReleased = true }
        discarded += ids.prefix(max(0, Self.orphanCountMax - discarded.count))
    }

    /// A pass has found all files without a reference. - Returns: those for which that is so for as long as the grace time.
    mutating func foundOrphans(_ ids: [BodyID], at now: ClockReading) -> [BodyID] {
        let former = orphanedSince
        orphanedSince = [:]
        return ids.filter { id in
            guard receptions[id] == nil, orphanedSince.count < Self.orphanCountMax else { return false }
            let since = former[id] ?? now
            orphanedSince[id] = since
            return now.milliseconds(since: since) >= settings.graceMilliseconds
        }
    }

    /// What is known to be missing.
    package var report: BodyReport {
        guard hasLookedForAll, !isPassDue, unchecked.isEmpty else { return .unknown }
        let coming = receptions.values.compactMap { $0.isReleased ? nil : $0.referenced }
        return BodyReport(
            missingCount: UInt64(missing.count + coming.count), missingByteCount: missingByteCount + coming.reduce(0, +),
            index: index)
    }
}

/// When a node looks, and what it gives up.
package struct BodyLedgerSettings: Sendable {
    /// Between two passes over all references and files.
    package var passMilliseconds: UInt64 = 900_000
    /// For so long an orphaned file is kept: its upload may not be over.
    package var graceMilliseconds: UInt64 = 3_600_000
    /// Bodies that one entry abandons.
    package var abandonCountMax = MetadataOperation.batchCountMax

    package init() {}
}

/// The last some thousand ids that were put in.
private struct RecentBodies: Sendable {
    private static let countMax = 16_384

    private var ids: Set<BodyID> = []
    private var order: [BodyID] = []
    private var oldest = 0

    func contains(_ id: BodyID) -> Bool { ids.contains(id) }

    mutating func insert(_ id: BodyID) {
        guard ids.insert(id).inserted else { return }
        guard order.count == Self.countMax else { return order.append(id) }
        ids.remove(order[oldest])
        order[oldest] = id
        oldest = (oldest + 1) % Self.countMax
    }
}
