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
    private var metadata: MetadataStateMachine
    private var sessions: SessionTable
    private var genesis: Genesis?
    private var cluster: ClusterRecord?
    private var clusterContribution: StateDigest?
    private var term: Term
    /// The newest rules that this build knows.
    private let supportedVersion: ClusterVersion
    /// What the state says of replacements of itself.
    package internal(set) var restore = RestoreState()
    private var restoreContribution: StateDigest?
    package private(set) var topology = Topology()
    private var topologyContribution: StateDigest?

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
        guard (position == nil) == (cluster == nil), (genesis == nil) == (cluster == nil),
            position.map({ $0.index.rawValue == metadata.appliedIndex }) ?? true
        else { throw .damaged(RecordDamage("position", "it does not match the applied index, or records are missing")) }
        term = position?.term ?? .zero
        self.metadata.coordinates = cluster?.version ?? .first >= .coordination
        self.metadata.keepsLastGoodCopy = cluster?.version ?? .first >= .lastGoodCopy
    }

    package var appliedIndex: LogIndex { LogIndex(metadata.appliedIndex) }
    package var applied: AppliedRecord { metadata.applied }
    package var configuration: Configuration { cluster?.configuration ?? Configuration() }
    /// Of the whole replicated state. Complete between batches.
    package var digest: StateDigest { metadata.digest }
    package var outside: OutsideState? { metadata.outside }
    /// Whether the declared costs hold, as they do from `ClusterVersion.tenants` on.
    package var boundsEntries: Bool { metadata.keepsLastGoodCopy }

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

    /// The results that the session of a node keeps, in order: what a replica whose state was replaced learns of its operations from.
    package func results(of node: NodeID, in reader: some KeyValueReader) throws(MetadataStoreFailure) -> [SessionResult] {
        guard let place = sessions.place(of: node) else { return [] }
        let mark = sessions[place].record.mark
        var results: [SessionResult] = []
        for page in sessions[place].pages {
            results += try Self.results(of: page, node, reader).filter { $0.sequenceNumber >= mark }.sorted {
                $0.sequenceNumber < $1.sequenceNumber
            }
        }
        return results
    }

    private static func results(of page: ResultPage, _ node: NodeID, _ reader: some KeyValueReader) throws(MetadataStoreFailure)
        -> [SessionResult]
    {
        var page = page
        try page.load(of: node, from: reader)
        do throws(DecodingFault) { return try page.decode() } catch {
            throw .damaged(RecordDamage("result", error.description))
        }
    }

    private func result(_ sequenceNumber: SequenceNumber, _ place: Int, _ reader: some KeyValueReader)
        throws(MetadataStoreFailure) -> SessionResult
    {
        let page = sessions[place].pages[sessions[place].place(ofPage: ResultPage.number(of: sequenceNumber))]
        let results = try Self.results(of: page, sessions[place].record.session.node, reader)
        guard let result = results.first(where: { $0.sequenceNumber == sequenceNumber }) else {
            throw .damaged(RecordDamage("result", "it is missing"))
        }
        return result
    }

    // MARK: Founding

    /// Makes the state that a cluster's log begins behind. The commit must follow, synced.
    ///
    /// A promotion passes on the version, the topology and the change feed of the cluster that it supersedes.
    ///
    /// - Precondition: the state belongs to no cluster; the genesis lies at the applied index, or is 1 on an empty state.
    package mutating func found(
        _ genesis: Genesis, version: ClusterVersion = .first, topology: Topology? = nil,
        in transaction: some KeyValueTransaction
    ) {
        precondition(cluster == nil, "the state belongs to a cluster already")
        if genesis.index != appliedIndex {
            precondition(appliedIndex == .zero && genesis.index == LogIndex(1), "a genesis that is not where the state is")
            metadata.skip(to: genesis.index.rawValue)
        }
        term = Genesis.term
        self.genesis = genesis
        if topology == nil { metadata.endChangeHistory(in: transaction) }
        if version >= .changeFeed, !metadata.hasChangeHistory {
            metadata.beginChangeHistory(from: genesis.index.next.rawValue, in: transaction)
        }
        metadata.coordinates = version >= .coordination
        metadata.keepsLastGoodCopy = version >= .lastGoodCopy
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

    private mutating func pass(_ entry: Entry) {
        if metadata.appliedIndex < entry.index.rawValue { metadata.skip(to: entry.index.rawValue) }
        term = entry.term
    }

    /// Writes what is written once a batch.
    private mutating func finish(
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

    // MARK: Another state

    /// The metadata of another store, in which nothing of what replication keeps is written yet.
    mutating func adopt(_ metadata: MetadataStateMachine, in transaction: some KeyValueTransaction) throws(MetadataStoreFailure)
    {
        let old = exchange(&self.metadata, with: metadata)
        try self.metadata.continueCoordination(of: old, in: transaction)
        clusterContribution = nil
        restoreContribution = nil
        topologyContribution = nil
        sessions.forgetStored()
    }

    /// Copies the sessions' results to the store that was adopted, in as many transactions as their size needs.
    mutating func copyResults<Store: KeyValueStore>(
        from old: some KeyValueReader, to store: Store, in transaction: inout Store.Transaction
    ) throws(MetadataStoreFailure) {
        for place in sessions.sessions.indices {
            let node = sessions[place].record.session.node
            for var page in sessions[place].pages {
                try page.load(of: node, from: old)
                _ = metadata.putReplicationRecord(
                    page.bytes, for: ReplicationKeys.results(node, page: page.number), replacing: nil, in: transaction)
                guard transaction.workByteCount >= TransactionWork.batchByteCountMax else { continue }
                do throws(KeyValueStoreError) { try store.commit(transaction, durability: .buffered) } catch {
                    throw .store(error)
                }
                transaction = store.makeTransaction()
            }
        }
    }

    /// Writes the rest of what replication keeps to the store that was adopted, with the result of the entry that asked for it.
    mutating func finishReplacement(
        of old: some KeyValueReader, at entry: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) throws(ApplyFailure) {
        guard let genesis, let cluster else { preconditionFailure("a log without a genesis") }
        if cluster.version >= .changeFeed { metadata.beginChangeHistory(from: entry.index.rawValue, in: transaction) }
        do throws(MetadataStoreFailure) { try metadata.keepControls(of: old, at: entry.index, in: transaction) } catch {
            throw .store(error)
        }
        _ = metadata.putReplicationRecord(
            GenesisRecord(genesis: genesis).encode(), for: ReplicationKeys.genesis, replacing: nil, in: transaction)
        write(cluster, in: transaction)
        if topology != Topology() { writeTopology(in: transaction) }
        writeRestore(in: transaction, &report)
        guard case .operation(let operation)? = try? Command(decoding: entry.payload),
            let place = openPlace(of: operation.session)
        else { preconditionFailure("a replacement of the state outside of a session") }
        advance(place, to: operation.mark, in: transaction)
        let outcome = MetadataOutcome.change(.success(.done))
        let kept = SessionResult(sequenceNumber: operation.sequenceNumber, index: entry.index, outcome: outcome)
        do throws(MetadataStoreFailure) { try sessions[place].keep(kept, in: transaction) } catch { throw .store(error) }
        report.operations.append(
            AppliedOperation(
                index: entry.index, session: operation.session, sequenceNumber: operation.sequenceNumber,
                result: .applied(outcome)))
        pass(entry)
        finish(entry, in: transaction, &report)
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

    /// The open session of that name.
    private func openPlace(of session: SessionID) -> Int? {
        guard let place = sessions.place(of: session.node), sessions[place].record.isOpen,
            sessions[place].record.session == session
        else { return nil }
        return place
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
                if case .change = decoded.payload, state.version >= .offersAgain {
                    return .change(.failure(.tooFewHolders))
                }
                if state.version >= .sites { return .batch(decoded.payload.changes.map { _ in .failure(.tooFewHolders) }) }
                return try metadata.refuse(
                    decoded, at: entry.index.rawValue, .tooFewHolders, in: transaction, effects: &report.effects)
            }
            if mayConcernFiles, let refusal = refusalToAbandon(decoded) ?? refusalToReturn(decoded) {
                return try metadata.refuse(
                    decoded, at: entry.index.rawValue, refusal, in: transaction, effects: &report.effects)
            }
            let outcome = try metadata.apply(decoded, at: entry.index.rawValue, in: transaction, effects: &report.effects)
            if case .some = restore.preparation { try noteLocks(setBy: decoded, outcome, in: transaction, &report) }
            return outcome
        } catch { throw .store(error) }
    }

    /// Results below the mark have been answered: they go.
    private mutating func advance(_ place: Int, to mark: SequenceNumber, in transaction: some KeyValueTransaction) {
        guard mark > sessions[place].record.mark else { return }
        sessions[place].record.mark = mark
        sessions[place].isChanged = true
        dropResults(place, below: mark, in: transaction)
    }

    private mutating func dropResults(_ place: Int, below mark: SequenceNumber, in transaction: some KeyValueTransaction) {
        let node = sessions[place].record.session.node
        let kept = sessions[place].pages.firstIndex { $0.end > mark } ?? sessions[place].pages.count
        for page in sessions[place].pages[..<kept] {
            guard let contribution = page.contribution else { continue }
            metadata.deleteReplicationRecord(
                ReplicationKeys.results(node, page: page.number), removing: contribution, in: transaction)
        }
        sessions[place].pages.removeFirst(kept)
    }

    // MARK: Sessions

    private mutating func open(
        _ session: SessionID, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        guard configuration.members.hasSorted(session.node) else {
            report.sessions.append(.notOpened(session))
            return
        }
        guard let place = sessions.place(of: session.node) else {
            let record = SessionRecord(session: session, isOpen: true, mark: SequenceNumber(1))
            sessions.add(SessionTable.Session(record: record, isChanged: true))
            report.sessions.append(.opened(session))
            return
        }
        let known = sessions[place].record
        if known.session == session, known.isOpen {
            report.sessions.append(.opened(session))
            return
        }
        // One that has ended, or an earlier one, would forget what took effect in it.
        guard session > known.session else {
            report.sessions.append(.notOpened(session))
            return
        }
        end(place, in: transaction, &report)
        sessions[place].record = SessionRecord(session: session, isOpen: true, mark: SequenceNumber(1))
        sessions[place].isChanged = true
        report.sessions.append(.opened(session))
    }

    private mutating func expire(
        _ session: SessionID, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        guard let place = sessions.place(of: session.node), sessions[place].record.session == session else { return }
        end(place, in: transaction, &report)
    }

    private mutating func end(_ place: Int, in transaction: some KeyValueTransaction, _ report: inout ApplyReport) {
        guard sessions[place].record.isOpen else { return }
        dropResults(place, below: SequenceNumber(.max), in: transaction)
        sessions[place].record.isOpen = false
        sessions[place].isChanged = true
        report.sessions.append(.ended(sessions[place].record.session))
        endPreparation(of: sessions[place].record.session, in: transaction, &report)
    }

    private mutating func writeSession(_ place: Int, in transaction: some KeyValueTransaction) {
        let record = sessions[place].record
        sessions[place].contribution = metadata.putReplicationRecord(
            record.encode(), for: ReplicationKeys.session(record.session.node), replacing: sessions[place].contribution,
            in: transaction)
        sessions[place].isChanged = false
    }

    private mutating func writeResults(_ place: Int, in transaction: some KeyValueTransaction) {
        let node = sessions[place].record.session.node
        for number in sessions[place].pages.indices where sessions[place].pages[number].isChanged {
            let page = sessions[place].pages[number]
            let contribution = metadata.putReplicationRecord(
                page.bytes, for: ReplicationKeys.results(node, page: page.number), replacing: page.contribution,
                in: transaction)
            sessions[place].pages[number].stored(contribution)
        }
    }

    // MARK: The cluster

    private mutating func write(_ record: ClusterRecord, in transaction: some KeyValueTransaction) {
        cluster = record
        clusterContribution = metadata.putReplicationRecord(
            record.encode(), for: ReplicationKeys.cluster, replacing: clusterContribution, in: transaction)
    }

    mutating func writeRestore(in transaction: some KeyValueTransaction, _ report: inout ApplyReport) {
        restoreContribution = metadata.putReplicationRecord(
            restore.encode(), for: ReplicationKeys.restore, replacing: restoreContribution, in: transaction)
        report.restore = restore
    }

    /// As the cores do it on every node. A change that cannot be made changes nothing, alike everywhere.
    private mutating func changeMembers(
        _ entry: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        guard var record = cluster else { preconditionFailure("a log without a genesis") }
        let change: ConfigurationChange
        do {
            change = try ConfigurationChange(decoding: Array(entry.payload.slice))
            record.configuration = try ConfigurationChanger(restoring: record.configuration).changed(by: change)
        } catch { return }
        let context = MemberContext(decoding: change.context)
        let current = record.configuration.members
        if record.members.take(context.members) { report.members = record.members }
        for place in sessions.sessions.indices where !current.hasSorted(sessions[place].record.session.node) {
            end(place, in: transaction, &report)
        }
        // An assigned id is never given out again, so nothing has to remember its disk or its last session.
        for node in record.members.map(\.node) where topology.wasAssigned(node) && !current.hasSorted(node) {
            record.members.removeAll { $0.node == node }
            report.members = record.members
            dropSession(of: node, in: transaction)
        }
        write(record, in: transaction)
        changeTopology(context.update, in: transaction, &report)
    }

    private mutating func dropSession(of node: NodeID, in transaction: some KeyValueTransaction) {
        guard let place = sessions.place(of: node) else { return }
        if let contribution = sessions[place].contribution {
            metadata.deleteReplicationRecord(ReplicationKeys.session(node), removing: contribution, in: transaction)
        }
        sessions.remove(at: place)
    }

    /// A cluster that uses none of it has no such record, and so the same digest as under an older build.
    private mutating func changeTopology(
        _ update: TopologyUpdate?, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        var next = topology
        if let update {
            if update.changes.contains(.claimForRemoved) { metadata.claimForAbandoned(effects: &report.effects) }
            let current = configuration.members
            next.apply(update, members: cluster?.members.filter { current.hasSorted($0.node) } ?? [])
            if next.epoch != topology.epoch { metadata.liftRevisions(to: next.epoch.revision, at: update.time) }
            // An epoch that keeps the time is no new decision, so it gives up no further cluster.
            if next.epoch.milliseconds > topology.epoch.milliseconds { metadata.claimForAbandoned(effects: &report.effects) }
        }
        next.keep(membersOf: configuration)
        guard next != topology else { return }
        topology = next
        report.topology = next
        writeTopology(in: transaction)
    }

    private mutating func writeTopology(in transaction: some KeyValueTransaction) {
        topologyContribution = metadata.putReplicationRecord(
            topology.encode(), for: ReplicationKeys.topology, replacing: topologyContribution, in: transaction)
    }

    private mutating func raise(
        _ version: ClusterVersion, _ entry: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) throws(ApplyFailure) {
        guard version <= supportedVersion else { throw .unknownVersion(entry.index, version) }
        guard var record = cluster, version > record.version else { return }
        if record.version < .changeFeed, version >= .changeFeed {
            metadata.beginChangeHistory(from: entry.index.rawValue, in: transaction)
        }
        record.version = version
        metadata.coordinates = version >= .coordination
        metadata.keepsLastGoodCopy = version >= .lastGoodCopy
        write(record, in: transaction)
        report.version = version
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
