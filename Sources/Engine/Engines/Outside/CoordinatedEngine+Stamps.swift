import Maintenance
package import MetadataState
import Synchronization

/// A node that starts may have been pointed at a copy of the bucket that is recent enough to have the current stamp. So before its
/// first upload it looks for a new stamp of the leader's, and makes one for the others to find.
struct StoreIntroduction {
    var hasAsked = false
    /// Shared by the first uploads, and kept if it succeeds.
    var task: Task<EngineError?, Never>?
}

private typealias LastStamp = (time: ContinuousClock.Instant, counts: OutsideStoreRecord)

/// Performs the steps of `StoreStamp`.
extension CoordinatedEngine {
    private static var stampPollPause: Duration { .milliseconds(250) }
    /// A leader that cannot reach the store must not stop the uploads of others.
    private static var stampPatience: Duration { .seconds(3) }

    /// Before an upload.
    func requireSharedBucket(_ store: WatchedStore) async throws(EngineError) {
        try await outside.verifyStamp(of: store)
        guard leaderLink != nil, try record(of: store)?.stamp != nil else { return }
        let task = store.introduction.withLock { introduction in
            let task = introduction.task ?? Task { await introduce(store) }
            introduction.task = task
            return task
        }
        if let error = await task.value { throw error }
    }

    /// Makes this node's bucket the cluster's, although it lacks the current stamp.
    package func confirmBucket(of name: String) async throws(EngineError) {
        guard try await renewStamp(in: outside.store(named: name), isForced: true) else {
            throw EngineError(.preconditionFailed, "another node has just stamped its own bucket; try again")
        }
    }

    func stampWorker(for name: String, every period: Duration) -> Worker {
        let schedule = WorkerSchedule(every: Self.stampPollPause, delay: Self.stampPollPause)
        return Worker("outside-stamp/\(name)", schedule, state: LastStamp?.none) { [self] last, context in
            let store = try outside.store(named: name)
            guard let state = try? publication.view().outside, let counts = state[store: name] else { return .idle }
            let record = state.lineages[store: name]
            // A copy of a bucket that is being written to is soon outdated.
            let pause = last?.counts == counts ? period : min(period, .seconds(60))
            let isWanted = record.stamp == nil || record.stamp?.formerLineage != nil || record.isStampWanted
            let isDue = isWanted || last?.time.duration(to: context.clock.now) ?? pause >= pause
            do throws(EngineError) {
                if leaderLink != nil { try await askForStamp(in: store) }
                while let claim = store.unnotedClaims.withLock({ $0.first }) {
                    try await prepareWrite(.noteClaim(claim, store: name, exists: true))
                    store.unnotedClaims.withLock { _ = $0.removeFirst() }
                }
                guard isDue, isInCharge, try await renewStamp(in: store) else { return .idle }
                last = (context.clock.now, counts)
                try? await record.stamp?.deleteEarlier(in: state.lineage).run(in: store, named: name)
            } catch {
                // The store logs its own failures.
                context.fail("\(error)")
                return .wait(.seconds(2) + Self.stampPollPause)
            }
            return .idle
        }
    }

    private func introduce(_ store: WatchedStore) async -> EngineError? {
        do throws(EngineError) {
            try await askForStamp(in: store)
            let end = ContinuousClock.now + Self.stampPatience
            while try record(of: store)?.isStampWanted == true, .now < end { try? await Task.sleep(for: .milliseconds(20)) }
            _ = try await renewStamp(in: store)
            return nil
        } catch {
            store.introduction.withLock { $0.task = nil }
            // The client's own write has certainly not been made.
            return error.isOutcomeUnknown ? EngineError(.unavailable, error.detail) : error
        }
    }

    private func askForStamp(in store: WatchedStore) async throws(EngineError) {
        guard !store.introduction.withLock({ $0.hasAsked }), let lineage = try publication.view().outside?.lineage else {
            return
        }
        let reply = try await prepareWrite(.lineage(LineageChange(.askForStamp, store: store.name, lineage: lineage)))
        if reply == 1 { store.introduction.withLock { $0.hasAsked = true } }
    }

    /// Throws unless the bucket has the current stamp afterwards. - Returns: whether that is this node's.
    private func renewStamp(in store: WatchedStore, isForced: Bool = false) async throws(EngineError) -> Bool {
        _ = try await verifiedStore(store.name, afresh: true)
        let isRenewed = try await StoreStamp.renew(in: store.name, token: .random(in: 0...UInt64.max), isForced: isForced)
            .run(in: store, named: store.name, on: self)
        try await outside.verifyStamp(of: store, afresh: true)
        return isRenewed
    }

    private func record(of store: WatchedStore) throws(EngineError) -> CollectionRecord? {
        try publication.view().outside?.lineages[store: store.name]
    }
}
