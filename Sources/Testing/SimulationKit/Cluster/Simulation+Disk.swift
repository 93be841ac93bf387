import BodyCore
import FileAccessTestKit
import InMemoryStorage
import KeyValueStore
import Raft
import RaftStorage
import ReplicaCore

/// What a node's log, identity and whole state are told, in the order of its `LogPipeline`. The log writes one time at once; what has come
/// meanwhile goes into the next write.
extension Simulation {
    func diskDelay(_ node: SimulatedNode, _ range: ClosedRange<Int>) -> UInt64 {
        UInt64(diskRandom.next(in: range)) * node.diskSlowness
    }

    func pumpLog(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        while node.process === process, let action = process.pipeline.nextAction() { try perform(action, node, process) }
    }

    private func perform(
        _ action: LogPipeline.Action, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        switch action {
        case .write(let batch, let number):
            process.batches.append((number, batch))
            try appendBatches(node, process)
        case .keep(let index): process.log.retentionFloor = index
        case .join: schedule(.replace(action), on: node, after: diskDelay(node, 20...2_000))
        case .found, .install: schedule(.replace(action), on: node, after: diskDelay(node, 500...5_000))
        case .publish:
            process.formerStore = nil
            process.bodies?.ledger.stateReplaced()
            try checker?.applied(process.machine.appliedIndex, digest: process.machine.digest, on: node.id)
            try checkFeed(node, process)
        case .tell(let event):
            if case .founded(let genesis) = event, let checker {
                checker.founded(node.id, process.log.contents.hardState, try checker.image(restartedAt: genesis.mark))
            }
            try feed(event, to: node)
        }
    }

    // MARK: The log

    /// Gives the log what it has room for, and begins a write if none is under way.
    private func appendBatches(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        while !process.isLogFull, let (number, batch) = process.batches.first {
            do throws(LogError) {
                try process.log.append(batch)
                process.batches.removeFirst()
                process.appendedNumber = number
            } catch {
                guard case .noSpace = error else { return try logFailed(error, node) }
                process.isLogFull = true
                schedule(.retryLog, on: node, after: 20_000)
            }
        }
        if process.appendedNumber > process.durableNumber, !process.isDiskBusy {
            process.isDiskBusy = true
            schedule(.writeLog, on: node, after: diskDelay(node, 20...200))
        }
    }

    func writeLog(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        process.writingNumber = process.appendedNumber
        checker?.writing(node.id, count: Int(process.writingNumber - process.durableNumber))
        do throws(LogError) {
            try process.log.write()
            let delay = diskDelay(node, 60...800) + node.syncDelay
            process.syncs = (process.syncs.count + 1, process.syncs.microseconds + delay)
            schedule(.synchronizeLog, on: node, after: delay)
        } catch { try logFailed(error, node) }
    }

    func synchronizeLog(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        // Sometimes a synchronization comes late, and is of two writes.
        if process.appendedNumber > process.writingNumber, node.syncDelay == 0, diskRandom.chance(1, in: 4) {
            return try writeLog(node, process)
        }
        do throws(LogError) {
            try process.log.synchronize()
        } catch { return try logFailed(error, node) }
        process.isDiskBusy = false
        process.durableNumber = process.writingNumber
        try checker?.synchronized(node.id)
        process.pipeline.durable(upTo: process.durableNumber)
        try pumpLog(node, process)
        guard node.process === process else { return }
        try maintain(node, process)
        guard node.process === process else { return }
        try appendBatches(node, process)
    }

    private func maintain(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        do throws(LogError) { try process.log.maintain() } catch { try logFailed(error, node) }
    }

    func retryLog(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        process.isLogFull = false
        try maintain(node, process)
        guard node.process === process else { return }
        try appendBatches(node, process)
    }

    /// The machine has stopped inside the operation, or its disk has failed for good.
    private func logFailed(_ error: LogError, _ node: SimulatedNode) throws(InvariantViolation) {
        if node.fileSystem.isHalted {
            return try crash(node, losing: .power, reason: "the machine stops inside an operation of its disk")
        }
        try feed(.logFailed(detail: "\(error)"), to: node)
    }

    func fetch(_ fetch: LogFetch, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        let entries: [Entry]
        do throws(LogError) {
            entries = try process.log.entries(from: fetch.first, through: fetch.last, byteCountMax: fetch.byteCountMax)
        } catch {
            switch error {
            case .compacted, .beyondEnd: entries = []
            case .file, .failed, .refused, .noSpace, .entryTooLarge, .closed: return try logFailed(error, node)
            }
        }
        try feed(.logFetched(fetch, entries), to: node)
    }

    // MARK: The identity and the whole state

    /// What takes a while is done now; a crash before left everything as it was.
    func replace(
        _ action: LogPipeline.Action, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        switch action {
        case .join(let cluster):
            (node.joined, node.cluster) = (cluster, cluster)
            process.pipeline.finished()
        case .found(let genesis):
            try write(genesis, node, &process.machine)
            node.installedIndex = genesis.index
            try founding(genesis, node)
            process.pipeline.finished()
        case .install(let id):
            guard node.reception?.offer.id == id, let checkpoint = snapshots.checkpoints[id] else {
                return try feed(.installFailed(detail: "its snapshot is not there"), to: node)
            }
            process.formerStore = node.store
            node.store = InMemoryStore(checkpoint: checkpoint)
            process.machine = try loadMachine(node, process.settings)
            node.installedIndex = id.index
            node.reception = nil
            node.hasDamagedStore = false
            statistics.installCount += 1
            process.pipeline.installed(
                InstalledState(state: process.machine.state, results: try results(node, process)))
        case .write, .keep, .publish, .tell: preconditionFailure("it is done at once")
        }
        try pumpLog(node, process)
    }

    private func results(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) -> [SessionResult] {
        do {
            return try process.machine.results(of: node.id, in: node.store.makeSnapshot())
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot read its session: \(error)") }
    }

    func write(
        _ genesis: Genesis, _ node: SimulatedNode, _ machine: inout ReplicatedStateMachine
    ) throws(InvariantViolation) {
        do {
            let transaction = node.store.makeTransaction()
            machine.found(genesis, in: transaction)
            try node.store.commit(transaction, durability: .synced)
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot write the genesis: \(error)") }
    }

    func loadMachine(
        _ node: SimulatedNode, _ settings: ReplicaSettings
    ) throws(InvariantViolation) -> ReplicatedStateMachine {
        do {
            return try ReplicatedStateMachine(
                loading: node.store.makeSnapshot(), supporting: settings.version)
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot load its state: \(error)") }
    }
}
