import KeyValueStore
import Logging
import MetadataState
import NIOCore
import NIOPosix
import Synchronization

/// A write that waits, and what to tell its caller.
struct PendingWrite: Sendable {
    var operation: MetadataOperation
    var arrival: NIODeadline
    var completion: @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
}

/// The one thread that writes: it applies what waits as one transaction, makes that durable with one sync, publishes the new
/// view and answers the callers (group commit).
///
///     callers ─► queue ─► apply each ─► commit, synced ─► publish view ─► release bodies ─► resume callers
///                  ▲                        │
///                  └── what arrives meanwhile makes the next group
///
/// A group that meets damage in the store is committed without the write that met it, whose caller gets the error.
/// When a commit fails, it is not known what reached the disk: its callers get `.unknownOutcome`, later ones `.unavailable`
/// with the reason, until the engine is opened anew; reads go on. (The store refuses writes from then on for the same reason.)
final class GroupWriter: Sendable {
    private struct Proposals {
        var queue = WriteQueue<PendingWrite>()
        var stamp: ProposalStamp
        var isPaused = false
        /// The drainer has stopped for the pause, although the queue counts on it.
        var owesDrainer = false

        mutating func takeBatch() -> [PendingWrite] {
            guard isPaused else { return queue.takeBatch() }
            owesDrainer = true
            return []
        }
    }

    private let store: RocksDBStore
    private let proposals: Mutex<Proposals>
    /// Used by the drainer alone; locked for as long as a group takes, without contention.
    private let machine: Mutex<MetadataStateMachine>
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let publication: EnginePublication
    private let lifetimes: BodyLifetimes
    private let space: SpaceReserve
    private let metrics = LocalEngineMetrics()
    private let makeDurable: LocalEngineConfiguration.Commit
    private let logger: Logger

    init(
        _ store: RocksDBStore, _ machine: MetadataStateMachine, publication: EnginePublication, lifetimes: BodyLifetimes,
        space: SpaceReserve, _ configuration: LocalEngineConfiguration
    ) {
        self.store = store
        // Each start's first id is greater than all of an earlier one: an operation has at least one index.
        let stamp = ProposalStamp(clock: configuration.clock, lastOperationID: machine.appliedIndex)
        proposals = Mutex(Proposals(stamp: stamp))
        self.machine = Mutex(machine)
        self.publication = publication
        self.lifetimes = lifetimes
        self.space = space
        makeDurable = configuration.commit
        logger = configuration.logger
        thread.start()
    }

    // MARK: Callers

    /// Completes when the write is durable and visible, or known not to be made; on the writing thread, which must not be kept.
    func write(
        _ payload: MetadataOperation.Payload, completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        let byteCount = payload.approximateByteCount
        let admission = proposals.withLock { proposals in
            var stamp = proposals.stamp
            let admission = proposals.queue.add(byteCount) {
                PendingWrite(operation: stamp.operation(payload), arrival: .now(), completion: completion)
            }
            proposals.stamp = stamp
            // Within the lock, so that `close` cannot come between the queueing and the drainer's start.
            if case .queuedAsFirst = admission { thread.submit { [self] _ in drain() } }
            return admission
        }
        if case .refused(let error) = admission { completion(.failure(error)) }
    }

    /// Refuses further writes, waits for those under way, and stops the thread.
    func close() async {
        proposals.withLock { $0.queue.close() }
        // The thread takes its work in order: behind the drainer, if one is at work.
        _ = await thread.runBlocking {}
        try? await thread.shutdownGracefully()
    }

    var waitingCount: Int { proposals.withLock { $0.queue.count } }

    /// Why no more writes are taken, if a commit failed.
    var failure: EngineError? { proposals.withLock { $0.queue.failure } }

    // MARK: Restores

    /// Returns when the group under way is published. Further writes wait until `resume`.
    func pause() async {
        proposals.withLock { $0.isPaused = true }
        _ = await thread.runBlocking {}
    }

    func resume() {
        proposals.withLock { proposals in
            proposals.isPaused = false
            if exchange(&proposals.owesDrainer, with: false) { thread.submit { [self] _ in drain() } }
        }
    }

    /// Publishes the state that `replace` has put into the store, and goes on with it. Call it during a pause.
    ///
    /// - Throws: what `replace` throws. After `.unknownOutcome`, no more writes are taken.
    func replaceState(
        _ replace: @escaping @Sendable () throws(EngineError) -> (machine: MetadataStateMachine, view: EngineView)
    ) async throws(EngineError) {
        let result = await thread.runBlocking { [self] () -> EngineError? in
            if let failure { return failure }
            do throws(EngineError) {
                let new = try replace()
                machine.withLock { $0 = new.machine }
                publication.publish(new.view)
                return nil
            } catch {
                if error.code == .unknownOutcome { stop(error.detail) }
                return error
            }
        }
        if let error = result ?? EngineError(.unavailable, "the engine is stopping") { throw error }
    }

