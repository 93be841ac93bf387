package import Encryption
package import Engines
import FeedDelivery
package import Logging
import MetadataState
import Migration
package import S3Requests
import Synchronization

/// Keeps a copy of a bucket in another S3 server, as long as this node is the leader.
///
/// The change feed says which keys to look at. A comparison of the listings runs beside it, for what the feed does not have. Both
/// bring a key up to its present state, so either may repeat what was done before.
package final class Mirror: Sendable {
    /// A leader that was stopped for longer may have been replaced without knowing it yet.
    private static let trustedPauseMax = Duration.milliseconds(500)

    package let settings: MirrorSettings
    let engine: any CoordinatedEngine
    let keys: any KeyService
    let logger: Logger
    let state = Mutex(MirrorState())
    private let connect: @Sendable () async throws -> S3Client
    private let turns = KeyTurns()
    /// Made for the first request, so that an unusable file does not keep the node from starting.
    private let client = Remembered<S3Client>(for: .seconds(1 << 40))
    private let knownTarget = Remembered<MirrorTarget>(for: .seconds(10))
    private let isItself = Remembered<Bool>(for: .seconds(600))
    private let encryption = Remembered<Result<[String: String], MigrationError>>(for: .seconds(600))

    package init(
        _ settings: MirrorSettings, engine: any CoordinatedEngine, keys: any KeyService, logger: Logger,
        connect: @escaping @Sendable () async throws -> S3Client
    ) {
        (self.settings, self.engine, self.keys, self.connect) = (settings, engine, keys, connect)
        self.logger = logger
    }

    package var status: MirrorStatus { state.withLock { $0.status } }

    package var workers: [Worker] { [FeedFollower(mirror: self).worker(unit: "changes", on: engine), passWorker] }

    var now: UInt64 { engine.time.now }

    /// - Throws: if the target cannot be reached, or must not be written to.
    func target() async throws -> MirrorTarget {
        try await knownTarget.value { [self] in
            let target = try await MirrorTarget(client.value(connect), settings, encryption: encryption) { now }
            if settings.mirroredBuckets.contains(target.bucket), try await bucket(named: target.bucket) != nil,
                try await isItself.value({ [engine] in try await target.isIn(engine) })
            {
                let which = target.bucket == settings.bucket ? "the bucket itself" : "a bucket that is mirrored too"
                throw MigrationError("\(settings.url) leads to this cluster, and '\(target.bucket)' is \(which)")
            }
            return target
        }
    }

    func bucket(named name: String) async throws(EngineError) -> BucketInfo? {
        if let info = engine.bucketAtHand(name) { return info }
        do { return try await engine.getBucket(BucketReference(name: name, requiredOwner: nil), read: .eventual) } catch {
            if error.code == .noSuchBucket { return nil }
            throw error
        }
    }

    private func sides(of key: ObjectKey) async throws -> MirroredKey {
        let target = try await target()
        let versioning = try await bucket(named: settings.bucket)?.versioning ?? .unversioned
        return MirroredKey(
            mirror: self, target: target, key: key, copiesVersions: target.hasVersions && versioning != .unversioned)
    }

    /// Brings the key's copy up to date.
    /// - Parameters:
    ///   - stateID: of the state that the cause is about. Nothing is written once a restore has replaced that.
    ///   - index: of the change that calls for it; nil: none does.
    /// - Returns: whether the target lacked something.
    @discardableResult
    func update(
        _ key: ObjectKey, for cause: KeyCause, in stateID: UInt64, index: UInt64?, progress: @escaping @Sendable () -> Void = {}
    ) async throws -> Bool {
        let copiedIndex = await turns.begin(key)
        do {
            // An earlier turn has seen this change already.
            if case .created = cause, let index, let copiedIndex, index <= copiedIndex {
                await turns.end(key, copiedIndex: copiedIndex)
                return false
            }
            let seenIndex = try await engine.index(of: .eventual)
            let plan = try await write(key, for: cause, in: stateID, progress: progress)
            // A change that is still to come may show that what was held back is a new write after all.
            await turns.end(key, copiedIndex: plan.isHeld ? nil : seenIndex)
            return !plan.steps.isEmpty
        } catch {
            await turns.end(key, copiedIndex: nil)
            throw error
        }
    }

    private func write(_ key: ObjectKey, for cause: KeyCause, in stateID: UInt64, progress: @escaping @Sendable () -> Void)
        async throws -> KeyPlan
    {
        let sides = try await sides(of: key)
        let start = (time: ContinuousClock.now, stateID: stateID)
        let plan = try await sides.plan(for: cause)
        do {
            let refusal = try await sides.perform(plan, progress: progress) { [engine] in
                engine.isInCharge && engine.stateID == stateID
            }
            // Any listing shows an object that is missing altogether.
            let isHidden = plan.hidesHold || refusal != nil && (cause.comparison == nil || plan.difference != .missing)
            state.withLock {
                $0.settle(
                    key, obstacle: refusal ?? plan.obstacle, hiddenFrom: isHidden ? plan.revision : nil, isHeld: plan.isHeld,
                    now: now)
            }
        } catch {
            if (error as? MigrationError)?.isTransient == true { state.withLock { $0.doubt(now: now) } }
            await repairIfReplaced(sides, since: start)
            throw error
        }
        if !plan.steps.isEmpty { await repairIfReplaced(sides, since: start) }
        return plan
    }

    /// A write of a former leader may have arrived after its successor's write of a later change, which it has to put back.
    private func repairIfReplaced(_ sides: MirroredKey, since start: (time: ContinuousClock.Instant, stateID: UInt64)) async {
        guard start.time.duration(to: .now) > Self.trustedPauseMax || !engine.isInCharge else { return }
        var hasWritten = false
        // Its own write can be late in the same way, so it looks again.
        for _ in 0..<5 where !Task.isCancelled {
            guard (try? await engine.awaitRead(.linearizable)) != nil else { continue }
            if engine.isInCharge { return }
            // The successor may still be on its way to the key, and then needs no help.
            try? await Task.sleep(for: .seconds(2))
            guard (try? await engine.awaitRead(.linearizable)) != nil else { continue }
            // A key that was there and is gone was deleted, unless a restore has come between.
            guard let plan = try? await sides.plan(for: .repair(mayDelete: !hasWritten)) else { continue }
            if plan.steps.isEmpty || engine.isInCharge || engine.stateID != start.stateID { return }
            _ = try? await sides.perform(plan, progress: {}) { [engine] in engine.stateID == start.stateID }
            hasWritten = true
        }
    }
}

