import BodyIdentity
import BodyReplication
import Engines
import KeyValueStore
import MetadataState
import ObjectDataStore
import Raft
import RaftStorage
import ReplicaCore
import Synchronization

/// What changes the state: applies committed entries, in batches within `ApplyLimits`, and publishes what readers see.
///
/// ```
///   entries ─► apply each ─► commit (one batch, applied index inside) ─► publish the view ─► report
///      ▲                          │
///      └── what comes meanwhile makes the next batch
/// ```
///
/// A thread of its own does that. While the thread is idle, the Raft loop applies a lone write itself (`applyAtOnce`).
///
/// The store writes no log of its own: after a crash the Raft log is applied again from where the store was flushed.
/// An error is final for the node: what the store holds is for the next start to find out.
final class Applier: Sendable {
    enum Work: Sendable {
        case apply([Entry])
        case found(Genesis)
        case install(SnapshotID)
    }

    enum Event: Sendable {
        case applied(ApplyReport)
        case applyFailed(ApplyFailure)
        /// The genesis is the state, durably.
        case founded
        /// The snapshot is the state, durably; readers see the old one until `publishReplaced`.
        case installed(InstalledState)
        case failed(detail: String)
    }

    private struct State {
        var store: RocksDBStore
        var machine: ReplicatedStateMachine
    }

    private struct Queue {
        var work: [Work] = []
        /// The file of a replacement of the state is there, or cannot be had.
        var file: FileOutcome?
        var isClosed = false
    }

    /// Writes the file of a replacement of the state to a path. Returns when it is there, however long that takes; false when the
    /// task is cancelled.
    typealias FileSource = @Sendable (StoredBody, String) async -> Bool

    private enum FileOutcome {
        case isThere, isGone
    }

    private let storage: StateStorage
    private let proposer: Proposer
    private let supportedVersion: ClusterVersion
    private let limits: ApplyLimits
    private let publication: EnginePublication
    private let bodies: NodeBodies
    private let files = Mutex<FileSource?>(nil)
    private let metrics: ReplicationMetrics
    private let onEvent: @Sendable (Event) -> Void
    private let queue = Monitor(Queue())
    /// Held while a batch is applied, which never ends on a disk that hangs.
    private let state: Mutex<State>
    /// `state.store`, for the Raft loop and the metrics, which must not wait for a batch.
    private let currentStore: Mutex<RocksDBStore>
    /// That of the published view. Held while a view with another one is published.
    private let publishedShift: Mutex<IndexShift>
    private let attempts = Mutex(InlineAttempts())
    private let thread = Mutex<PlainThread?>(nil)

    init(
        store: RocksDBStore, machine: ReplicatedStateMachine, storage: StateStorage, configuration: RaftNodeConfiguration,
        start: UInt64, publication: EnginePublication, bodies: NodeBodies, metrics: ReplicationMetrics,
        onEvent: @escaping @Sendable (Event) -> Void
    ) {
        state = Mutex(State(store: store, machine: machine))
        currentStore = Mutex(store)
        publishedShift = Mutex(machine.restore.shift)
        self.storage = storage
        proposer = Proposer(node: configuration.nodeID, start: start)
        supportedVersion = configuration.replica.version
        limits = configuration.applyLimits
        self.publication = publication
        self.bodies = bodies
        self.metrics = metrics
        self.onEvent = onEvent
    }

    func start() throws(ThreadError) {
        let started = try PlainThread(name: "applier") { [self] in run() }
        thread.withLock { $0 = started }
    }

    /// Where files of replacements come from. Before the first entry is applied.
    func takeFiles(from source: @escaping FileSource) { files.withLock { $0 = source } }

    func submit(_ work: Work) { queue.change { $0.work.append(work) } }

    /// What takes the caller less time than to wake the thread and be woken by it.
    private static let atOnceLimits = ApplyLimits(countMax: 4, byteCountMax: 4 << 10)

    /// Applies a few small entries on the caller's thread, without blocking.
    ///
    /// - Precondition: the thread has reported all entries before them.
    /// - Returns: nil: nothing has changed, and they are to be submitted. The thread also finds and reports every failure.
    func applyAtOnce(_ entries: [Entry]) -> ApplyReport? {
        let (limits, begin) = (Self.atOnceLimits, ContinuousClock.now)
        guard entries.count <= limits.countMax, entries.reduce(0, { $0 + $1.payload.count }) <= limits.byteCountMax else {
            return nil
        }
        guard attempts.withLock({ $0.begin() }) else { return nil }
        let report = state.withLockIfAvailable { state -> ApplyReport? in
            // A state machine that has thrown is of no use, so that a copy makes the attempt.
            var next = state
            let transaction = next.store.makeNonblockingTransaction()
            // Effects are left to the thread: to publish a changed bucket, or to release a body, may need the disk.
            guard case .batch(let batch)? = try? next.machine.nextStep(of: entries[...], within: self.limits),
                batch.count == entries.count, let report = try? next.machine.apply(batch, in: transaction, for: proposer),
                report.effects.isEmpty, (try? commit(transaction, of: report, next)) != nil
            else { return nil }
            swap(&state, &next)
            return report
        }
        guard case let report?? = report else { return nil }
        attempts.withLock { $0.succeeded() }
        finish(entries.count, report, since: begin)
        metrics.appliedAtOnce()
        return report
    }