    // MARK: The drainer

    private func drain() {
        while true {
            let (batch, left) = proposals.withLock { ($0.takeBatch(), $0.queue.count) }
            metrics.queued(left)
            if batch.isEmpty { return }
            machine.withLock { write(batch, &$0) }
        }
    }

    /// Commits the writes in as few groups as possible: one, unless one of them meets damage or they do much work.
    private func write(_ batch: [PendingWrite], _ machine: inout MetadataStateMachine) {
        var groups = [space.admit(batch) { answer([$0], .failure($1)) }[...]]
        while let group = groups.popLast() {
            if group.isEmpty { continue }
            switch commit(group, &machine) {
            case .committed(let count): if count < group.count { groups.append(group.dropFirst(count)) }
            case .damaged(let position, let failure):
                let write = group[position]
                logger.error(
                    "a write found damage in the store",
                    metadata: ["operation": "\(write.operation.opType)", "error": "\(failure)"])
                answer([write], .failure(failure.metadataError))
                groups.append(group[(position + 1)...])
                groups.append(group[..<position])
                guard reload(&machine, failing: groups) else { return }
            case .failed(let error):
                stop(error.detail)
                answer(group, .failure(EngineError(.unknownOutcome, error.detail)))
                for group in groups { answer(group, .failure(EngineError(.unavailable, error.detail))) }
                return
            }
        }
    }

    private enum GroupResult {
        /// The first so many.
        case committed(count: Int)
        /// Nothing was committed, and the state machine must be loaded anew.
        case damaged(at: Int, MetadataStoreFailure)
        case failed(KeyValueStoreError)
    }

    private func commit(_ group: ArraySlice<PendingWrite>, _ machine: inout MetadataStateMachine) -> GroupResult {
        let transaction = store.makeTransaction()
        // A single node always follows the newest rules.
        machine.rules = ApplyRules(at: .newest)
        machine.stopwatch = { EntryStopwatch.start() }
        var effects = ApplyEffects()
        var outcomes: [MetadataOutcome] = []
        outcomes.reserveCapacity(group.count)
        for (position, write) in zip(group.indices, group) {
            do throws(MetadataStoreFailure) {
                outcomes.append(
                    try machine.apply(write.operation, at: machine.appliedIndex + 1, in: transaction, effects: &effects))
            } catch { return .damaged(at: position, error) }
            if transaction.workByteCount >= TransactionWork.batchByteCountMax { break }
        }
        machine.finishBatch(in: transaction)
        let start = NIODeadline.now()
        do throws(KeyValueStoreError) {
            try makeDurable(store, transaction)
        } catch { return .failed(error) }
        metrics.committed(
            batchCount: outcomes.count, nanoseconds: (NIODeadline.now() - start).nanoseconds, appliedIndex: machine.appliedIndex
        )
        publication.publish(store.makeSnapshot(), applied: machine.applied, after: effects)
        // After the publication: see `BodyLifetimes`.
        lifetimes.release(effects.releasedBodies)
        for (write, outcome) in zip(group, outcomes) { answer([write], .success(outcome)) }
        return .committed(count: outcomes.count)
    }

    // MARK: Failures

    /// False: the store cannot even be read, and all writes that wait have been answered.
    private func reload(_ machine: inout MetadataStateMachine, failing groups: [ArraySlice<PendingWrite>]) -> Bool {
        do throws(MetadataStoreFailure) {
            machine = try MetadataStateMachine(loading: store.makeSnapshot())
            return true
        } catch {
            stop(error.description)
            for group in groups { answer(group, .failure(error.metadataError)) }
            return false
        }
    }

    /// Refuses all further writes, with the reason.
    private func stop(_ reason: String) {
        logger.critical("the store failed: writes are rejected until it is reopened", metadata: ["error": "\(reason)"])
        let refusal = EngineError(.unavailable, "writes have stopped: \(reason)")
        let waiting = proposals.withLock { $0.queue.fail(refusal) }
        answer(waiting, .failure(refusal))
    }

    private func answer(_ writes: some Collection<PendingWrite>, _ result: Result<MetadataOutcome?, EngineError>) {
        let now = NIODeadline.now()
        for write in writes {
            metrics.wrote(LocalEngineMetrics.Outcome(result), nanoseconds: (now - write.arrival).nanoseconds)
            write.completion(result)
        }
    }
}

extension LocalEngine {
    /// Why no more writes are taken, if so. Cheaper than the whole status.
    package var writeFailure: String? { writer.failure?.detail }
}
