package import BodyIdentity
package import Raft

/// What a node does next about its bodies.
package enum BodyStep: Sendable, Hashable {
    /// Why references are looked up.
    package enum Purpose: Sendable, Hashable {
        case deletion
        case verification
        case fetch
    }

    /// Tell the replica what is missing.
    case report(BodyReport)
    /// Which of these have no file? `.missing` answers.
    case findFiles([StoredBody])
    /// How long is each by the reference of the newest state? `.lengths` answers.
    case findReferences([BodyID], Purpose)
    case delete([BodyID])
    /// Read the whole file, and repair what is damaged.
    case verify(StoredBody)
    /// Which are the next references behind that one, in the order of their ids? `.references` answers.
    case listReferences(after: BodyID?)
    /// Which files have no reference? `.orphans` answers.
    case listOrphans
    /// Put an entry into the log that forbids to refer to them. Applying it deletes them, on all nodes.
    case abandon([BodyID])
    /// Get the next piece from a peer, from this one if possible. `.piece` answers.
    case fetch(StoredBody, offset: UInt64, from: NodeID?)
    /// Make durable what was fetched.
    case store(StoredBody)
}

/// What came of a step.
package enum BodyStepResult: Sendable, Hashable {
    case done
    case failed
    /// The disk has no room for another body.
    case noSpace
    case missing([StoredBody])
    /// Nil for a body without a reference.
    case lengths([UInt64?])
    /// None: there are no more. The state that they were read from contains that entry.
    case references([StoredBody], LogIndex)
    case orphans([BodyID], isRestoring: Bool)
    case piece(byteCount: UInt64, from: NodeID)
}

/// The order of the steps, which server and simulator perform one at a time:
///
/// ```
///   look for what was referenced ─► report ─► delete what was discarded ─► verify suspects ─► pass, if one is due ─► fetch, one by one
/// ```
///
/// A pass compares all references with all files. It does not begin before all that can be fetched has been.
extension BodyLedgerState {
    struct Upkeep: Sendable {
        static let retryMillisecondsMin: UInt64 = 500
        static let retryMillisecondsMax: UInt64 = 60_000
        /// While many bodies are fetched their number is told so often.
        static let reportMilliseconds: UInt64 = 500

        var underWay: BodyStep?
        /// What belongs to the step before, the next one last.
        var planned: [BodyStep] = []
        /// What the replica was told last, and when.
        var reported = BodyReport.unknown
        var reportedAt = ClockReading.zero
        var nextPass = ClockReading.zero
        /// What the state contained when the pass began.
        var passIndex = LogIndex.zero
        /// Orphaned for as long as the grace time.
        var abandoned: [BodyID] = []
        var isFetching = false
        /// The disk was full.
        var nextFetch = ClockReading.zero
    }

    /// - Returns: nil: there is nothing to do until something happens, or time passes.
    package mutating func nextStep(at now: ClockReading) -> BodyStep? {
        precondition(upkeep.underWay == nil, "one step at a time")
        upkeep.underWay = upkeep.planned.popLast() ?? chooseStep(at: now)
        return upkeep.underWay
    }

    private mutating func chooseStep(at now: ClockReading) -> BodyStep? {
        let referenced = takeUnchecked()
        if !referenced.isEmpty { return .findFiles(referenced) }
        let report = report
        if report != upkeep.reported,
            !upkeep.isFetching || now.milliseconds(since: upkeep.reportedAt) >= Upkeep.reportMilliseconds
        {
            (upkeep.reported, upkeep.reportedAt) = (report, now)
            return .report(report)
        }
        if !discarded.isEmpty {
            defer { discarded = [] }
            return .findReferences(discarded, .deletion)
        }
        if let id = suspects.popLast() { return .findReferences([id], .verification) }
        if !upkeep.abandoned.isEmpty {
            let batch = Array(upkeep.abandoned.prefix(settings.abandonCountMax))
            upkeep.abandoned.removeFirst(batch.count)
            return .abandon(batch)
        }
        // One that finds more than fits would only find it again.
        if !upkeep.isFetching, isPassDue && missing.count < Self.missingCountMax || upkeep.nextPass <= now {
            if isPassDue { hasLookedForAll = false }
            isPassDue = false
            upkeep.nextPass = now.adding(milliseconds: settings.passMilliseconds)
            return .listReferences(after: nil)
        }
        if upkeep.nextFetch <= now, let id = nextFetch(at: now) {
            upkeep.isFetching = true
            return .findReferences([id], .fetch)
        }
        guard upkeep.isFetching else { return nil }
        upkeep.isFetching = false
        return chooseStep(at: now)
    }

