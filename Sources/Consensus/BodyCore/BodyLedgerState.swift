package import BodyIdentity
import MetadataState
package import Raft
package import ReplicaCore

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
/// was installed. Bounded: missing bodies that do not fit are only counted, in the `backlog`.
package struct BodyLedgerState: Sendable {
    package struct MissingBody: Sendable, Hashable {
        package var length: UInt64
        /// A reader waits for it.
        package var isUrgent: Bool
        /// It has a file, so the backlog would not find it again.
        var isDamaged = false
        /// Fetches that have failed.
        package var failureCount = 0
        package var notBefore = ClockReading.zero
        /// Until then it is expected from this node's own site.
        var importDeadline: ClockReading?
    }

    package static let orphanCountMax = 100_000
    /// Several seconds of the fastest stream of bodies. A node that lacks more is not keeping up.
    private static let newCountMax = 8192

    let settings: BodyLedgerSettings
    /// A reader keeps no bodies, so it misses none. It still finds its orphans.
    package private(set) var isReader = false
    /// Bodies that are referenced, and that this node does not have, or not whole.
    package private(set) var missing: [BodyID: MissingBody] = [:]
    private var listedByteCount: UInt64 = 0
    /// Nil if `missing` lists all that are known to be missing.
    var backlog: Backlog?
    /// The order in which they are fetched, the next one last: those that were due when it was made. What has changed since is skipped.
    private var turns: [BodyID] = []
    /// Those that readers have asked for since; they go first.
    private var urgentTurns: [BodyID] = []
    /// The state is new, or a file was lost: a pass begins at once, in place of any that is under way.
    var isPassDue = true
    /// A pass has looked for all that the state referred to at some time since its start or replacement.
    var hasLookedForAll = false
    /// All references by entries up to this one are known.
    var index = LogIndex.zero
    /// Referenced since, and not looked for yet.
    private(set) var unchecked: [StoredBody] = []
    /// The value of `index` before the first of those was referenced.
    private var checkedIndex = LogIndex.zero
    /// For new bodies that are not known to be here: an entry up to which nothing referred to them.
    private var newAfter: [BodyID: LogIndex] = [:]
    /// Bodies that peers are sending, how often, and what happened to them meanwhile.
    private(set) var receptions: [BodyID: (count: Int, referenced: UInt64?, isReleased: Bool)] = [:]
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
    /// An estimate while there is a backlog, but never zero then.
    package var missingCount: Int { missing.count + (backlog.map { max(1, $0.count) } ?? 0) }
    package var missingByteCount: UInt64 { listedByteCount + (backlog?.byteCount ?? 0) }

    // MARK: The log

    /// The state refers to these from now on.
    ///
    /// - Parameter index: all references by entries up to this one were told.
    package mutating func referenced(_ bodies: [StoredBody], upTo index: LogIndex) {
        if unchecked.isEmpty { checkedIndex = self.index }
        let before = self.index
        self.index = max(before, index)
        for body in bodies {
            // A pass may have moved the index beyond the entry.
            if before < index, missing[body.id] == nil, newAfter[body.id] == nil, newAfter.count < Self.newCountMax {
                newAfter[body.id] = before
            }
            orphanedSince[body.id] = nil
            // A view shows a reference before the ledger is told of it.
            upkeep.expected.remove(body.id)
            // A body that moves back from an outside store has been released before.
            releasedLately.remove(body.id)
            receptions[body.id]?.isReleased = false
            if receptions[body.id] != nil {
                receptions[body.id]?.referenced = body.length
            } else if isReader {
                continue
            } else if unchecked.count < settings.missingCountMax {
                unchecked.append(body)
            } else {
                addToBacklog(body)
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

    package mutating func becomeReader() {
        guard !isReader else { return }
        isReader = true
        stateReplaced()
    }

    /// The state was replaced.
    package mutating func stateReplaced() {
        missing = [:]
        listedByteCount = 0
        backlog = nil
        newAfter = [:]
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
            countMissing(StoredBody(id: id, length: length), listingUpTo: settings.missingCountMax)
        }
    }

    // MARK: Missing bodies

    /// Takes note of a body that the backlog does not include yet.
    mutating func countMissing(_ body: StoredBody, listingUpTo countMax: Int) {
        guard missing[body.id] == nil else { return }
        if missing.count < countMax { list(body, isUrgent: false) } else { addToBacklog(body) }
    }

    private mutating func list(_ body: StoredBody, isUrgent: Bool) {
        guard !isReader else { return }
        missing[body.id] = MissingBody(length: body.length, isUrgent: isUrgent)
        listedByteCount += body.length
        if isUrgent { urgentTurns.append(body.id) }
    }

    /// - Parameter body: nil for one that is counted already.
    private mutating func addToBacklog(_ body: StoredBody?) {
        if backlog == nil { backlog = Backlog() }
        backlog?.needsLap = true
        if let body { backlog?.add(body) }
    }

    /// Has a body fetched. If there is a backlog, the body is assumed to be part of it.
    package mutating func addMissing(_ body: StoredBody, isUrgent: Bool = false) {
        guard let known = missing[body.id] else {
            guard missing.count < settings.missingCountMax else { return addToBacklog(nil) }
            if hasLookedForAll { backlog?.subtract(body) }
            return list(body, isUrgent: isUrgent)
        }
        guard isUrgent else { return }
        if !known.isUrgent { urgentTurns.append(body.id) }
        missing[body.id]?.isUrgent = true
        missing[body.id]?.notBefore = .zero
    }

    /// Has a body fetched again. The list has extra room for these, because the backlog finds only bodies without a file.
    package mutating func addDamaged(_ body: StoredBody, isUrgent: Bool = false) {
        if missing[body.id] == nil, missing.count < 2 * settings.missingCountMax { list(body, isUrgent: isUrgent) }
        addMissing(body, isUrgent: isUrgent)
        missing[body.id]?.isDamaged = true
    }

    mutating func removeMissing(_ id: BodyID) {
        guard let body = missing.removeValue(forKey: id) else { return }
        listedByteCount -= body.length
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

    /// For a body that another node is to bring into this site. - Returns: false once that has taken too long.
    package mutating func awaitsImport(of id: BodyID, at now: ClockReading) -> Bool {
        guard let body = missing[id] else { return false }
        // The importer gets a second for every 4 MB.
        let deadline = body.importDeadline ?? now.adding(milliseconds: settings.importMilliseconds + body.length / 4_000)
        missing[id]?.importDeadline = deadline
        return now < deadline
    }

    mutating func fetchFailed(_ id: BodyID, at now: ClockReading) {
        guard var body = missing[id] else { return }
        let delay = min(Upkeep.retryMillisecondsMin << UInt64(min(body.failureCount, 16)), Upkeep.retryMillisecondsMax)
        body.failureCount += 1
        body.notBefore = now.adding(milliseconds: delay)
        missing[id] = body
        // Bodies that no peer has must not keep the rest of the backlog out of the list.
        if delay == Upkeep.retryMillisecondsMax, !body.isDamaged, backlog != nil, missing.count >= walkedCountMax {
            removeMissing(id)
            addToBacklog(StoredBody(id: id, length: body.length))
        }
    }

    // MARK: Files

    /// A read has found the file damaged: it is to be verified.
    package mutating func suspect(_ id: BodyID) {
        if suspects.count < settings.missingCountMax, !suspects.contains(id) { suspects.append(id) }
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
        guard hasLookedForAll else { return .unknown }
        let coming = receptions.compactMapValues { $0.isReleased ? nil : $0.referenced }
        var report = BodyReport(
            missingCount: UInt64(missingCount + coming.count), missingByteCount: missingByteCount + coming.values.reduce(0, +),
            index: countedIndex)
        if !report.isWhole, backlog == nil, missing.count <= newAfter.count {
            report.heldIndex = (Array(missing.keys) + coming.keys).reduce(countedIndex) { min($0, newAfter[$1] ?? .zero) }
        }
        return report
    }

    private var countedIndex: LogIndex { unchecked.isEmpty ? index : checkedIndex }

    /// - Precondition: no files are being looked for.
    mutating func forgetArrivals() {
        guard !newAfter.isEmpty else { return }
        newAfter = newAfter.filter { missing[$0.key] != nil || receptions[$0.key] != nil || $0.value >= countedIndex }
    }
}

/// When a node looks, and what it gives up.
package struct BodyLedgerSettings: Sendable {
    /// Between two passes over all references and files.
    package var passMilliseconds: UInt64 = 900_000
    /// References and files that a paced pass looks at in `passMilliseconds`. Ten million bodies take 20 hours.
    package var pacedCountMax: UInt64 = 250_000
    /// Missing bodies that are listed in memory, which takes about 15 MB. At least 2.
    package var missingCountMax = 100_000
    /// For so long an orphaned file is kept: its upload may not be over.
    package var graceMilliseconds: UInt64 = 3_600_000
    /// For so long a small body is expected from this node's own site, before it is fetched from another.
    package var importMilliseconds: UInt64 = 10_000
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

    mutating func remove(_ id: BodyID) { ids.remove(id) }

    mutating func insert(_ id: BodyID) {
        guard ids.insert(id).inserted else { return }
        guard order.count == Self.countMax else { return order.append(id) }
        ids.remove(order[oldest])
        order[oldest] = id
        oldest = (oldest + 1) % Self.countMax
    }
}
