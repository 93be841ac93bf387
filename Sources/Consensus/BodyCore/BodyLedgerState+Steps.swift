package import BodyIdentity
package import Raft
package import ReplicaCore

/// What a node does next about its bodies.
package enum BodyStep: Sendable, Hashable {
    /// Why references are looked up.
    package enum Purpose: Sendable, Hashable {
        case deletion
        case verification
        case fetch
        case loss
    }

    /// Tell the replica what is missing.
    case report(BodyReport)
    /// Which of these have no file? `.missing` answers.
    case findFiles([StoredBody])
    /// How long is each by the reference of the newest state? `.lengths` answers.
    case findReferences([BodyID], Purpose)
    case delete([BodyID])
    /// Read the whole file, and repair what is damaged. `.missing` answers if there is no file.
    case verify(StoredBody)
    /// Which are the next references behind that one, in the order of their ids? `.references` answers.
    case listReferences(after: BodyID?)
    /// Which files have no reference? `.moreFiles` answers for each slice of them but the last, and then `.orphans` for all.
    case listOrphans(isFirst: Bool)
    /// Put an entry into the log that forbids to refer to them. Applying it deletes them, on all nodes.
    case abandon([BodyID])
    /// Copy these from peers at the same time, and make them durable. `.stored` answers.
    case fetch([StoredBody])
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
    case moreFiles(examinedCount: Int)
    case orphans([BodyID], isRestoring: Bool)
    /// The others of the step have failed.
    case stored([BodyID])
}

/// The order of the steps, which server and simulator perform one at a time.
extension BodyLedgerState {
    /// The duties take turns in this order, so that no amount of work for one keeps the others waiting.
    enum Duty: Int, CaseIterable, Sendable {
        case look, pass, refill, report, delete, verify, abandon, fetch

        var next: Duty { Duty(rawValue: rawValue + 1) ?? .look }
    }

    struct Upkeep: Sendable {
        static let retryMillisecondsMin: UInt64 = 500
        static let retryMillisecondsMax: UInt64 = 60_000
        /// While many bodies are fetched their number is told so often.
        static let reportMilliseconds: UInt64 = 500
        /// Bodies in one fetch: enough for a distant site, and half of the reads that a peer serves at once.
        static let fetchCountMax = 32
        /// A fetch of this size takes no further body, because the other duties wait for it.
        static let fetchByteCountMax: UInt64 = 64 << 20

        var underWay: BodyStep?
        /// Whose turn it is, or was last.
        var duty = Duty.fetch
        /// What belongs to the step before, the next one last.
        var planned: [BodyStep] = []
        /// What the replica was told last, and when.
        var reported = BodyReport.unknown
        var reportedAt = ClockReading.zero
        var nextPass = ClockReading.zero
        var pass: Pass?
        /// Of the bodies that are being looked for, those that should have a file.
        var expected: Set<BodyID> = []
        /// Orphaned for as long as the grace time.
        var abandoned: [BodyID] = []
        var isFetching = false
        /// Bodies in the next fetch. It grows with success and halves on failure, so that reads on a slow link do not time out.
        var fetchCount = 1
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
        if isPassDue {
            isPassDue = false
            beginPass()
            // The last report was about another state, so the next turn is the report's.
            (upkeep.duty, upkeep.isFetching) = (.refill, false)
        }
        let wasFetching = upkeep.isFetching
        for _ in Duty.allCases {
            upkeep.duty = upkeep.duty.next
            if let step = step(for: upkeep.duty, at: now) { return step }
        }
        upkeep.duty = .fetch
        // A report may have been put off.
        return wasFetching ? chooseStep(at: now) : nil
    }

    private mutating func step(for duty: Duty, at now: ClockReading) -> BodyStep? {
        switch duty {
        case .look:
            let referenced = takeUnchecked()
            return referenced.isEmpty ? nil : .findFiles(referenced)
        case .pass: return nextPassStep(at: now)
        case .refill: return nextRefillStep()
        case .report:
            forgetArrivals()
            let report = report
            guard report != upkeep.reported,
                !upkeep.isFetching || now.milliseconds(since: upkeep.reportedAt) >= Upkeep.reportMilliseconds
            else { return nil }
            (upkeep.reported, upkeep.reportedAt) = (report, now)
            return .report(report)
        case .delete:
            defer { discarded = [] }
            return discarded.isEmpty ? nil : .findReferences(discarded, .deletion)
        case .verify: return suspects.popLast().map { .findReferences([$0], .verification) }
        case .abandon:
            guard !upkeep.abandoned.isEmpty else { return nil }
            let batch = Array(upkeep.abandoned.prefix(settings.abandonCountMax))
            upkeep.abandoned.removeFirst(batch.count)
            return .abandon(batch)
        case .fetch:
            // Counting goes first, because the leader sees no progress until it is done.
            let isCounting = !hasLookedForAll && upkeep.pass != nil
            let ids = !isCounting && upkeep.nextFetch <= now ? nextFetches(at: now) : []
            upkeep.isFetching = !ids.isEmpty
            return ids.isEmpty ? nil : .findReferences(ids, .fetch)
        }
    }

