import InMemoryStorage
import KeyValueStore
import Raft
import ReplicaCore

extension Simulation {
    /// Checks what a node's replica has decided in a turn, and does what it asks for.
    func perform(
        _ effects: [ReplicaEffect], of node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        try observe(effects, of: node, process)
        for effect in effects {
            if case .complete = effect { process.callerCount -= 1 }
            if node.knowsSuccessor { try sites.checkFenced(effect, node) }
            try perform(effect, node, process)
            // A stop in the middle takes the rest with it.
            guard node.process === process else { return }
        }
        try pumpLog(node, process)
    }

    /// What the core has decided is checked before anything is done with it.
    private func observe(
        _ effects: [ReplicaEffect], of node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        // What a core did in the turn in which its replica stopped is never handed out.
        if case .stopped = process.replica.local.phase { return }
        let core = process.replica.local.core
        let (configurationCount, version) = (checker?.committed.configurations.count, checker?.reference.version)
        for effect in effects {
            switch effect {
            case .log(.append(let append)), .log(.install(_, let append)):
                try checker?.appending(append, by: core)
                if core.role == .leader { try sites.checkSteps(append.entries, by: node, core) }
            case .log(.compact(let mark, let floor)):
                checker?.compacting(mark, by: node.id)
                try checker?.keeping(after: floor, on: core)
            default: break
            }
        }
        try checker?.inspect(core, incarnation: node.incarnation.rawValue, settings: process.settings.raft)
        try checker?.sendingSnapshots(process.replica.snapshotTransferCount, on: node.id, process.settings.snapshots)
        if checker?.committed.configurations.count != configurationCount {
            for feature in features { try feature.membersChanged() }
        } else if checker?.reference.version != version {
            for feature in features { try feature.versionChanged() }
        }
    }

    private func perform(
        _ effect: ReplicaEffect, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        switch effect {
        case .send(let envelope):
            try checkSending(envelope, node, process)
            sendOrDefer(envelope, node, process)
        case .log(let work):
            if case .install(_, let append) = work, let mark = append.snapshot { checker?.installing(mark, on: node.id) }
            if case .rebuild(let id) = work { snapshots.rebuilding(id, node) }
            process.pipeline.add(work)
        case .fetch(let fetch): schedule(.fetch(fetch), on: node, after: diskDelay(node, 50...400))
        case .apply(let entries):
            try checker?.applying(entries, on: node.id, settings: process.settings.raft)
            process.applyQueue += entries
            process.pipeline.applying(upTo: process.applyQueue[process.applyQueue.count - 1].index)
            scheduleApply(node, process)
        case .complete(let token, let outcome): try clients.completed(token, outcome, node)
        case .completeRead(let token, let outcome): try clients.completedRead(token, outcome, node, process)
        case .completeCommand(let token, let outcome): try operators.completedCommand(token, outcome)
        case .takeSnapshot: schedule(.takeSnapshot, on: node, after: diskDelay(node, 500...5_000))
        // What a node makes anew is whole here.
        case .checkSnapshot: break
        case .releaseSnapshot(let id): node.snapshots.removeAll { $0.description.id == id }
        case .sendChunk(let id, let number, let receiver):
            schedule(.sendChunk(id, number: number, to: receiver), on: node, after: diskDelay(node, 50...500))
        case .openReception(let offer): snapshots.openReception(offer, node)
        case .storeChunk(let id, let number, let bytes): try snapshots.storeChunk(id, number, bytes, node)
        case .finishReception(let id): snapshots.finishReception(id, node)
        case .abandonReception(let id): if node.reception?.offer.id == id { node.reception = nil }
        case .checkStore(let check): try snapshots.checkStore(check, node)
        case .storeHealth(let health): node.finding = health.damage.map { .damaged($0) }
        case .connect(let contacts): connect(contacts.map(\.node), node, process)
        case .softState(let softState):
            trace.note(.softState(softState), node: node.number, at: now)
            process.hearing = nil
            if softState.role == .leader {
                if settings.layout != nil { process.hearing = Hearing(since: node.clockReading(at: now)) }
                statistics.leaderCount += 1
                // Changes that follow on a change of leaders are the ones that went wrong elsewhere.
                if settings.faults.contains(.membership), !isHealing, random.chance(1, in: 3) {
                    var random = self.random.fork()
                    operators.changeMembers(&random)
                }
            }
        case .note(let note): try checkNote(note, node)
        case .stopped(let reason): try stopped(reason, node)
        }
    }