    /// Finishes what waits, ends the thread and closes the store. Blocks.
    func close() {
        queue.change { $0.isClosed = true }
        let ending = thread.withLock { thread in
            defer { thread = nil }
            return thread
        }
        ending?.join()
        publication.close()
        store.close()
    }

    /// The last entry that readers see, and the digest there; nil once it is closed.
    var published: AppliedRecord? {
        publishedShift.withLock { shift in
            publication.applied.map { AppliedRecord(index: shift.entry(reaching: $0.index).rawValue, digest: $0.digest) }
        }
    }

    var shift: IndexShift { publishedShift.withLock { $0 } }

    /// Keeps readers from the store, or lets them back. The bodies could not be compared with it meanwhile.
    func withhold(_ isWithheld: Bool) {
        if publication.withhold(isWithheld), !isWithheld { bodies.ledger.stateReplaced() }
    }

    /// The store of now.
    var store: RocksDBStore { currentStore.withLock { $0 } }

    // MARK: The thread

    private func run() {
        while true {
            let work = queue.wait(
                until: { !$0.work.isEmpty || $0.isClosed },
                then: { queue in
                    defer { queue.work = [] }
                    return queue.work
                })
            if work.isEmpty { return }
            guard perform(work) else { return }
        }
    }

    /// - Returns: false after an error.
    private func perform(_ work: [Work]) -> Bool {
        var entries: [Entry] = []
        for item in work {
            switch item {
            case .apply(let more): entries += more
            case .found(let genesis):
                guard apply(&entries), found(genesis) else { return false }
            case .install(let id):
                guard apply(&entries), install(id) else { return false }
            }
        }
        return apply(&entries)
    }

    private func apply(_ entries: inout [Entry]) -> Bool {
        var rest = entries[...]
        entries = []
        while true {
            switch Result(catching: { () throws(ApplyFailure) in try nextStep(of: rest) }) {
            case .success(nil): return true
            case .success(.batch(let batch)?):
                guard let count = apply(batch) else { return false }
                rest = rest.dropFirst(count)
            case .success(.replacement(let replacement, let entry)?):
                rest = rest.dropFirst()
                guard apply(replacement, entry) else { return false }
            case .failure(let failure):
                onEvent(.applyFailed(failure))
                return false
            }
        }
        return true
    }

    private func nextStep(of entries: ArraySlice<Entry>) throws(ApplyFailure) -> ApplyStep? {
        try state.withLock { state throws(ApplyFailure) in try state.machine.nextStep(of: entries, within: limits) }
    }

    /// - Returns: how many of the entries fitted into one transaction; nil after an error.
    private func apply(_ batch: [Entry]) -> Int? {
        let begin = ContinuousClock.now
        do throws(ApplyFailure) {
            let report = try state.withLock { state throws(ApplyFailure) -> ApplyReport in
                state.machine.timeEntries { EntryStopwatch.start() }
                guard state.machine.rules.boundsWork else {
                    let done = try storage.applySpilling(
                        batch, to: &state.machine, in: state.store, within: limits, for: proposer)
                    // A replaced store closes with its last reader, so that no read fails.
                    state.store = done.store
                    currentStore.withLock { $0 = done.store }
                    publish(state, done.report.effects)
                    return done.report
                }
                let transaction = state.store.makeTransaction()
                let report = try state.machine.apply(
                    batch, in: transaction, workByteCountMax: limits.workByteCountMax, for: proposer)
                try commit(transaction, of: report, state)
                return report
            }
            let count = report.index.next - batch[0].index
            finish(count, report, since: begin)
            onEvent(.applied(report))
            return count
        } catch {
            onEvent(.applyFailed(error))
            return nil
        }
    }

    private func commit(_ transaction: RocksDBTransaction, of report: ApplyReport, _ state: State) throws(ApplyFailure) {
        do throws(KeyValueStoreError) {
            try state.store.commit(transaction, durability: report.durability)
        } catch { throw .store(.store(error)) }
        publish(state, report.effects)
    }

