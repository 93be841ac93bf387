package import Logging
import Maintenance
package import MetadataState
import Synchronization

/// Runs a `CollectionRound` for each outside store on the node in charge, and serves the operator's commands on any node.
package final class OutsideCollector: Sendable {
    /// The first two count for this process. The others are from its last round, while it is in charge.
    package struct Figures: Sendable {
        package var deletedCount: UInt64 = 0
        package var failureCount: UInt64 = 0
        package var heldCount: UInt64 = 0
        package var heldBytes: UInt64 = 0
        package var unconfirmedCount: UInt64 = 0
        package var isStopped = false
        package var problem: String?
        package var waiting: String?
    }

    private struct Rounds {
        var next: (lineage: OutsideID, time: ContinuousClock.Instant)?
        /// The operator's last confirmation. A new one makes the next round due.
        var confirmed: UInt64?
        var owed: [OutsideClaim] = []
        /// Set from when a round is due until one has put its horizon key and ended quickly.
        var nextRunningKey: ContinuousClock.Instant?
    }

    private let engine: any CoordinatedEngine
    private let logger: Logger
    private let counted = Mutex<[String: Figures]>([:])

    /// By the name of the store.
    package var figures: [String: Figures] { counted.withLock { $0 } }

    package init(_ engine: any CoordinatedEngine, logger: Logger) {
        (self.engine, self.logger) = (engine, logger)
    }

    private var settings: OutsideSettings { engine.outside.settings }
    private var hourMilliseconds: UInt64 { max(settings.day.milliseconds / 24, 1000) }
    private var retryMilliseconds: UInt64 { min(hourMilliseconds, 60_000) }
    private var retryDelay: Duration { .milliseconds(retryMilliseconds) }

    /// Two for each configured store.
    package var workers: [Worker] {
        settings.stores.flatMap {
            [worker(for: $0), engine.stampWorker(for: $0.name, every: .milliseconds(hourMilliseconds))]
        }
    }

    private func worker(for store: OutsideSettings.Store) -> Worker {
        let schedule = WorkerSchedule(every: .seconds(1), on: .leader)
        return Worker("outside-collection/\(store.name)", schedule, unit: "copies", state: Rounds()) { [self] rounds, context in
            guard let state = try? engine.publication.view().outside, state[store: store.name] != nil else {
                standBy(&rounds, in: store.name)
                return .idle
            }
            let (confirmed, now) = (state.lineages[store: store.name].confirmedRound, context.clock.now)
            if exchange(&rounds.confirmed, with: confirmed) != confirmed { rounds.next?.time = now }
            let owed = state.lineages[store: store.name].owedClaims
            if exchange(&rounds.owed, with: owed) != owed, !owed.isEmpty { rounds.next?.time = now }
            // A new lineage gets its owner's claim at once.
            let isDue = rounds.next.map { $0.lineage != state.lineage || $0.time <= now } ?? true
            if isDue, rounds.nextRunningKey == nil { rounds.nextRunningKey = now + retryDelay }
            if let time = rounds.nextRunningKey, time <= now {
                await putRunningKey(in: store.name)
                rounds.nextRunningKey = context.clock.now + retryDelay
            }
            guard isDue, engine.passedMilliseconds > 0 else { return .notDue }
            // Detached, so that its requests do not count as the round's progress.
            let duringRound = Task.detached { [self] in
                while (try? await Task.sleep(for: retryDelay)) != nil { await putRunningKey(in: store.name) }
            }
            let isDone = await collect(store, state.lineage, context)
            duringRound.cancel()
            // Only then is a recent horizon key certain. In a full store, a round that needs confirmation ends without one.
            if isDone, context.clock.now < now + retryDelay, let last = figures[store.name], !last.isStopped,
                last.unconfirmedCount == 0
            {
                rounds.nextRunningKey = nil
            }
            rounds.next = (state.lineage, context.clock.now + (isDone ? .milliseconds(hourMilliseconds) : retryDelay))
            return .idle
        } standBy: { [self] rounds in
            standBy(&rounds, in: store.name)
        }
    }

    /// Needs no log entry and no current stamp, since either may be why rounds fail. The store logs its own failures.
    private func putRunningKey(in name: String) async {
        guard let state = try? engine.publication.view().outside, let store = try? engine.outside.store(named: name),
            (try? await engine.outside.verifyMarker(of: store, afresh: true)) != nil
        else { return }
        try? await RunningKey.put(in: state.lineage, now: engine.time.now, hourMilliseconds: hourMilliseconds)
            .run(in: store, named: name)
    }

    private func standBy(_ rounds: inout Rounds, in store: String) {
        if rounds.next.take() != nil { record(CollectionRound.Report(), of: store) }
    }

    private func collect(_ store: OutsideSettings.Store, _ lineage: OutsideID, _ context: WorkerContext)
        async -> Bool
    {
        let (passed, day) = (engine.passedMilliseconds, settings.day)
        do throws(EngineError) {
            try await ReservationExpiry.steps(before: passed - min(passed, ReservationExpiry.lifetimeMilliseconds(day)))
                .run(in: nil, named: store.name, on: engine)
            let round = CollectionRound(
                store: store.name, lineage: lineage, keepMilliseconds: UInt64(store.keepDays) * day.milliseconds,
                passed: passed,
                appliedByAll: await engine.leaderLink?.indexAppliedByAll() ?? .max, token: .random(in: 0...UInt64.max),
                now: engine.time.now)
            let report = try await complete(round, in: store.name)
            record(report, of: store.name)
            context.advance(by: report.deletedCount)
            await OutsideStoreCheck.removeLeftovers(in: store.client)
            return true
        } catch {
            guard context.isActive else { return false }
            let problem = error.detail.isEmpty ? "\(error)" : error.detail
            context.fail(problem)
            let before = update(store.name) {
                $0.failureCount += 1
                if !$0.isStopped { $0.problem = problem }
            }
            if before.problem == nil {
                logger.warning(
                    "Collection in an outside store was interrupted; will retry",
                    metadata: ["store": "\(store.name)", "error": "\(problem)"])
            }
            return false
        }
    }

    private func complete(_ round: CollectionRound, in store: String) async throws(EngineError) -> CollectionRound.Report {
        do throws(EngineError) { return try await perform(round.steps, in: store) } catch {
            guard error.code == .outsideStoreFull else { throw error }
            if let report = try? await perform(round.stepsWithoutPuts, in: store) {
                if report.unconfirmedCount > 0 { return report }
                // As a failure it is retried soon, which puts the conflict key once there is space.
                if report.isStopped, let problem = report.problem {
                    throw EngineError(error.code, "\(error.detail); raise its quota or add space first. Also, \(problem)")
                }
                _ = update(store) { ($0.deletedCount, $0.unconfirmedCount) = ($0.deletedCount + report.deletedCount, 0) }
            }
            let advice = "raise its quota or add space, because deleted objects are only removed once it accepts a write"
            throw EngineError(error.code, "\(error.detail); \(advice)")
        }
    }

    private func record(_ report: CollectionRound.Report, of store: String) {
        let before = update(store) {
            $0.deletedCount += report.deletedCount
            ($0.heldCount, $0.heldBytes, $0.isStopped) = (report.heldCount, report.heldBytes, report.isStopped)
            ($0.problem, $0.waiting, $0.unconfirmedCount) = (report.problem, report.waiting, report.unconfirmedCount)
            if report.problem != nil { $0.failureCount += 1 }
        }
        if let problem = report.problem, problem != before.problem {
            logger.error(
                "Collection in an outside store needs attention", metadata: ["store": "\(store)", "problem": "\(problem)"])
        }
    }

    /// - Returns: the figures before the change.
    private func update(_ store: String, _ change: (inout Figures) -> Void) -> Figures {
        counted.withLock {
            let before = $0[store] ?? Figures()
            change(&$0[store, default: before])
            return before
        }
    }

    private func perform<Value>(_ steps: OutsideSteps<Value>, in store: String, deletesOnce: Bool = false)
        async throws(EngineError) -> Value
    {
        // Looking at claims must not register a store, and one that is not registered has no marker.
        var client = settings.stores.first { $0.name == store }?.client
        if try engine.publication.view().outside?[store: store] != nil {
            client = try await engine.verifiedStore(store, afresh: true)
            try await engine.outside.verifyStamp(of: engine.outside.store(named: store), afresh: true)
        }
        return try await steps.run(in: client, named: store, on: engine, deletesOnce: deletesOnce)
    }

    // MARK: For the operator

    /// A restore leaves a wiped store registered, but with nothing in it. Its claims are gone with its marker.
    private func isWipedAndUnused(_ store: String) async throws(EngineError) -> Bool {
        guard let state = try engine.publication.view().outside, let record = state[store: store],
            !state.neededStores.contains(store), record.released.count == 0
        else { return false }
        let client = try engine.outside.store(named: store)
        let hasMarker = try await OutsideMarker.exists(record.id, in: client, named: store)
        return !hasMarker
    }

    /// The claims in all lineages, also those of other clusters that share a store.
    package func claims(in only: String? = nil) async throws(EngineError) -> [(store: String, claim: OutsideClaim)] {
        var claims: [(store: String, claim: OutsideClaim)] = []
        for store in settings.stores.map(\.name) where only == nil || store == only {
            if try await isWipedAndUnused(store) { continue }
            let owed = try engine.publication.view().outside?.lineages[store: store].owedClaims ?? []
            let found = try await perform(LineageSurvey.all, in: store).flatMap(\.claims)
            let unwritten = owed.filter { claim in !found.contains { $0.keys == claim.keys } }
            for claim in found.withoutLateRanges + unwritten { claims.append((store, claim)) }
        }
        return claims
    }

    package func lineages(in only: String? = nil) async throws(EngineError) -> [(
        store: String, lineage: OutsideID, role: String
    )] {
        var found: [(store: String, lineage: OutsideID, role: String)] = []
        for store in settings.stores.map(\.name) where only == nil || store == only {
            if try await isWipedAndUnused(store) { continue }
            let surveys = try await perform(LineageSurvey.all, in: store)
            let known = try await engine.view(.linearizable).outside?.lineages
            for survey in surveys {
                let id = survey.lineage
                // A segment can arrive after we have emptied and forgotten its lineage.
                let owners = [id] + survey.adopters.filter { $0 != known?.own }
                if id == known?.own {
                    found.append((store, id, "own"))
                } else if let other = known?[store: store].others.first(where: { $0.id == id }) {
                    found.append((store, id, other.phase == .inherited ? "inherited" : "adopted"))
                } else if surveys.contains(where: { $0.hasOwner && owners.contains($0.lineage) }) {
                    if !survey.claims.isEmpty { found.append((store, id, "foreign")) }
                } else if try await perform(LineageSurvey.hasBodies(in: id), in: store) {
                    found.append((store, id, "abandoned"))
                }
            }
        }
        return found
    }

    /// A store that fails does not keep the claim in the others, but the call then throws, and can be repeated.
    /// - Returns: false if no store has such a claim.
    package func dropClaim(_ name: String) async throws(EngineError) -> Bool {
        let check = DropCheck(
            of: name, by: try await engine.view(.linearizable).outside?.lineage, now: engine.time.now,
            hourMilliseconds: hourMilliseconds, retryMilliseconds: retryMilliseconds)
        let isCluster = OutsideClaim.cluster(named: name) != nil
        // A store that cannot be asked may be the only one to show that the cluster is running.
        if isCluster {
            do throws(EngineError) {
                for store in settings.stores { try await perform(check.steps(in: store.name), in: store.name) }
            } catch {
                guard error.code == .outsideStoreFull else { throw error }
                throw EngineError(error.code, "\(error.detail); add space first, because a full store hides a running cluster")
            }
        }
        var (count, failures) = (0, [String]())
        for store in settings.stores.map(\.name) {
            do throws(EngineError) {
                count += try await dropOwedClaims(named: name, in: store)
                if try await isWipedAndUnused(store) { continue }
                // A cluster takes its claim again under the same keys, so a late attempt would remove the new one.
                count += try await perform(OutsideClaim.drop(name), in: store, deletesOnce: isCluster)
            } catch {
                failures.append(
                    "the claim may remain in \(store) or vanish later, so do not rely on it, and repeat this once that store works: \(error.detail)"
                )
            }
        }
        guard failures.isEmpty else { throw EngineError(.outsideStore, failures.joined(separator: "; ")) }
        return count > 0
    }

    private func dropOwedClaims(named name: String, in store: String) async throws(EngineError) -> Int {
        guard let lineages = try engine.publication.view().outside?.lineages else { return 0 }
        let owed = lineages[store: store].owedClaims.filter { $0.name == name }
        for claim in owed { try await commit(claim.settlement(in: store, by: lineages.own)) }
        return owed.count
    }

    /// Deletes the strays in the cluster's own lineage. The operator has confirmed that no clone needs them.
    package func sweep(_ store: String) async throws(EngineError) {
        guard let state = try await engine.view(.linearizable).outside, state[store: store] != nil else { return }
        try await perform(CollectionRound.sweepOwn(state.lineage, in: store), in: store)
    }

    /// Starts a round that may exceed the `DeletionLimit`.
    package func confirmDeletion(in store: String) async throws(EngineError) {
        guard let state = try await engine.view(.linearizable).outside, state[store: store] != nil else {
            throw EngineError(.preconditionFailed, "the cluster has never used the outside store \(store)")
        }
        try await commit(DeletionLimit.confirmation(in: store, lineage: state.lineage))
    }

    /// Deletion begins after `keep_days`. Adopting the cluster's own lineage ends a stop that a clone or a rollback has caused.
    package func adopt(_ lineage: OutsideID) async throws(EngineError) {
        // A cluster that has stored nothing yet gets its lineage here.
        for store in settings.stores { _ = try await engine.verifiedStore(store.name) }
        let view = try await engine.view(.linearizable)
        let unknown = EngineError(.preconditionFailed, "no outside store has lineage \(lineage)")
        guard let lineages = view.outside?.lineages else { throw unknown }
        let own = lineages.own
        if lineage == own { return try await fork(LineageFork(from: own, at: view.applied.index, to: .random()), lineages) }
        var changes: [OutsideChange] = []
        for store in settings.stores {
            let adoption = Adoption(of: lineage, by: own, store: store.name)
            if try await perform(adoption.check, in: store.name) { changes.append(adoption.change) }
        }
        guard !changes.isEmpty else { throw unknown }
        for change in changes { try await commit(change) }
    }

    private func fork(_ fork: LineageFork, _ lineages: OutsideLineages) async throws(EngineError) {
        var stopped: String?
        for store in settings.stores where stopped == nil {
            if try await perform(fork.isNeeded, in: store.name) { stopped = store.name }
        }
        guard let stopped else { throw EngineError(.preconditionFailed, "this cluster already owns that lineage") }
        for store in settings.stores { try await perform(fork.prepare(lineages[store: store.name]), in: store.name) }
        try await commit(fork.change(store: stopped))
    }

    private func commit(_ change: OutsideChange) async throws(EngineError) {
        guard try await engine.writeUntilCancelled(change) == 1 else {
            throw EngineError(.preconditionFailed, "the cluster's lineage has changed meanwhile")
        }
    }
}
