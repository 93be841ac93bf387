package import KeyValueStore
package import MetadataState
package import Raft

/// Applies the log: what `MetadataStateMachine` does with an operation, once for each (session, sequence number), together with the sessions,
/// members and rules that the log also changes. All of it, and the applied index, are in one transaction.
///
///     apply(entries 8…12, in: transaction) ─► store.commit ─► report to the replica, effects
///
/// Pure over the transaction, like the state machine of the metadata: the same entries give the same bytes on each replica. One thread
/// owns it. If `apply` throws or the commit fails, nothing of the batch is in the store, but it is in this value: load another one, or go
/// on with a copy from before. So it must stay a value, without references to anything that changes.
package struct ReplicatedStateMachine {
    var metadata: MetadataStateMachine
    var sessions: SessionTable
    var genesis: Genesis?
    var cluster: ClusterRecord?
    var clusterContribution: StateDigest?
    private var term: Term
    /// The newest rules that this build knows.
    let supportedVersion: ClusterVersion
    /// What the state says of replacements of itself.
    package internal(set) var restore = RestoreState()
    var restoreContribution: StateDigest?
    package internal(set) var topology = Topology()
    var topologyContribution: StateDigest?

    /// - Throws: where the store cannot be read or its records contradict one another.
    package init(
        loading reader: some KeyValueReader, supporting version: ClusterVersion = .newest
    ) throws(MetadataStoreFailure) {
        let metadata = try MetadataStateMachine(loading: reader)
        self.metadata = metadata
        sessions = try SessionTable(loading: reader)
        supportedVersion = version
        if let value = try StoredReplication.read(reader, ReplicationKeys.cluster) {
            cluster = try StoredReplication.decoded("cluster", value, ClusterRecord.decode)
            clusterContribution = RecordHash.contribution(KeySchema.system, ReplicationKeys.cluster, value)
        }
        if let value = try StoredReplication.read(reader, ReplicationKeys.genesis) {
            genesis = try StoredReplication.decoded("genesis", value, GenesisRecord.decode).genesis
        }
        if let value = try StoredReplication.read(reader, ReplicationKeys.restore) {
            restore = try StoredReplication.decoded("restore", value, RestoreState.decode)
            restoreContribution = RecordHash.contribution(KeySchema.system, ReplicationKeys.restore, value)
        }
        if let value = try StoredReplication.read(reader, ReplicationKeys.topology) {
            topology = try StoredReplication.decoded("topology", value, Topology.decode)
            topologyContribution = RecordHash.contribution(KeySchema.system, ReplicationKeys.topology, value)
        }
        var position: PositionRecord?
        if let value = try StoredReplication.read(reader, ReplicationKeys.position) {
            position = try StoredReplication.decoded("position", value, PositionRecord.decode)
        }
        let distance = restore.shift.distance
        guard (position == nil) == (cluster == nil), (genesis == nil) == (cluster == nil),
            position.map({ $0.index.rawValue + distance == metadata.appliedIndex }) ?? true
        else { throw .damaged(RecordDamage("position", "it does not match the applied index, or records are missing")) }
        term = position?.term ?? .zero
        self.metadata.rules = ApplyRules(at: cluster?.version ?? .first)
    }

    package var appliedIndex: LogIndex { LogIndex(metadata.appliedIndex &- restore.shift.distance) }
    /// Its index is that of the state (`IndexShift`).
    package var applied: AppliedRecord { metadata.applied }
    package var configuration: Configuration { cluster?.configuration ?? Configuration() }
    /// Of the whole replicated state. Complete between batches.
    package var digest: StateDigest { metadata.digest }
    package var outside: OutsideState? { metadata.outside }
    /// Those by which the next entry is applied.
    package var rules: ApplyRules { metadata.rules }

    package var state: ReplicatedState {
        var state = ReplicatedState()
        state.applied = appliedIndex
        state.term = term
        state.sessions = sessions.open
        if let cluster {
            state.configuration = cluster.configuration
            state.members = cluster.members
            state.version = cluster.version
        }
        state.genesis = genesis
        state.restore = restore
        state.topology = topology
        return state
    }

    // MARK: Founding

    /// Makes the state that a cluster's log begins behind. The commit must follow, synced.
    ///
    /// A promotion passes on the version, the topology, the shift and the change feed of the cluster that it supersedes.
    ///
    /// - Precondition: the state belongs to no cluster; the genesis lies at the applied index, or is 1 on an empty state.
    package mutating func found(
        _ genesis: Genesis, version: ClusterVersion = .first, topology: Topology? = nil, shift: IndexShift = IndexShift(),
        in transaction: some KeyValueTransaction
    ) {
        precondition(cluster == nil, "the state belongs to a cluster already")
        if shift.distance > 0 {
            restore.shift = shift
            var report = ApplyReport(index: genesis.index, term: Genesis.term)
            writeRestore(in: transaction, &report)
        }
        if genesis.index != appliedIndex {
            precondition(appliedIndex == .zero && genesis.index == LogIndex(1), "a genesis that is not where the state is")
            metadata.skip(to: genesis.index.rawValue)
        }
        term = Genesis.term
        self.genesis = genesis
        if topology == nil { metadata.endChangeHistory(in: transaction) }
        metadata.rules = ApplyRules(at: version)
        if rules.keepsChangeFeed, !metadata.hasChangeHistory {
            metadata.beginChangeHistory(from: stateIndex(of: genesis.index.next), in: transaction)
        }
        _ = metadata.putReplicationRecord(
            GenesisRecord(genesis: genesis).encode(), for: ReplicationKeys.genesis, replacing: nil, in: transaction)
        write(
            ClusterRecord(version: version, configuration: genesis.configuration, members: genesis.members), in: transaction)
        if let topology {
            self.topology = topology
            self.topology.keep(membersOf: genesis.configuration)
            writeTopology(in: transaction)
        }
        finishBatch(in: transaction)
    }

    // MARK: Applying

    /// Applies entries that follow the applied index. The commit of the transaction must follow.
    ///
    /// - Parameter workByteCountMax: the batch ends with the entry that reaches it. The report's index says which that was.
    /// - Parameter proposer: only the operations of this process are reported, since nobody here waits for others. Nil: all are.
    /// - Precondition: there is at least one, and no gap.
    /// - Throws: the batch is lost, and so is this value.
    package mutating func apply(
        _ entries: [Entry], in transaction: some KeyValueTransaction, workByteCountMax: Int = .max,
        for proposer: Proposer? = nil
    ) throws(ApplyFailure) -> ApplyReport {
        precondition(!entries.isEmpty, "a batch of nothing")
        var report = ApplyReport(index: appliedIndex, term: term)
        report.operations.reserveCapacity(entries.count)
        var count = 0
        for entry in entries {
            precondition(entry.index == appliedIndex.next && entry.term >= term, "the log is applied in order, without gaps")
            try apply(entry, for: proposer, in: transaction, &report)
            pass(entry)
            count += 1
            if count < entries.count, transaction.workByteCount >= workByteCountMax { break }
        }
        finish(entries[count - 1], in: transaction, &report)
        return report
    }

    mutating func pass(_ entry: Entry) {
        let index = stateIndex(of: entry.index)
        if metadata.appliedIndex < index { metadata.skip(to: index) }
        term = entry.term
    }

    /// Of an entry that is not applied yet.
    @inline(__always)
    func stateIndex(of entry: LogIndex) -> UInt64 { entry.rawValue &+ restore.shift.distance }

    /// Writes what is written once a batch.
    mutating func finish(
        _ last: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        for place in sessions.sessions.indices {
            if sessions[place].isChanged { writeSession(place, in: transaction) }
            writeResults(place, in: transaction)
        }
        finishBatch(in: transaction)
        report.index = appliedIndex
        report.term = term
        report.digest = digest
        if last.marksDigest { report.mark = DigestMark(index: appliedIndex, digest: digest) }
    }

    private mutating func finishBatch(in transaction: some KeyValueTransaction) {
        metadata.finishBatch(in: transaction)
        // No part of the state that the digest covers: it goes with the applied index.
        let position = PositionRecord(index: appliedIndex, term: term)
        transaction.put(position.encode(), for: ReplicationKeys.position, in: KeySchema.system)
    }

    private mutating func apply(
        _ entry: Entry, for proposer: Proposer?, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) throws(ApplyFailure) {
        switch entry.type {
        case .configurationChange: changeMembers(entry, in: transaction, &report)
        case .normal:
            // What a leader's term begins with.
            guard !entry.payload.isEmpty else { return }
            let command: Command
            do throws(DecodingFault) { command = try Command(decoding: entry.payload) } catch {
                throw .unknownEntry(entry.index, entry.term, reason: error.description)
            }
            switch command {
            case .openSession(let session): open(session, in: transaction, &report)
            case .expireSession(let session): expire(session, in: transaction, &report)
            case .raiseVersion(let version): try raise(version, entry, in: transaction, &report)
            case .settleRestores(let index): settleRestores(upTo: index, in: transaction, &report)
            case .topology(let update): changeTopology(update, in: transaction, &report)
            case .operation(let operation):
                let isAwaited = proposer?.owns(operation.session) ?? true
                let result = try apply(operation, entry, isAwaited: isAwaited, in: transaction, &report)
                guard isAwaited else { return }
                report.operations.append(
                    AppliedOperation(
                        index: entry.index, session: operation.session, sequenceNumber: operation.sequenceNumber, result: result
                    ))
            }
        }
    }

    // MARK: Operations

    private mutating func apply(
        _ operation: SessionOperation, _ entry: Entry, isAwaited: Bool, in transaction: some KeyValueTransaction,
        _ report: inout ApplyReport
    ) throws(ApplyFailure) -> OperationResult {
        guard let place = openPlace(of: operation.session) else { return .sessionExpired }
        advance(place, to: operation.mark, in: transaction)
        let mark = sessions[place].record.mark
        let sequenceNumber = operation.sequenceNumber
        guard sequenceNumber >= mark else { return .acknowledged }
        if sessions[place].has(sequenceNumber) {
            guard isAwaited else { return .acknowledged }
            do throws(MetadataStoreFailure) {
                let result = try result(sequenceNumber, place, transaction)
                return .repeated(result.index, result.outcome)
            } catch { throw .store(error) }
        }
        guard sequenceNumber.rawValue - min(mark, sequenceNumber).rawValue < SessionLimits.windowCount else {
            return .beyondWindow
        }
        let outcome: MetadataOutcome
        switch operation.kind {
        case .metadata: outcome = try perform(operation, entry, in: transaction, &report)
        case .restore:
            outcome = try perform(Array(operation.operation), of: operation.session, entry, in: transaction, &report)
        }
        let kept = SessionResult(sequenceNumber: sequenceNumber, index: entry.index, outcome: outcome)
        do throws(MetadataStoreFailure) { try sessions[place].keep(kept, in: transaction) } catch { throw .store(error) }
        return .applied(outcome)
    }

    /// Whether the operation would take effect if it were applied now.
    func isDue(_ operation: SessionOperation) -> Bool {
        guard let place = openPlace(of: operation.session) else { return false }
        let mark = max(sessions[place].record.mark, operation.mark)
        let sequenceNumber = operation.sequenceNumber
        return sequenceNumber >= mark && !sessions[place].has(sequenceNumber)
            && sequenceNumber.rawValue - mark.rawValue < SessionLimits.windowCount
    }

    private mutating func perform(
        _ operation: SessionOperation, _ entry: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) throws(ApplyFailure) -> MetadataOutcome {
        let decoded: MetadataOperation
        do throws(MetadataOperation.DecodingError) {
            decoded = try MetadataOperation(decoding: operation.operation.span)
        } catch { throw .unknownEntry(entry.index, entry.term, reason: error.reason) }
        do throws(MetadataStoreFailure) {
            let mayConcernFiles = !decoded.payload.onlyPutsWithoutFiles
            if mayConcernFiles, decoded.payload.namesBody, !areBodiesDurable(of: decoded) {
                // The body stays where it is: who proposed it may find it on more members now, and name it again.
                if case .change = decoded.payload, rules.keepsBodyOfRefusedChange {
                    return .change(.failure(.tooFewHolders))
                }
                if rules.keepsBodiesOfRefusedBatch {
                    return .batch(decoded.payload.changes.map { _ in .failure(.tooFewHolders) })
                }
                return try metadata.refuse(
                    decoded, at: stateIndex(of: entry.index), .tooFewHolders, in: transaction, effects: &report.effects)
            }
            if mayConcernFiles, let refusal = refusalToAbandon(decoded) ?? refusalToReturn(decoded) {
                return try metadata.refuse(
                    decoded, at: stateIndex(of: entry.index), refusal, in: transaction, effects: &report.effects)
            }
            let outcome = try metadata.apply(
                decoded, at: stateIndex(of: entry.index), in: transaction, effects: &report.effects)
            if case .some = restore.preparation {
                try noteForRestore(decoded, outcome, at: entry.index, in: transaction, &report)
            }
            return outcome
        } catch { throw .store(error) }
    }
}

extension EngineError {
    /// The members that hold a body are no quorum of those at the operation's place in the log.
    package static let tooFewHolders = EngineError(.unavailable, "too few of the members hold the body")
}

extension ReplicatedStateMachine {
    /// See `MetadataStateMachine.stopwatch`.
    package mutating func timeEntries(with stopwatch: MetadataStateMachine.Stopwatch?) { metadata.stopwatch = stopwatch }
}
