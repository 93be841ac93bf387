import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

/// One node of a test's cluster: a replica with a log, a state machine and snapshots in memory, which do at once what they are
/// asked for, or wait for the test.
final class TestNode {
    let identity: NodeIdentity
    let configured: [ConfiguredNode]
    var settings: ReplicaSettings
    /// A real cluster begins at `.first`. Most tests skip the entry that raises it.
    var foundingVersion = ClusterVersion.oldestServed
    private(set) var start: UInt64 = 0

    // The disk.
    private(set) var store: InMemoryStore
    private(set) var log = MemoryLog()
    private var joined: ClusterID?
    private var snapshots: [(description: SnapshotDescription, bytes: [UInt8])] = []
    private var installedIndex: LogIndex?
    private var finding: StoreFinding?

    // The process.
    private(set) var replica: Replica?
    private(set) var machine: ReplicatedStateMachine?
    private var pipeline = LogPipeline(applied: .zero)
    private var reception: (offer: SnapshotOffer, chunks: [[UInt8]])?

    // What waits for the test.
    var holdsLog = false
    var holdsApply = false
    var holdsInstall = false
    var holdsUnpacking = false
    private var heldWrites: [(batch: LogBatch, number: UInt64)] = []
    private var heldInstall: SnapshotID?
    private var heldEntries: [[Entry]] = []
    /// What checks of the store come to, whatever it holds.
    var checkOutcome: StoreCheck.Outcome?
    private(set) var checks: [StoreCheck] = []
    /// The next chunks that are sent have a bit turned.
    var damagesChunks = 0
    private(set) var checkedSnapshots: [SnapshotID] = []
    /// What this node finds of files that take the place of its state; an entry that needs another one waits, as behind
    /// `holdsApply`.
    var files: [BodyID: InMemoryStore.Checkpoint] = [:]

    // What was seen.
    private(set) var outcomes: [RequestToken: ProposalOutcome] = [:]
    private(set) var reads: [RequestToken: ReadOutcome] = [:]
    private(set) var commands: [RequestToken: CommandOutcome] = [:]
    private(set) var notes: [ReplicaNote] = []
    private(set) var contacts: [Contact] = []
    private(set) var stopReason: StopReason?
    private(set) var installCount = 0
    private(set) var compactedTo: LogIndex?
    /// Operations that took effect here since the disk is there, with where: each once, if all is well.
    private(set) var effective: [(session: SessionID, sequenceNumber: SequenceNumber, index: LogIndex)] = []
    private(set) var outbox: [PeerEnvelope] = []

    init(
        _ node: NodeID, incarnation: UInt64, configured: [ConfiguredNode], settings: ReplicaSettings,
        store: InMemoryStore = InMemoryStore(families: KeySchema.families)
    ) {
        identity = NodeIdentity(node, Incarnation(incarnation))
        self.configured = configured
        self.settings = settings
        self.store = store
    }

    var node: NodeID { identity.node }
    var isRunning: Bool { replica != nil }
    var isLeader: Bool { replica?.local.core.role == .leader }

    // MARK: Start and crash

    func begin(at now: ClockReading) throws {
        start += 1
        var machine = try ReplicatedStateMachine(
            loading: store.makeSnapshot(), supporting: settings.version)
        if case .restart(let mark) = try ReplicaStart.repair(
            stored: log.stored, state: machine.state, installed: installedIndex)
        {
            log.begin(behind: mark)
        }
        machine = try ReplicatedStateMachine(
            loading: store.makeSnapshot(), supporting: settings.version)
        self.machine = machine
        pipeline = LogPipeline(applied: machine.appliedIndex)
        // What was applied and lost is applied again.
        effective.removeAll { $0.index > machine.appliedIndex }
        var state = machine.state
        if state.genesis == nil { state.version = foundingVersion }
        replica = try Replica(
            ReplicaStart(
                identity: identity, start: start, stored: log.stored, state: state,
                snapshot: snapshots.last?.description, configured: configured, joined: joined,
                seed: identity.node.rawValue &* 7919 &+ start, hasMetCluster: notes.contains(.bootstrap(.clusterExists))),
            settings: settings)
        if let finding { replica?.handle(.recalled(finding), at: now) }
        perform(at: now)
    }

    /// The process dies; the disk keeps what was synced.
    func crash(losingUnflushed: Bool = false) {
        if losingUnflushed { store.loseUnflushed() }
        replica = nil
        machine = nil
        (heldWrites, heldInstall, heldEntries, outbox) = ([], nil, [], [])
        reception = nil
        stopReason = nil
    }

    // MARK: Events

    func handle(_ event: ReplicaEvent, at now: ClockReading) {
        guard replica != nil else { return }
        replica?.handle(event, at: now)
        perform(at: now)
    }

    /// Several at once, as a driver takes what has come together.
    func handle(_ events: [ReplicaEvent], at now: ClockReading) {
        for event in events { replica?.handle(event, at: now) }
        perform(at: now)
    }

