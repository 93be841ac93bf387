package import MetadataState

/// One round of deleting released copies from one store. docs/internals/outside-stores.md explains why it is safe.
///
/// Any number of rounds may run at once, on any nodes.
package struct CollectionRound: Sendable {
    package struct Report: Hashable, Sendable {
        package var deletedCount: UInt64 = 0
        /// Copies that are due, but that a claim holds or an adoption waits for.
        package var heldCount: UInt64 = 0
        package var heldBytes: UInt64 = 0
        /// Copies that are due, but exceed the `DeletionLimit`.
        package var unconfirmedCount: UInt64 = 0
        /// The lineage has a second history. Nothing is deleted until an operator acts.
        package var isStopped = false
        package var problem: String?
        /// What delays deletions without being a fault.
        package var waiting: String?

        package init() {}
    }

    /// What a round knows once its horizon is in the store.
    struct Progress: Sendable {
        let horizon: UInt64
        /// Set if the store shows only this earlier horizon. A claim beyond it can still be accepted.
        var shownHorizon: UInt64?
        let others: [OtherLineage]
        /// In our own lineage, including those that are still owed.
        let claims: [OutsideClaim]
        /// The lineages in which this round may delete.
        var owned: Set<OutsideID>
        /// An operator has lifted the limit.
        let isConfirmed: Bool
        var report: Report
    }

    let store: String
    let lineage: OutsideID
    let appliedByAll: UInt64
    let limit: DeletionLimit
    private let keepMilliseconds: UInt64
    private let passed: UInt64
    private let now: UInt64
    private let token: UInt64

    /// - Parameters:
    ///   - passed: a time that has certainly passed.
    ///   - appliedByAll: an index that every member has applied.
    ///   - token: a random number.
    ///   - now: tells other clusters that this one is running. `passed` stays behind after a long stop.
    package init(
        store: String, lineage: OutsideID, keepMilliseconds: UInt64, passed: UInt64, appliedByAll: UInt64, token: UInt64,
        now: UInt64? = nil, limit: DeletionLimit = DeletionLimit()
    ) {
        (self.now, self.limit) = (now ?? passed, limit)
        (self.store, self.lineage, self.keepMilliseconds) = (store, lineage, keepMilliseconds)
        (self.passed, self.appliedByAll, self.token) = (passed, appliedByAll, token)
    }

    package var steps: OutsideSteps<Report> {
        // The state is read after the listing, so it includes every round and backup of ours that the listing shows.
        surveyAndNote(lineage).then { survey in
            read { (state, record) throws(MetadataReadError) in
                let reason = reasonToStop(survey, record, applied: try state.appliedIndex())
                return renewOwnersClaim(survey).then { _ in
                    if let reason { return stop(because: reason, survey).then { renewClaims($0) } }
                    return chooseHorizon(from: record.horizon, after: nil).then {
                        collect(upTo: $0.index, $0.isLagging, survey)
                    }
                }
            }
        }
    }

    /// For a store that is too full to take the horizon that `steps` has logged.
    package var stepsWithoutPuts: OutsideSteps<Report> {
        surveyAndNote(lineage).then { survey in
            read { (state, record) throws(MetadataReadError) in
                if let reason = reasonToStop(survey, record, applied: try state.appliedIndex()) {
                    return .done(stopped(because: reason))
                }
                let shown = survey.greatestRound.map { [ownerKey, $0.key(in: lineage)] }
                return survey.claimsBeforeDeleting(containing: shown ?? []).then { claims in
                    let progress = Progress(
                        horizon: record.horizon, shownHorizon: survey.horizon, others: record.others,
                        claims: claims + owed(in: record),
                        owned: [lineage], isConfirmed: record.confirmedRound == record.roundCount, report: Report())
                    return ifPlausible(progress) { deleteReleased(after: nil, progress).then { .done($0.report) } }
                }
            }
        }
    }

    /// Ends the round if a restore has replaced the state, whose records say nothing about this lineage's claims.
    func read<Value>(
        _ next: @escaping @Sendable (any CollectionState, CollectionRecord) throws(MetadataReadError) -> OutsideSteps<Value>
    ) -> OutsideSteps<Value> {
        .read { state throws(MetadataReadError) in
            guard let lineages = try state.outsideState()?.lineages, lineages.own == lineage else {
                return .refused(Self.outdated)
            }
            return try next(state, lineages[store: store])
        }
    }

    func write(_ kind: LineageChange.Kind, _ other: OutsideID, index: UInt64 = 0) -> OutsideSteps<Void> {
        .write(.lineage(LineageChange(kind, other, index: index, store: store, lineage: lineage))) { _ in .done(()) }
    }

    func isOld(_ milliseconds: UInt64) -> Bool { passed >= milliseconds && passed - milliseconds >= keepMilliseconds }

    var clusterName: String { OutsideClaim.name(ofCluster: lineage) }
    var ownerKey: String { OutsideClaim(ownerOf: lineage).askedKey }

    static let outdated = EngineError(.unavailable, "a restore or another leader has overtaken the round")

    // MARK: A second history

    func reasonToStop(_ survey: LineageSurvey, _ record: CollectionRecord, applied: UInt64, births: [UInt64] = []) -> String? {
        if let adopter = survey.adopters.first { return "the cluster of lineage \(adopter) has adopted this cluster's lineage" }
        // A late range comes with a claim on its end, which our log need not have reached.
        let ranges = survey.claims.filter { $0.isRange && $0.committedIndex <= applied }
        let beyond = survey.claims.filter { claim in
            claim.committedIndex > applied && !ranges.contains { $0.name == claim.name && $0.includes(claim) }
        }
        let isAccountedFor = survey.rounds.allSatisfy(record.accounts) && beyond.isEmpty
        if isAccountedFor, births.allSatisfy({ $0 <= applied }), !survey.hasConflict { return nil }
        return "this cluster's data directories have been cloned or rolled back"
    }

    func stop(because reason: String, _ survey: LineageSurvey) -> OutsideSteps<Report> {
        // The other side may see nothing wrong, so the key stops it too.
        StoreSteps.put(HorizonKey.conflict(in: lineage), unless: survey.hasConflict).then { _ in
            .done(stopped(because: reason))
        }
    }

    private func stopped(because reason: String) -> Report {
        var report = Report()
        report.isStopped = true
        report.problem =
            "nothing is deleted because \(reason); stop any clone, scrub the store, then run `rustfs-admin store adopt \(lineage)`"
        return report
    }

    /// A round can take hours, during which a clone may start, or the owner of an adopted lineage may return.
    func requireNoRival(_ progress: Progress) -> OutsideSteps<Void> {
        let adopted = progress.others.filter { progress.owned.contains($0.id) }
        let unclaimed = OutsideSteps<Void>.each(adopted[...], from: ()) { _, other in
            LineageSurvey.of(other.id, containing: [HorizonKey.end(of: other.id, by: lineage)]).then { survey in
                // Our own horizon protects our new backups. Each claim names us as its holder, or follows one in our lineage.
                let known = progress.claims + survey.claims.filter { $0.holder == lineage }
                if other.obstacle(among: survey.claims, own: lineage, ownClaims: known) == nil { return .done(()) }
                return LineageSurvey.of(lineage).then {
                    interrupt(for: other.obstacle(among: survey.claims, own: lineage, ownClaims: known + $0.claims))
                }
            }
        }
        return unclaimed.then { _ in requireNoClone }
    }

    var requireNoClone: OutsideSteps<Void> {
        StoreSteps.exists(HorizonKey.conflict(in: lineage)).then {
            interrupt(for: $0 ? "lineage \(lineage) has a second history" : nil)
        }
    }

    private func interrupt(for reason: String?) -> OutsideSteps<Void> {
        guard let reason else { return .done(()) }
        return .refused(EngineError(.preconditionFailed, "deleting has stopped because \(reason)"))
    }

    // MARK: The horizon

    private func chooseHorizon(from start: UInt64, after last: CopyRecord?) -> OutsideSteps<(index: UInt64, isLagging: Bool)> {
        read { (state, _) throws(MetadataReadError) in
            let page = try state.releasedCopies(in: store, after: last, countMax: StoreSteps.pageCount)
            var horizon = start
            for record in page where record.release > horizon {
                // A date far in the future comes from a wrong clock, and must not hold up the copies that follow.
                if record.milliseconds > passed + LifecycleDay.real.milliseconds { continue }
                guard isOld(record.milliseconds) else { return .done((horizon, false)) }
                guard record.release <= appliedByAll else { return .done((horizon, true)) }
                horizon = record.release
            }
            return page.count < StoreSteps.pageCount ? .done((horizon, false)) : chooseHorizon(from: horizon, after: page.last)
        }
    }

    /// Logs the horizon, puts it, and only then lists the claims.
    private func announce(_ horizon: UInt64, _ survey: LineageSurvey, _ report: Report) -> OutsideSteps<Progress> {
        write(.round, OutsideID(high: 0, low: token), index: horizon).then { _ in
            read { (_, record) throws(MetadataReadError) in
                guard let round = record.round(of: token) else { return .refused(Self.outdated) }
                let key = HorizonKey(round: round, index: record.horizon, token: token, milliseconds: now)
                return .put(key.key(in: lineage)) {
                    // One of these keys sorts before all other claims, and one after them.
                    survey.claimsBeforeDeleting(containing: [ownerKey, key.key(in: lineage)]).then { claims in
                        .done(
                            Progress(
                                horizon: key.index, others: record.others, claims: claims + owed(in: record), owned: [lineage],
                                isConfirmed: record.confirmedRound == round, report: report))
                    }
                }
            }
        }
    }

    private func collect(upTo horizon: UInt64, _ isLagging: Bool, _ survey: LineageSurvey) -> OutsideSteps<Report> {
        var report = Report()
        if isLagging { report.waiting = "a member is down or behind, and may still need released copies" }
        // The previous key stays, so that a listing that runs meanwhile cannot miss both it and the new one.
        let previous = survey.greatestRound
        let superseded = survey.rounds.filter { $0 != previous }.map { $0.key(in: lineage) }
        let adopted: OutsideSteps<Progress> = announce(horizon, survey, report).then { progress in
            putOwedClaims().then { _ in takeOverAdopted(progress) }
        }
        let deleted: OutsideSteps<Report> = adopted.then { progress in
            ifPlausible(progress) { deleteReleased(after: nil, progress).then { tidyLineages($0) } }
        }
        return deleted.then { renewClaims($0) }.then { report in StoreSteps.delete(superseded).then { _ in .done(report) } }
    }

    // MARK: Deleting

    private func isHeld(_ record: CopyRecord, _ progress: Progress) -> Bool {
        if record.isWhole, let shown = progress.shownHorizon, record.release > shown { return true }
        if progress.claims.contains(where: { $0.holds(record) || $0.holdsUnfinished(record) }) { return true }
        return !progress.owned.contains(record.copy.lineage)
            && progress.others.contains { $0.id == record.copy.lineage && $0.phase != .inherited }
    }

    private func deleteReleased(after last: CopyRecord?, _ progress: Progress) -> OutsideSteps<Progress> {
        readDue(after: last, progress) { due, progress, last in
            delete(due, progress).then { last == nil ? .done($0) : deleteReleased(after: last, $0) }
        }
    }

    /// - Parameter rest: gets the records of one page that nothing holds, and the page's end if more may follow.
    func readDue<Value>(
        after last: CopyRecord?, _ progress: Progress,
        _ rest: @escaping @Sendable ([CopyRecord], Progress, CopyRecord?) -> OutsideSteps<Value>
    ) -> OutsideSteps<Value> {
        read { (state, _) throws(MetadataReadError) in
            let page = try state.releasedCopies(in: store, after: last, countMax: StoreSteps.pageCount)
                .filter { $0.release <= progress.horizon }
            var (next, due) = (progress, [CopyRecord]())
            let ranges = progress.claims.filter { $0.isRange && $0.isForAbandoned }
            for record in page {
                if isHeld(record, progress) {
                    next.report.heldCount += 1
                    next.report.heldBytes &+= record.length
                    // Nobody asked for such a claim, so the operator may not know of it.
                    if next.report.waiting == nil, let claim = ranges.first(where: { $0.holds(record) }) {
                        next.report.waiting =
                            "the claim \(claim.name) holds copies for a removed member or an abandoned cluster (docs/troubleshooting/free-space.md)"
                    }
                } else {
                    due.append(record)
                }
            }
            return rest(due, next, page.count < StoreSteps.pageCount ? nil : page.last)
        }
    }

    /// A copy in another cluster's lineage is only forgotten. Its owner or adopter deletes it.
    private func delete(_ records: [CopyRecord], _ progress: Progress) -> OutsideSteps<Progress> {
        let owned = records.filter { progress.owned.contains($0.copy.lineage) }
        let known = owned.filter(\.isWhole).flatMap { record in
            (0..<OutsideSegments(length: record.length).count).map { record.copy.key(segment: $0) }
        }
        let keys = OutsideSteps<[String]>.each(owned.filter { !$0.isWhole }[...], from: known) { keys, record in
            StoreSteps.keys(twiceUnder: record.copy.keyPrefix).then { .done(keys + $0) }
        }
        return keys.then { StoreSteps.tryToDelete($0, check: requireNoRival(progress)) }.then { left in
            let remaining = Set(left.compactMap { OutsideCopy.parse($0, store: store)?.copy })
            let gone = records.map(\.copy).filter { !remaining.contains($0) }
            var next = progress
            next.report.deletedCount += UInt64(owned.count { !remaining.contains($0.copy) })
            if let key = left.min() { next.report.problem = "the outside store did not delete \(key)" }
            if gone.isEmpty { return .done(next) }
            return .write(.forget(gone, lineage: lineage)) { [next] _ in .done(next) }
        }
    }
}
