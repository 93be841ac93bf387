import BodyIdentity
import FileAccess
import KeyValueStore
import Logging
package import MetadataState
import NIOPosix
import Synchronization

/// Checks the store and the bodies of a single node. It only reports: the node keeps serving whatever it can still read.
package final class LocalIntegrity: Sendable {
    package struct Status: Sendable {
        /// It stays until the engine is opened again.
        package var storeDamage: String?
        package var isCheckingStore: Bool
        /// Nil until a check of the store has reached a verdict.
        package var millisecondsSinceStoreCheck: UInt64?
        /// Of the bodies that are missing or damaged.
        package var damagedBodyCount: Int
        package var damagedByteCount: UInt64
        package var scrub: BodyScrub.Figures
    }

    package enum Verdict: Sendable {
        case sound, damaged
        /// The time ran out.
        case unfinished
        /// The check has failed for a reason that says nothing about the data. The log has it.
        case unknown
    }

    private struct State {
        var damage: String?
        var checkedAt: ContinuousClock.Instant?
        /// When a check on a full disk last found nothing.
        var inconclusiveAt: ContinuousClock.Instant?
        var isChecking = false
        var isVerifyingBodies = false
        /// Checks that an operator waits for. A paced one gives way to them.
        var urgentCount = 0
        var isClosed = false
        /// Rises when a restore begins to rewrite the store, and when it has finished.
        var changeCount = 0
    }

    private final class Cancellation: Sendable { let isRequested = Atomic(false) }

    /// The default `scrub_period` of a cluster.
    package static let period = Duration.seconds(7 * 86_400)
    /// How often a waiting check looks for its turn.
    private static let turnInterval = Duration.milliseconds(20)
    private static let inconclusive = StoreCheck.Outcome.failed(
        "the disk is too full for a checkpoint, and the store's cache may hide damage: free some space")

    private let store: RocksDBStore
    private let bodies: DamagedBodies
    private let configuration: LocalEngineConfiguration
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let state = Mutex(State())

    init(_ store: RocksDBStore, _ bodies: DamagedBodies, _ configuration: LocalEngineConfiguration) {
        (self.store, self.bodies, self.configuration) = (store, bodies, configuration)
        thread.start()
    }

    package var workers: [Worker] {
        let schedule = WorkerSchedule(every: Self.period, retry: Duration.seconds(10)...Duration.seconds(600))
        let storeCheck = Worker("store-check", schedule) { [self] context in
            switch await checkStore(for: context) {
            case .sound?, .damaged?: return .idle
            case .failed(let reason)?: throw EngineError(.ioError, reason)
            case nil: return .wait(.seconds(60))
            }
        }
        let scrub = bodies.scrubber.worker(for: bodies, period: Self.period) { [bodies] in _ = try await bodies.recheck() }
        return [storeCheck, scrub]
    }

    package var directoryWorkers: [Worker] { bodies.directoryWorkers }

    package func status() async -> Status {
        let (damaged, state) = (await bodies.current(), state.withLock { $0 })
        let age = state.checkedAt?.duration(to: configuration.workerClock.now)
        return Status(
            storeDamage: state.damage, isCheckingStore: state.isChecking,
            millisecondsSinceStoreCheck: age.map { UInt64($0 / .milliseconds(1)) }, damagedBodyCount: damaged.count,
            damagedByteCount: damaged.reduce(0) { $0 + $1.length }, scrub: bodies.scrubber.figures)
    }

    /// Reads all records and all bodies at full speed. Damage that is known when the time runs out is still reported.
    package func verify(within limit: Duration) async -> (records: Verdict, bodies: Verdict) {
        let work = Task {
            async let records = verifyStore()
            return await (bodies: verifyBodies(), records: records)
        }
        let timer = Task {
            try await configuration.workerClock.sleep(for: limit)
            work.cancel()
        }
        defer { timer.cancel() }
        let found = await withTaskCancellationHandler {
            await work.value
        } onCancel: {
            work.cancel()
        }
        let known = await status()
        return (known.storeDamage == nil ? found.records : .damaged, known.damagedBodyCount == 0 ? found.bodies : .damaged)
    }

    /// The versions and parts that need the damaged bodies.
    package func damagedObjects(countMax: Int) async throws -> [LostObject] {
        let ids = Set(await bodies.current().map(\.id).sorted().prefix(countMax))
        return try await bodies.scrubber.references.read { view in
            Array(try MetadataReader(view.snapshot, tier: .all).objects(needing: ids).prefix(countMax))
        }
    }

    /// A check that overlaps a restore may have read a mixture of two states, and reaches no verdict.
    func beginChangeOfStore() { state.withLock { $0.changeCount += 1 } }

    func endChangeOfStore() { state.withLock { $0.changeCount += 1 } }

    var isStoreChanging: Bool { state.withLock { !$0.changeCount.isMultiple(of: 2) } }

    /// Returns when no check uses the store any more.
    func close() async {
        state.withLock { $0.isClosed = true }
        try? await thread.shutdownGracefully()
    }

    private func verifyBodies() async -> Verdict {
        let unlimited = ByteRateLimiter(bytesPerSecond: nil)
        do {
            // Several passes at full speed would take all the threads that read clients' bodies.
            while state.withLock({ exchange(&$0.isVerifyingBodies, with: true) }) {
                try await Task.sleep(for: Self.turnInterval)
            }
            defer { state.withLock { $0.isVerifyingBodies = false } }
            // These come first, so that even a short verification notices files that were put back.
            let known = try await bodies.recheck()
            try await bodies.scrubber.references.pass(after: nil) {
                if !known.contains($0) { try await bodies.scrub($0, unlimited) }
            }
            return .sound
        } catch { return error is CancellationError ? .unfinished : failed("\(error)") }
    }

    private func verifyStore() async -> Verdict {
        state.withLock { $0.urgentCount += 1 }
        defer { state.withLock { $0.urgentCount -= 1 } }
        switch await checkStore(for: nil) {
        case .sound?: return .sound
        case .damaged?: return .damaged
        case .failed(let reason)?: return failed(reason)
        case nil: return .unfinished
        }
    }

    private func failed(_ reason: String) -> Verdict {
        configuration.logger.warning("A deep verification could not be completed", metadata: ["error": "\(reason)"])
        return .unknown
    }

    /// - Parameter worker: nil for a check that an operator waits for.
    /// - Returns: nil if the check was ended early.
    private func checkStore(for worker: WorkerContext?) async -> StoreCheck.Outcome? {
        let cancellation = Cancellation()
        let isWanted: @Sendable () -> Bool = { [self] in
            worker?.advance()
            return !cancellation.isRequested.load(ordering: .relaxed)
                && state.withLock { !$0.isClosed && (worker == nil || $0.urgentCount == 0) }
        }
        return await withTaskCancellationHandler {
            // A check in the thread's queue could not be cancelled, so it waits for its turn here.
            while isWanted() {
                if state.withLock({ exchange(&$0.isChecking, with: true) }) {
                    try? await Task.sleep(for: Self.turnInterval)
                    continue
                }
                defer { state.withLock { $0.isChecking = false } }
                return await thread.runBlocking { [self] in readStore(isPaced: worker != nil, isWanted) }.flatMap { $0 }
            }
            return nil
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
    }

    private func readStore(isPaced: Bool, _ isWanted: @escaping () -> Bool) -> StoreCheck.Outcome? {
        let (path, fileSystem) = (configuration.keyValuePath, configuration.fileSystem)
        let check = StoreCheck(number: 0, isPaced: isPaced, isOfFreshStore: isPaced && state.withLock { $0.checkedAt == nil })
        // A checkpoint flushes the store, and a flush that fills the disk would stop all writes.
        let hasRoom = ((try? fileSystem.availableByteCount(at: path)) ?? .max) >= configuration.reservedByteCount
        let (mayMissDamage, now) = (!hasRoom && !check.isOfFreshStore, configuration.workerClock.now)
        // The worker's retries wait for room, and do not each read the whole store.
        if mayMissDamage, isPaced, let last = state.withLock({ $0.inconclusiveAt }), now < last + Self.period {
            return Self.inconclusive
        }
        let changeCount = state.withLock { $0.changeCount }
        guard changeCount.isMultiple(of: 2) else { return nil }
        let outcome = hasRoom ? check.run(on: { store }, in: path, fileSystem, isWanted: isWanted) : check.read(store, isWanted)
        guard state.withLock({ $0.changeCount == changeCount }) else { return nil }
        if case .failed = outcome { return isWanted() ? outcome : nil }
        if outcome == .sound, mayMissDamage {
            state.withLock { $0.inconclusiveAt = now }
            return Self.inconclusive
        }
        if case .damaged(let finding) = outcome {
            let consequence = "there is no other copy, so this node keeps serving: restore a backup"
            configuration.logger.critical(
                "The store is damaged", metadata: ["finding": "\(finding)", "consequence": "\(consequence)"])
            state.withLock { $0.damage = finding }
        }
        state.withLock { $0.checkedAt = configuration.workerClock.now }
        return outcome
    }
}