    func takeOutbox() -> [PeerEnvelope] {
        defer { outbox = [] }
        return outbox
    }

    private func perform(at now: ClockReading) {
        while true {
            while let action = pipeline.nextAction() { perform(action, at: now) }
            guard let effects = replica?.takeEffects(), !effects.isEmpty else { return }
            for effect in effects { perform(effect, at: now) }
        }
    }

    private func perform(_ action: LogPipeline.Action, at now: ClockReading) {
        switch action {
        case .write(let batch, let number):
            heldWrites.append((batch, number))
            writeHeld()
        case .keep(let index):
            log.retentionFloor = index
            compactedTo = index
        case .join(let cluster):
            joined = cluster
            pipeline.finished()
        case .found(let genesis): found(genesis)
        case .install(let id):
            heldInstall = id
            installHeld(at: now)
        case .publish: break
        case .tell(let event): answer(event, at: now)
        }
    }

    private func answer(_ event: ReplicaEvent, at now: ClockReading) {
        replica?.handle(event, at: now)
    }

    private func perform(_ effect: ReplicaEffect, at now: ClockReading) {
        switch effect {
        case .send(let envelope): outbox.append(envelope)
        case .log(let work): pipeline.add(work)
        case .fetch(let fetch): answer(.logFetched(fetch, log.fetch(fetch)), at: now)
        case .apply(let entries):
            if let last = entries.last { pipeline.applying(upTo: last.index) }
            if holdsApply || !heldEntries.isEmpty { heldEntries.append(entries) } else { apply(entries, at: now) }
        case .complete(let token, let outcome):
            #expect(outcomes[token] == nil, "one outcome each")
            outcomes[token] = outcome
        case .completeRead(let token, let outcome):
            #expect(reads[token] == nil, "one outcome each")
            reads[token] = outcome
        case .completeCommand(let token, let outcome):
            #expect(commands[token] == nil, "one outcome each")
            commands[token] = outcome
        case .takeSnapshot: takeSnapshot(at: now)
        case .checkSnapshot(let id): checkedSnapshots.append(id)
        case .releaseSnapshot(let id): snapshots.removeAll { $0.description.id == id }
        case .sendChunk(let id, let number, let peer): sendChunk(id, number, to: peer, at: now)
        case .openReception(let offer):
            if reception?.offer.id != offer.id { reception = (offer, []) }
            answer(.receptionOpened(offer.id, chunkCount: UInt64(reception?.chunks.count ?? 0)), at: now)
        case .storeChunk(let id, let number, let bytes):
            reception?.chunks.append(bytes)
            answer(.chunkStored(id, number: number), at: now)
        case .finishReception(let id): finishReception(id, at: now)
        case .abandonReception(let id):
            if reception?.offer.id == id { reception = nil }
        case .checkStore(let check):
            checks.append(check)
            answer(.storeChecked(check.number, checkOutcome ?? StoreCheck.Outcome(checking: store.makeSnapshot())), at: now)
        case .storeHealth(let health): finding = health.damage.map { .damaged($0) }
        case .connect(let contacts): self.contacts = contacts
        case .softState: break
        case .note(let note): notes.append(note)
        case .stopped(let reason): stopReason = reason
        }
    }

    // MARK: The log and the state machine

    private func writeHeld() {
        guard !holdsLog else { return }
        for (batch, number) in heldWrites {
            log.write(batch)
            pipeline.durable(upTo: number)
        }
        heldWrites = []
    }

    func releaseLog(at now: ClockReading) {
        holdsLog = false
        writeHeld()
        perform(at: now)
    }

    func releaseApply(at now: ClockReading) {
        holdsApply = false
        let held = heldEntries
        heldEntries = []
        for entries in held {
            if holdsApply { heldEntries.append(entries) } else { apply(entries, at: now) }
        }
        perform(at: now)
    }

    private func apply(_ entries: [Entry], at now: ClockReading) {
        var rest = entries[...]
        do {
            while let step = try machine?.nextStep(of: rest, within: ApplyLimits()) {
                switch step {
                case .batch(let batch):
                    rest = rest.dropFirst(batch.count)
                    try applyBatch(batch, at: now)
                case .replacement(let replacement, let entry):
                    guard let file = files[replacement.file.id] else {
                        heldEntries.insert(Array(rest), at: 0)
                        holdsApply = true
                        return
                    }
                    rest = rest.dropFirst()
                    try replaceState(file, entry, at: now)
                }
            }
        } catch let failure as ApplyFailure {
            answer(.applyFailed(failure), at: now)
        } catch { Issue.record("the store failed: \(error)") }
    }

    private func replaceState(_ file: InMemoryStore.Checkpoint, _ entry: Entry, at now: ClockReading) throws {
        let next = InMemoryStore(checkpoint: file)
        guard
            let report = try machine?.replaceMetadata(with: next, keeping: store.makeSnapshot(), at: entry)
        else { return }
        store = next
        applied(report, at: now)
    }

