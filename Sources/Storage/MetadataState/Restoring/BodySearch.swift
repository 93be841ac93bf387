package import BodyIdentity
package import KeyValueStore

/// Decides where a restore takes one body from, or that the body is lost. Records only say where to look, and the driver looks.
package struct BodySearch: Sendable {
    package enum Source: Hashable, Sendable {
        /// The copy that the saved state names, and that the restore's claim protects.
        case claimed(OutsideCopy)
        /// The files of the running cluster's members.
        case nodes
        /// A collector may delete it at any time, so it counts only once the restore has made its own copy of it.
        case unclaimed(OutsideCopy)
    }

    package enum Answer: Sendable {
        case whole
        /// Or damaged.
        case missing
        case unknown(reason: String)
    }

    package enum Step: Hashable, Sendable {
        /// `saw` takes the answer.
        case look(Source)
        case found(Source)
        /// Nothing was found. Begin another search after this one, with a new view of the running state.
        case again
        case lost
        /// Nothing was found, but a place that may have the body has not answered.
        case undecided(reason: String)
    }

    /// One answer may be wrong.
    private static let missCountMax = 2

    package let body: StoredBody
    package let saved: BodyReference
    package let running: BodyReference?
    /// By a promotion. A node of the old site may still bring it back.
    package let isMarkedLost: Bool
    /// Its key has another object in the running state, which the restore discards.
    private let displacesObject: Bool
    /// Earlier searches that found nothing, since the running state last changed the place of the body.
    private let missCount: Int
    private var sources: [Source] = []
    private var isFound = false
    private var doubt: String?

    /// - Parameters:
    ///   - runningState: a linearizable view. Nil for a restore into a directory.
    ///   - displacing: see `MetadataReader.displacing`.
    ///   - claimed: the stores that have accepted the restore's claim.
    ///   - listed: copies that listings have shown.
    package init<Reader: KeyValueReader>(
        for id: BodyID, in savedState: MetadataReader<Reader>, replacing runningState: MetadataReader<Reader>?,
        displacing: Set<BodyID>, claimed: Set<String>, listed: [OutsideCopy] = [], after previous: BodySearch? = nil
    ) throws(MetadataReadError) {
        guard let saved = try savedState.bodyReference(id) else { throw .failed(.corruption, "a body has no reference") }
        let running = try runningState?.bodyReference(id)
        (body, self.saved, self.running) = (StoredBody(id: id, length: saved.length), saved, running)
        let marks: [Bool?] = [try runningState?.isLost(id), try savedState.isLost(id)]
        isMarkedLost = runningState != nil && marks.contains(true)
        displacesObject = displacing.contains(id)
        // A body that moves during a search can be missed in both of its places.
        missCount = previous.map { $0.running?.copy == running?.copy ? $0.missCount + 1 : 0 } ?? 0
        if missCount == Self.missCountMax { return }

        if let copy = saved.copy, claimed.contains(copy.store) { sources.append(.claimed(copy)) }
        if runningState != nil { sources.append(.nodes) }
        let records: [CopyRecord] = try (runningState?.copies(of: id) ?? []) + savedState.copies(of: id)
        let named: [OutsideCopy] = [running?.copy, saved.copy].compactMap { $0 }
        for copy in named + records.filter(\.isWhole).map(\.copy) + listed {
            if !sources.contains(.claimed(copy)), !sources.contains(.unclaimed(copy)) { sources.append(.unclaimed(copy)) }
        }
    }

    package var step: Step {
        if let source = sources.first { return isFound ? .found(source) : .look(source) }
        if let doubt { return .undecided(reason: doubt) }
        return missCount == Self.missCountMax ? .lost : .again
    }

    /// Whether the source must be read in full, and not only be there. It must if the restore discards another copy in its favour.
    package func mustRead(_ source: Source) -> Bool {
        switch source {
        case .claimed(let copy): displacesObject || running.map { $0.isLocal || $0.copy != copy } ?? false
        case .nodes: displacesObject || saved.copy != nil || running?.copy != nil
        case .unclaimed: true
        }
    }

    package mutating func saw(_ answer: Answer) {
        if case .whole = answer { return isFound = true }
        if case .unknown(let reason) = answer { doubt = doubt ?? reason }
        sources.removeFirst()
    }
}

extension OutsideCopy {
    /// Where a restore puts its own copy. No cluster deletes in the new lineage yet, and the birth precedes every state of it.
    package func duplicate(in lineage: OutsideID) -> OutsideCopy {
        OutsideCopy(store: store, lineage: lineage, nonce: nonce ^ lineage.high, body: body, birth: 1)
    }
}

extension OutsideClaim {
    /// A restore puts this key before its duplicates, so that nobody adopts their lineage.
    package static func ownerKey(of lineage: OutsideID) -> String { OutsideClaim(ownerOf: lineage).askedKey }

    /// Keeps the restored cluster from sweeping a lineage whose missing segments may come back. Any index stops an adopter.
    package init(onLossesIn lineage: OutsideID, restoringAs successor: OutsideID) {
        self.init(name: Self.name(ofLossesOf: successor), lineage: lineage, index: 1, holder: lineage)
    }

    package static func name(ofLossesOf successor: OutsideID) -> String { "lost-\(successor)" }
}
