import KeyValueStore
import MetadataState
import Raft

/// Carries what replication keeps over to a store whose metadata replaces the present one.
extension ReplicatedStateMachine {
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
        let index = stateIndex(of: entry.index)
        if rules.keepsChangeFeed {
            metadata.beginChangeHistory(from: index, isRestore: cluster.version >= .safeDefaults, in: transaction)
        }
        do throws(MetadataStoreFailure) { try metadata.keepControls(of: old, at: index, in: transaction) } catch {
            throw .store(error)
        }
        // Only now, because the operation of `keepControls` has no real time from which gaps could start.
        metadata.rules = ApplyRules(at: cluster.version)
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
}