    private func checkSending(
        _ envelope: PeerEnvelope, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        switch envelope.message {
        case .raft(let term, let body):
            try checker?.sending(
                body, term: term, from: node.id, incarnation: node.incarnation.rawValue, to: envelope.to,
                settings: process.settings.raft)
        case .digestAnswer(let answer): try checker?.telling(answer.digest, at: answer.index, by: node.id)
        case .store(let report): if let mark = report.mark { try checker?.telling(mark.digest, at: mark.index, by: node.id) }
        default: break
        }
    }

    /// A correct node never sends what breaks the protocol, so that a complaint of one says that another is not correct.
    private func checkNote(_ note: ReplicaNote, _ node: SimulatedNode) throws(InvariantViolation) {
        switch note {
        case .invalidMessage(let sender, let error):
            throw InvariantViolation(.noInternalError, "node \(node.id) refuses a message of node \(sender): \(error)")
        case .malformedForward(let sender):
            throw InvariantViolation(.noInternalError, "node \(node.id) refuses commands of node \(sender)")
        case .decision(let decision):
            noteFault("node \(node.number) decides to \(decision.action): \(decision.reason)")
            try sites.checkPause(decision, by: node)
        case .refusedPeer, .refusedBy, .outdatedPeer, .diskStalled, .diskRecovered, .snapshotSendFailed,
            .snapshotReceptionFailed, .catchUpAbandoned, .handsOver,
            .snapshotFailed, .storeCheckFailed, .sessionExpired, .bootstrap, .command, .problem:
            break
        }
    }

    // MARK: Applying

    func scheduleApply(_ node: SimulatedNode, _ process: NodeProcess) {
        guard !process.isApplying, !process.applyQueue.isEmpty else { return }
        process.isApplying = true
        schedule(.apply, on: node, after: UInt64(diskRandom.next(in: 20...300)) * node.applierSlowness)
    }

    func apply(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        process.isApplying = false
        switch try nextStep(node, process) {
        case .batch(let entries): try apply(entries, node, process)
        case .replacement(let replacement, let entry): try restores.reach(replacement, entry, node, process)
        case nil: break
        }
    }

    func nextStep(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) -> ApplyStep? {
        do throws(ApplyFailure) {
            return try process.machine.nextStep(of: process.applyQueue[...], within: process.applyLimits)
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot apply its log: \(error)") }
    }

    private func apply(
        _ entries: [Entry], _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        tally.count(.noInternalError)
        let report: ApplyReport
        do {
            let transaction = node.store.makeTransaction()
            report = try process.machine.apply(
                entries, in: transaction, workByteCountMax: process.applyLimits.workByteCountMax,
                for: Proposer(node: node.id, start: process.replica.local.start))
            try node.store.commit(transaction, durability: report.durability)
        } catch {
            throw InvariantViolation(.noInternalError, "node \(node.id) cannot apply \(entries[0].index): \(error)")
        }
        process.applyQueue.removeFirst(report.index.next - entries[0].index)
        try checker?.applied(process.machine.appliedIndex, digest: process.machine.digest, on: node.id)
        try checkFeed(node, process, from: entries[0].index)
        for feature in features { try feature.applied(report.effects, node, process) }
        // Before anything else is begun: an installation must not overtake them.
        scheduleApply(node, process)
        process.pipeline.applied(upTo: report.index)
        try feed(.applied(report), to: node)
    }

    /// - Parameter first: the entry from which on the node's change feed is compared; by default all of it is.
    func checkFeed(_ node: SimulatedNode, _ process: NodeProcess, from first: LogIndex = .zero) throws(InvariantViolation) {
        try checker?.reference.feed.compare(
            node.store.makeSnapshot(), from: first, upTo: process.machine.appliedIndex, on: node.id)
    }
}
