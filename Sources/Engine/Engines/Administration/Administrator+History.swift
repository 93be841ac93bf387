package import MetadataState

extension Administrator {
    /// Returns a page of the change feed, and waits for a change if there is none.
    ///
    /// - Parameter fromOldest: whether a request without a position begins at the oldest change, instead of now.
    package func changes(_ request: ListChanges, fromOldest: Bool, waitMilliseconds: UInt64) async throws(EngineError)
        -> ListChangesPage
    {
        var request = request
        if request.after == nil, !fromOldest {
            request.after = CommitPosition(index: try await engine.view(.linearizable).applied.index, offset: .max)
            // A deleted bucket has only old changes, so waiting for new ones is a mistake.
            for bucket in request.buckets {
                _ = try await engine.getBucket(BucketReference(name: bucket, requiredOwner: nil), read: .eventual)
            }
        }
        let deadline = ContinuousClock.now + .milliseconds(waitMilliseconds)
        var subscription: FeedSubscription?
        while true {
            let page = try await engine.listChanges(request)
            guard page.changes.isEmpty, page.isLast, .now < deadline, !Task.isCancelled else { return page }
            // A subscription must be older than the read that its wait follows.
            let wake = await subscription?.wait(FeedWait(after: page.end, history: page.history, until: deadline))
            subscription = subscription ?? coordinator.watchers.subscribe(to: FeedInterest(request))
            (request.after, request.history) = (wake?.position ?? page.end, page.history)
        }
    }

    /// Waits until this node's state is fit for a backup. Unless `mayLag`, it then has all acknowledged writes.
    package func awaitStateForBackup(mayLag: Bool = false) async throws(AdministrationError) {
        if !mayLag {
            do throws(EngineError) { _ = try await engine.view(.linearizable) } catch { throw .stateUnconfirmed(error) }
        }
        if engine.leaderLink != nil, (try? await engine.view(.eventual))?.applied.index == 0 { throw .noState }
    }
}

extension BucketRewind where Engine: CoordinatedEngine {
    /// Prepares an operator's rewind of any account's bucket.
    ///
    /// - Parameter start: the `start` of the rewind that this one continues, or nil for a new one.
    package static func byOperator(
        _ operatorName: String?, on engine: Engine, bucket name: String, prefix: [UInt8], to moment: Moment, start: UInt64?,
        checkKey: @escaping KeyCheck
    ) async throws(AdministrationError) -> BucketRewind {
        if case .time(let time) = moment, time > engine.time.now { throw .futureMoment(moment) }
        let bucket = BucketReference(name: name, changedBy: .administrator(operatorName, means: .copy))
        do throws(EngineError) {
            let index = if let start { start } else { try await engine.index(of: .linearizable) }
            return BucketRewind(engine: engine, bucket: bucket, prefix: prefix, to: moment, start: index, checkKey: checkKey)
        } catch { throw .engine(error) }
    }
}