/// The mirror's way through the change feed.
private struct FeedFollower: FeedConsumer {
    struct Event: Sendable {
        let key: ObjectKey
        let cause: KeyCause
        let stateID: UInt64
        let index: UInt64
    }

    let mirror: Mirror

    var workerName: String { "mirrors/\(mirror.settings.name)" }
    var canCatchUp: Bool { true }
    var limits: DeliveryLimits {
        DeliveryLimits(
            batchSize: 1, concurrency: mirror.settings.concurrency, timeout: .seconds(60), readPause: .milliseconds(20))
    }

    func events(in page: ListChangesPage, after start: CommitPosition) -> [DeliveryQueue<Event>.Item] {
        let settings = mirror.settings
        let changes = page.changes.filter {
            $0.record.bucket == settings.bucket && !$0.record.key.isEmpty && $0.record.key.starts(with: settings.prefix.utf8)
        }
        if let revision = changes.lazy.map(\.record.revision).max() { mirror.state.withLock { $0.read(revision: revision) } }
        let stateID = mirror.engine.stateID
        return changes.compactMap { change in
            guard let cause = KeyCause(change.record, history: page.history, copiesDeletions: settings.copiesDeletions) else {
                return nil
            }
            let event = Event(
                key: ObjectKey(validated: change.record.key), cause: cause, stateID: stateID, index: change.position.index)
            return DeliveryQueue.Item(event, for: change)
        }
    }

    func take(_ events: [Event]) async throws(DeliveryProblem) {
        for event in events {
            // A change to a state that has been replaced proves nothing about the present one.
            let stateID = mirror.engine.stateID
            let cause = event.stateID == stateID ? event.cause : .amended(nil)
            do { try await mirror.update(event.key, for: cause, in: stateID, index: event.index) } catch {
                throw DeliveryProblem(Mirror.text(of: error))
            }
        }
    }

    func note(_ news: DeliveryNews) {
        let (logger, name) = (mirror.logger, mirror.settings.name)
        mirror.state.withLock { $0.note(news, now: mirror.now) }
        switch news {
        case .failed(_, _, isFirst: true): logger.warning("A mirror is failing; it will retry", metadata: ["mirror": "\(name)"])
        case .recovered: logger.notice("A mirror is copying again", metadata: ["mirror": "\(name)"])
        case .began, .ended, .delivered, .failed, .gap, .waiting, .idle: break
        }
    }
}

extension Mirror {
    static func text(of error: any Error) -> String {
        switch error as? KeyError {
        case .unknownKey(let reason)?, .notConfigured(let reason)?, .unavailable(let reason)?: reason
        case nil: "\(error)"
        }
    }
}
