import KeyValueStore
import MetadataState
import Raft

/// The records that describe the cluster: its members, topology, version and restores.
extension ReplicatedStateMachine {
    mutating func write(_ record: ClusterRecord, in transaction: some KeyValueTransaction) {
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
    mutating func changeMembers(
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

    /// A cluster that uses none of it has no such record, and so the same digest as under an older build.
    mutating func changeTopology(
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

    mutating func writeTopology(in transaction: some KeyValueTransaction) {
        topologyContribution = metadata.putReplicationRecord(
            topology.encode(), for: ReplicationKeys.topology, replacing: topologyContribution, in: transaction)
    }

    mutating func raise(
        _ version: ClusterVersion, _ entry: Entry, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) throws(ApplyFailure) {
        guard version <= supportedVersion else { throw .unknownVersion(entry.index, version) }
        guard var record = cluster, version > record.version else { return }
        let next = ApplyRules(at: version)
        if next.keepsChangeFeed, !rules.keepsChangeFeed {
            metadata.beginChangeHistory(from: stateIndex(of: entry.index), in: transaction)
        }
        record.version = version
        metadata.rules = next
        write(record, in: transaction)
        report.version = version
    }
}