    package mutating func finished(_ result: BodyStepResult, at now: ClockReading) {
        guard let step = upkeep.underWay else { preconditionFailure("no step is under way") }
        upkeep.underWay = nil
        switch (step, result) {
        case (.findFiles, .missing(let bodies)): for body in bodies { addMissing(body) }
        case (.listReferences(let last), .references(let bodies, let index)):
            if last == nil { upkeep.passIndex = index }
            if let last = bodies.last {
                upkeep.planned = [.listReferences(after: last.id), .findFiles(bodies)]
            } else {
                hasLookedForAll = !isPassDue
                if hasLookedForAll { self.index = max(self.index, upkeep.passIndex) }
                upkeep.planned = [.listOrphans]
            }
        case (.findFiles, _), (.listReferences, _):
            // What is missing is not known before another pass.
            hasLookedForAll = false
            upkeep.planned = []
            upkeep.nextPass = min(upkeep.nextPass, now.adding(milliseconds: Upkeep.retryMillisecondsMax))
        case (.listOrphans, .orphans(let ids, let isRestoring)):
            let old = foundOrphans(ids, at: now)
            // The next state may refer to them.
            upkeep.abandoned = isRestoring ? [] : old
        case (.findReferences(let ids, .deletion), .lengths(let lengths)):
            let gone = zip(ids, lengths).filter { $0.1 == nil }.map(\.0)
            if !gone.isEmpty { upkeep.planned = [.delete(gone)] }
        case (.findReferences(let ids, .verification), .lengths(let lengths)):
            if let length = lengths[0] { upkeep.planned = [.verify(StoredBody(id: ids[0], length: length))] }
        case (.findReferences(let ids, .fetch), .lengths(let lengths)):
            if let length = lengths[0] {
                upkeep.planned = [.fetch(StoredBody(id: ids[0], length: length), offset: 0, from: nil)]
            } else {
                removeMissing(ids[0])
            }
        case (.findReferences(let ids, .fetch), _): fetchFailed(ids[0], at: now)
        case (.fetch(let body, let offset, _), .piece(let byteCount, let peer)):
            let end = offset + byteCount
            upkeep.planned = [end < body.length ? .fetch(body, offset: end, from: peer) : .store(body)]
        case (.fetch(_, 0, _), .noSpace):
            // No failure of that body's: all of them are fetched as soon as there is room.
            upkeep.nextFetch = now.adding(milliseconds: Upkeep.retryMillisecondsMin)
        case (.store(let body), .done):
            removeMissing(body.id)
            // The last reference may have gone while it came.
            upkeep.planned = [.findReferences([body.id], .deletion)]
        case (.fetch(let body, _, _), _), (.store(let body), _): fetchFailed(body.id, at: now)
        case (.report, _), (.findReferences, _), (.delete, _), (.verify, _), (.listOrphans, _), (.abandon, _): break
        }
    }
}

extension [NodeID] {
    /// Peers in the order in which they are asked for a piece of a body. Those of equal rank stay as they were.
    ///
    /// - Parameters:
    ///   - preferred: it gave the piece before.
    ///   - silent: they left a read without an answer, and have said nothing since.
    package func asked(first preferred: NodeID?, last silent: Set<NodeID>) -> [NodeID] {
        let peers = filter { $0 == preferred } + filter { $0 != preferred }
        return peers.filter { !silent.contains($0) } + peers.filter(silent.contains)
    }
}