    /// After the publication: see `BodyLifetimes`.
    private func finish(_ entryCount: Int, _ report: ApplyReport, since begin: ContinuousClock.Instant) {
        if let restore = report.restore { bodies.hold.apply(restore) }
        bodies.ledger.applied(
            referenced: report.effects.referencedBodies, released: report.effects.releasedBodies, upTo: report.index)
        bodies.hold.lifetimes.release(report.effects.releasedBodies)
        metrics.applied(entryCount, index: report.index, in: ContinuousClock.now - begin)
    }

    private func publish(_ state: State, _ effects: ApplyEffects) {
        publication.publish(state.store.makeSnapshot(), applied: state.machine.applied, after: effects)
    }

    // MARK: The state of a snapshot file

    private func apply(_ replacement: StateReplacement, _ entry: Entry) -> Bool {
        guard waitForFile(replacement.file) else { return false }
        bodies.store.noteReplacement(at: entry.index.rawValue)
        do throws(ApplyFailure) {
            let report = try replaceState(replacement, entry)
            do throws(MetadataReadError) { try publishReplaced() } catch {
                throw .replacement(entry.index, reason: "it cannot be read: \(error)")
            }
            onEvent(.applied(report))
            return true
        } catch {
            onEvent(.applyFailed(error))
            return false
        }
    }

    /// What comes meanwhile waits, as it would for the disk. - Returns: false: the node is closing.
    private func waitForFile(_ file: StoredBody) -> Bool {
        guard let source = files.withLock({ $0 }) else { preconditionFailure("there is no source of files") }
        let path = storage.restoringPath
        let task = Task {
            let isThere = await source(file, path)
            queue.change { $0.file = isThere ? .isThere : .isGone }
        }
        let outcome = queue.wait(
            until: { $0.file != nil || $0.isClosed },
            then: { queue in
                defer { queue.file = nil }
                return queue.isClosed ? .isGone : queue.file
            })
        if outcome != .isThere { task.cancel() }
        return outcome == .isThere
    }

    /// Nobody else changes the state before the entry is reported, so the lock need not be held meanwhile.
    private func replaceState(_ replacement: StateReplacement, _ entry: Entry) throws(ApplyFailure) -> ApplyReport {
        let old = state.withLock { $0.store }
        var machine = state.withLock { $0.machine }
        var report: ApplyReport?
        let store: RocksDBStore
        do {
            store = try storage.restore(replacement.snapshot, at: entry.index, entry.term) { store in
                report = try machine.replaceMetadata(with: store, keeping: old.makeSnapshot(), at: entry)
            }
        } catch { throw .replacement(entry.index, reason: "\(error)") }
        guard let report else { preconditionFailure("a state was made of nothing") }
        state.withLock { $0 = State(store: store, machine: machine) }
        currentStore.withLock { $0 = store }
        old.close()
        return report
    }

    // MARK: Another state

    private func found(_ genesis: Genesis) -> Bool {
        let failure: String? = state.withLock { state in
            let transaction = state.store.makeTransaction()
            state.machine.found(genesis, in: transaction)
            do throws(KeyValueStoreError) {
                try state.store.commit(transaction, durability: .synced)
                publish(state, ApplyEffects())
                return nil
            } catch { return "the genesis cannot be written: \(error)" }
        }
        if let failure {
            onEvent(.failed(detail: failure))
            return false
        }
        onEvent(.founded)
        return true
    }

    private func install(_ id: SnapshotID) -> Bool {
        bodies.store.noteReplacement(at: id.index.rawValue)
        let result: Result<InstalledState, InstallFailure> = state.withLock { state in
            do {
                let store = try storage.install(id)
                let snapshot = store.makeSnapshot()
                let machine = try ReplicatedStateMachine(loading: snapshot, supporting: supportedVersion)
                let old = state.store
                state = State(store: store, machine: machine)
                currentStore.withLock { $0 = store }
                old.close()
                let isAwaited = machine.state.sessions.contains(where: proposer.owns)
                let results = isAwaited ? try machine.results(of: proposer.node, in: snapshot) : []
                return .success(InstalledState(state: machine.state, results: results))
            } catch { return .failure(InstallFailure(detail: "\(error)")) }
        }
        switch result {
        case .success(let installed):
            onEvent(.installed(installed))
            return true
        case .failure(let failure):
            onEvent(.failed(detail: failure.detail))
            return false
        }
    }

    private struct InstallFailure: Error {
        var detail: String
    }

    /// Readers see the installed or restored state from now on: its log is durable, too.
    ///
    /// - Throws: where the new state cannot be read.
    func publishReplaced() throws(MetadataReadError) {
        let (snapshot, applied, restore) = state.withLock { state in
            (state.store.makeSnapshot(), state.machine.applied, state.machine.restore)
        }
        let view = try EngineView(reading: snapshot, applied: applied)
        publishedShift.withLock { shift in
            shift = restore.shift
            publication.publish(view)
        }
        bodies.ledger.stateReplaced()
        bodies.hold.apply(restore)
    }
}
