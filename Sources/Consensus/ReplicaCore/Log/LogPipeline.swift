package import Raft

/// What a replica wants done to its log, its identity, or its state as a whole. `LogPipeline` orders it.
package enum LogWork: Sendable {
    /// Write to the log; `logWritten` says when it is durable.
    case append(LogAppend)
    /// The log may forget what lies before `keepingAfter`; the snapshot stands for all up to its mark.
    case compact(SnapshotMark, keepingAfter: LogIndex)
    /// The node belongs to this cluster from now on.
    case join(ClusterID)
    /// Put the received snapshot in the place of the state, and let the log begin behind it, with the hard state and the
    /// entries. `installed` or `installFailed` answers.
    case install(SnapshotID, LogAppend)
    /// Put the received snapshot in the place of a damaged state. The log holds the snapshot's last entry durably, and stays as it is.
    /// `installed` or `installFailed` answers.
    case rebuild(SnapshotID)
    /// Make the genesis the state and the base of the log. `founded` answers.
    case found(Genesis)
}

/// Orders the work on the log, the identity and the whole state. Nothing overtakes what came before it, and a new state waits
/// until all before it is durable and applied:
///
///     append            log ─► told
///     compact           log
///     join              identity
///     found             state ─► identity ─► log ─► told
///     install           state ─► log ─► readers ─► told
///     rebuild           state ─► readers ─► told
///
/// The state comes first: the next start completes what a crash leaves behind it (`ReplicaStart.repair`,
/// `ReplicatedState.foundedCluster`). An identity that names a cluster without a state would wait for others to send one, and
/// founders have no others.
///
/// A driver performs each action before it takes the next one, and reports what the comments name.
package struct LogPipeline: Sendable {
    package enum Action: Sendable {
        /// Write to the log, behind all before; `durable(upTo:)` answers.
        case write(LogBatch, number: UInt64)
        /// Whatever is compacted from now on, the log keeps the entries behind this one.
        case keep(after: LogIndex)
        /// Let the identity name the cluster, durably; `finished` answers.
        case join(ClusterID)
        /// Make the genesis the state, durably; `finished` answers.
        case found(Genesis)
        /// Make the snapshot the state, durably; `installed` answers.
        case install(SnapshotID)
        /// Show readers the new state.
        case publish
        case tell(ReplicaEvent)
    }

    private var queue: [LogWork] = []
    /// What is left of work that all other work waits for. The first step is under way.
    private var steps: [Action] = []
    /// Of the append that begins the log behind the snapshot that is being installed: `ReplicaEvent.installed` repeats it.
    private var installToken: UInt64?
    private var actions: [Action] = []
    /// Writes that are not durable, with the token of an append.
    private var outstanding: [(number: UInt64, token: UInt64?)] = []
    private var lastNumber: UInt64 = 0
    private var handedToApply: LogIndex
    private var applied: LogIndex

    /// - Parameter index: the last one that the state contains.
    package init(applied index: LogIndex) {
        (applied, handedToApply) = (index, index)
    }

    /// All other work waits for the identity or the state.
    package var isBlocked: Bool { !steps.isEmpty }

    /// Of work that waits, or is not durable.
    package var waitingCount: Int { queue.count + outstanding.count + (isBlocked ? 1 : 0) }
    /// Entries that the state machine has and has not applied.
    package var applyingCount: Int { max(0, handedToApply - applied) }

    private var isIdle: Bool { outstanding.isEmpty && applyingCount == 0 }

    // MARK: Events

    package mutating func add(_ work: LogWork) { queue.append(work) }

    /// The state machine has been given entries up to this one.
    package mutating func applying(upTo index: LogIndex) { handedToApply = index }

    package mutating func applied(upTo index: LogIndex) { applied = index }

    package mutating func durable(upTo number: UInt64) {
        let end = outstanding.firstIndex { $0.number > number } ?? outstanding.count
        // The newest append speaks for all.
        if let token = outstanding[..<end].last(where: { $0.token != nil })?.token {
            actions.append(.tell(.logWritten(token: token)))
        }
        outstanding.removeFirst(end)
        if case .write(_, let awaited)? = steps.first, awaited <= number { finishStep() }
    }

    /// The identity or the state is as `join` or `found` asked for.
    package mutating func finished() {
        switch steps.first {
        case .join: finishStep()
        case .found(let genesis):
            (applied, handedToApply) = (genesis.index, genesis.index)
            finishStep()
        case .write, .keep, .install, .publish, .tell, nil: preconditionFailure("no step waits for it")
        }
    }

    package mutating func installed(_ state: InstalledState) {
        guard case .install? = steps.first else { preconditionFailure("no step waits for a snapshot") }
        (applied, handedToApply) = (state.state.applied, state.state.applied)
        steps.append(.tell(.installed(token: installToken.take(), state)))
        finishStep()
    }

    // MARK: Actions

    /// What has to be done now; nil: nothing until the next event.
    package mutating func nextAction() -> Action? {
        if actions.isEmpty, steps.isEmpty, let work = queue.first { begin(work) }
        return actions.isEmpty ? nil : actions.removeFirst()
    }

    private mutating func begin(_ work: LogWork) {
        switch work {
        case .append(let append):
            actions = [write(LogBatch(append))]
            outstanding.append((lastNumber, append.token))
        case .compact(let mark, let floor):
            actions = [.keep(after: floor), write(LogBatch(snapshot: .compaction(mark)))]
            outstanding.append((lastNumber, nil))
        case .join(let cluster): steps = [.join(cluster)]
        case .install(let id, let append):
            guard isIdle else { return }
            installToken = append.token
            steps = [.install(id), write(LogBatch(append)), .publish]
        case .rebuild(let id):
            guard isIdle else { return }
            steps = [.install(id), .publish]
        case .found(let genesis):
            guard isIdle else { return }
            let log = write(LogBatch(beginningBehind: genesis.mark))
            steps = [.found(genesis), .join(genesis.cluster), log, .tell(.founded(genesis))]
        }
        queue.removeFirst()
        performSteps()
    }

    private mutating func write(_ batch: LogBatch) -> Action {
        lastNumber += 1
        return .write(batch, number: lastNumber)
    }

    private mutating func finishStep() {
        steps.removeFirst()
        performSteps()
    }

    /// Up to the next one that is answered.
    private mutating func performSteps() {
        while let step = steps.first {
            actions.append(step)
            switch step {
            case .write, .join, .found, .install: return
            case .keep, .publish, .tell: steps.removeFirst()
            }
        }
    }
}

extension LogBatch {
    /// Lets a log begin anew behind the state. What was promised in its terms stays.
    package init(beginningBehind mark: SnapshotMark, after state: HardState = HardState(term: .zero, vote: nil, commit: .zero))
    {
        let term = max(state.term, mark.term)
        self.init(
            snapshot: .installation(mark),
            hardState: HardState(term: term, vote: term == state.term ? state.vote : nil, commit: state.commit))
    }
}