    private mutating func nextFetches(at now: ClockReading) -> [BodyID] {
        var ids: [BodyID] = []
        var byteCount: UInt64 = 0
        while ids.count < upkeep.fetchCount, byteCount < Upkeep.fetchByteCountMax, let id = nextFetch(at: now),
            !ids.contains(id)
        {
            ids.append(id)
            byteCount += missing[id]?.length ?? 0
        }
        return ids
    }

    private mutating func fetched(_ stored: [BodyID], of bodies: [StoredBody], at now: ClockReading) {
        // A body that has not reached this site yet says nothing about the link.
        let isSuccess = bodies.allSatisfy { stored.contains($0.id) || now < (missing[$0.id]?.importDeadline ?? .zero) }
        for body in bodies {
            if stored.contains(body.id) { removeMissing(body.id) } else { fetchFailed(body.id, at: now) }
        }
        let count = isSuccess ? upkeep.fetchCount + 1 : upkeep.fetchCount / 2
        upkeep.fetchCount = min(max(1, count), Upkeep.fetchCountMax)
        // The last reference may have gone while they came.
        if !stored.isEmpty { upkeep.planned = [.findReferences(stored, .deletion)] }
    }

    package mutating func finished(_ result: BodyStepResult, at now: ClockReading) {
        guard let step = upkeep.underWay else { preconditionFailure("no step is under way") }
        upkeep.underWay = nil
        switch (step, result) {
        case (.findFiles, .missing(let bodies)) where upkeep.duty == .refill: for body in bodies { addMissing(body) }
        case (.findFiles, .missing(let bodies)):
            let countMax = upkeep.duty == .pass ? walkedCountMax : settings.missingCountMax
            for body in bodies { countMissing(body, listingUpTo: countMax) }
            if upkeep.duty == .pass { checkForLoss(among: bodies) }
        case (.verify, .missing(let bodies)):
            for body in bodies { addMissing(body, isUrgent: true) }
            checkForLoss(among: bodies)
        case (.findReferences(let ids, .loss), .lengths(let lengths)): confirmLoss(of: ids, lengths: lengths)
        case (.listReferences(let last), .references(let listed, let index)):
            let bodies = isReader ? [] : listed
            if !bodies.isEmpty { upkeep.planned = [.findFiles(bodies)] }
            guard upkeep.duty == .pass else { return refillListed(bodies) }
            if last == nil { upkeep.pass?.index = index }
            expectFiles(bodies.map(\.id))
            passListed(bodies, at: now)
        case (.findFiles, _), (.listReferences, _):
            // What is missing is not known before another pass.
            hasLookedForAll = false
            endPass(nextIn: min(settings.passMilliseconds, Upkeep.retryMillisecondsMax), at: now)
        case (.listOrphans, .moreFiles(let count)): continuePass(with: .listOrphans(isFirst: false), after: count, at: now)
        case (.listOrphans, .orphans(let ids, let isRestoring)):
            endPass(nextIn: settings.passMilliseconds, at: now)
            let old = foundOrphans(ids, at: now)
            // The next state may refer to them.
            upkeep.abandoned = isRestoring ? [] : old
        case (.listOrphans, _): endPass(nextIn: settings.passMilliseconds, at: now)
        case (.findReferences(let ids, .deletion), .lengths(let lengths)):
            let gone = zip(ids, lengths).filter { $0.1 == nil }.map(\.0)
            if !gone.isEmpty { upkeep.planned = [.delete(gone)] }
        case (.findReferences(let ids, .verification), .lengths(let lengths)):
            expectFiles(ids)
            if let length = lengths[0] { upkeep.planned = [.verify(StoredBody(id: ids[0], length: length))] }
        case (.findReferences(let ids, .fetch), .lengths(let lengths)):
            var bodies: [StoredBody] = []
            for (id, length) in zip(ids, lengths) {
                if let length { bodies.append(StoredBody(id: id, length: length)) } else { removeMissing(id) }
            }
            if !bodies.isEmpty { upkeep.planned = [.fetch(bodies)] }
        case (.findReferences(let ids, .fetch), _): for id in ids { fetchFailed(id, at: now) }
        case (.fetch, .noSpace):
            // No failure of that body's: all of them are fetched as soon as there is room.
            upkeep.nextFetch = now.adding(milliseconds: Upkeep.retryMillisecondsMin)
        case (.fetch(let bodies), .stored(let ids)): fetched(ids, of: bodies, at: now)
        case (.fetch(let bodies), _): fetched([], of: bodies, at: now)
        case (.report, _), (.findReferences, _), (.delete, _), (.verify, _), (.abandon, _): break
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