    private func applyBatch(_ entries: [Entry], at now: ClockReading) throws {
        let transaction = store.makeTransaction()
        guard let report = try machine?.apply(entries, in: transaction) else { return }
        try store.commit(transaction, durability: report.durability)
        for operation in report.operations {
            if case .applied = operation.result {
                effective.append((operation.session, operation.sequenceNumber, operation.index))
            }
        }
        applied(report, at: now)
    }

    private func applied(_ report: ApplyReport, at now: ClockReading) {
        pipeline.applied(upTo: report.index)
        answer(.applied(report), at: now)
    }

    private func found(_ genesis: Genesis) {
        do {
            let transaction = store.makeTransaction()
            machine?.found(genesis, version: foundingVersion, in: transaction)
            try store.commit(transaction, durability: .synced)
        } catch { Issue.record("founding failed: \(error)") }
        pipeline.finished()
    }

    // MARK: Snapshots

    private func takeSnapshot(at now: ClockReading) {
        guard let machine else { return }
        do {
            try store.flush()
            let bytes = try StoreBytes.dump(store)
            let state = machine.state
            let id = SnapshotID(index: state.applied, term: state.term, fingerprint: StoreBytes.fingerprint(bytes))
            let description = SnapshotDescription(
                id: id, configuration: state.configuration, version: state.version, byteCount: UInt64(bytes.count))
            snapshots.removeAll { $0.description.id == id }
            snapshots.append((description, bytes))
            answer(.snapshotTaken(description), at: now)
        } catch { answer(.snapshotFailed(detail: "\(error)"), at: now) }
    }

    private func sendChunk(_ id: SnapshotID, _ number: UInt64, to peer: NodeID, at now: ClockReading) {
        guard let snapshot = snapshots.first(where: { $0.description.id == id }), let replica else {
            answer(.chunkUnreadable(id, to: peer), at: now)
            return
        }
        let size = Int(settings.snapshots.chunkByteCount)
        let first = Int(number) * size
        let bytes = Array(snapshot.bytes[first..<min(first + size, snapshot.bytes.count)])
        var chunk = SnapshotChunk(id: id, number: number, bytes: bytes)
        if damagesChunks > 0 {
            damagesChunks -= 1
            chunk.bytes[0] ^= 1
        }
        outbox.append(
            PeerEnvelope(
                cluster: replica.local.cluster, from: identity, to: peer, toIncarnation: nil,
                message: .snapshotChunk(chunk)))
    }

    func releaseUnpacking(at now: ClockReading) {
        holdsUnpacking = false
        if let reception { finishReception(reception.offer.id, at: now) }
        perform(at: now)
    }

    private func finishReception(_ id: SnapshotID, at now: ClockReading) {
        guard !holdsUnpacking, let reception, reception.offer.id == id else { return }
        let bytes = reception.chunks.flatMap { $0 }
        if StoreBytes.fingerprint(bytes) == id.fingerprint {
            answer(.receptionFinished(id), at: now)
        } else {
            answer(.receptionFailed(id, .damaged(detail: "not what was offered")), at: now)
        }
    }

    private func installHeld(at now: ClockReading) {
        guard !holdsInstall, let id = heldInstall else { return }
        heldInstall = nil
        guard let reception, reception.offer.id == id else { return }
        do {
            store = try StoreBytes.load(reception.chunks.flatMap { $0 })
            installedIndex = id.index
            let machine = try ReplicatedStateMachine(
                loading: store.makeSnapshot(), supporting: settings.version)
            self.machine = machine
            self.reception = nil
            installCount += 1
            pipeline.installed(
                InstalledState(state: machine.state, results: try machine.results(of: node, in: store.makeSnapshot())))
        } catch { answer(.installFailed(detail: "\(error)"), at: now) }
    }

    func releaseInstall(at now: ClockReading) {
        holdsInstall = false
        installHeld(at: now)
        perform(at: now)
    }

    // MARK: What the state says

    /// The number that an object was put with; nil: it is not there.
    func value(_ key: String) throws -> UInt64? {
        let reader = MetadataReader(store.makeSnapshot(), tier: .all)
        guard let bucket = try reader.bucket(named: TestOperations.bucket) else { return nil }
        return try reader.newest(of: ObjectKey(Array(key.utf8)), in: bucket)?.record.etag.low
    }

    /// Every put that took effect, as the bucket counts them.
    func versionCount() throws -> UInt64 {
        let reader = MetadataReader(store.makeSnapshot(), tier: .all)
        guard let bucket = try reader.bucket(named: TestOperations.bucket) else { return 0 }
        return try reader.usage(of: bucket).versionCount
    }

    func check() throws -> StateChecker<InMemorySnapshot>.Report { try StateChecker.check(store.makeSnapshot()) }
}
