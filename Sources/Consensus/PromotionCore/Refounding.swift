package import BodyIdentity
package import KeyValueStore
package import MetadataState
package import Raft
package import ReplicaCore

extension ReplicatedStateMachine {
    /// Turns the state into the first one of the successor. The commit must follow, synced, and the log then begins behind the state.
    ///
    /// An older state rises to `ClusterVersion.oldestServed` here, so that the successor has its epoch before it can take a write.
    ///
    /// - Parameters:
    ///   - milliseconds: UTC.
    ///   - lacking: the bodies of which the founder has no file.
    /// - Precondition: the state is the predecessor's at the fork, and the transaction is empty.
    package mutating func refound(
        _ succession: Succession, at milliseconds: UInt64, lacking: [BodyID], in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        let old = state
        precondition(old.cluster == succession.predecessor && old.applied == succession.fork.index, "not the state at the fork")
        var metadata = try MetadataStateMachine(loading: transaction)
        let (lineage, shift) = (succession.lineage, old.restore.shift)
        let first = succession.epoch > .zero ? (shift.stateIndex(of: succession.firstIndex), succession.epoch.revision) : nil
        try metadata.promote(
            as: lineage, at: milliseconds, committed: shift.stateIndex(of: succession.committed), lacking: lacking,
            first: first,
            in: transaction)
        self = try ReplicatedStateMachine(loading: transaction, supporting: max(old.version, .newest))
        let learners = succession.survivors.map(\.node).filter { $0 != succession.founder }
        let genesis = Genesis(
            cluster: succession.successor, index: shift.entry(reaching: applied.index),
            configuration: Configuration(voters: [succession.founder], learners: learners), members: succession.survivors)
        let version = max(old.version, .oldestServed)
        found(genesis, version: version, topology: old.successorTopology(after: succession), shift: shift, in: transaction)
    }
}

extension Succession {
    /// Of the successor, in the outside stores.
    package var lineage: OutsideID { OutsideID(high: successor.rawValue, low: predecessor.rawValue) }

    /// Where the successor's log begins. Version ids and upload ids are log indexes, so rivals must begin far apart. Starting points
    /// that followed the clock would be too close: the cluster that is kept would soon run into the other's ids.
    package var firstIndex: LogIndex {
        let least = fork.index.rawValue + MetadataStateMachine.promotionGap
        // Taking only a share of what is left keeps indexes below 2^53, and so exact in JSON, for thousands of promotions.
        let half: UInt64 = 1 << 52
        let range = max((half - min(least, half)) / 32, 1 << 40)
        return LogIndex(least + epoch.random % range)
    }
}

extension ReplicatedState {
    /// The old cluster may have assigned ids that the survivors never heard of, and may still be doing so.
    package static let skippedIDCount: UInt64 = 10_000

    /// What the successor begins with.
    package func successorTopology(after succession: Succession) -> Topology {
        let old: Topology = topology
        var next = old
        if succession.epoch > .zero { (next.epoch, next.origin) = (succession.epoch, old.family(of: succession.predecessor)) }
        let others = succession.survivors.map(\.node).filter { $0 != succession.founder }
        next.pendingVoters = Array(others.prefix(Plan.voterCountMax - 1))
        // An entry that was never committed may have removed a survivor, and its profile. It counts for the others' site.
        let voters = [succession.founder] + next.pendingVoters
        var sites = voters.filter { configuration.members.hasSorted($0) }.map { old.profile(of: $0).site }
        if let site = sites.first { sites += repeatElement(site, count: voters.count - sites.count) } else { next.plan = nil }
        next.plan?.voters = Dictionary(sites.map { ($0, 1) }, uniquingKeysWith: +)
        next.plan?.leaderSites.removeAll { !sites.contains($0) }
        (next.slowMark, next.drains, next.areVotersChosen) = (nil, [:], true)

        let greatest = max(old.assigned.last?.upperBound ?? 0, members.last?.node.rawValue ?? 0)
        let (skipped, overflows) = greatest.addingReportingOverflow(Self.skippedIDCount)
        if !overflows { next.assigned = Array((old.assigned + [skipped...skipped]).suffix(Topology.rangeCountMax)) }

        // A change that the old cluster never committed may have removed a survivor, which must get the notice all the same.
        let rest = members.filter { configuration.members.hasSorted($0.node) && succession.survivors.member($0.node) == nil }
        var predecessor = Predecessor(
            cluster: succession.predecessor, members: (rest + succession.survivors).sorted { $0.node < $1.node },
            forkIndex: succession.fork.index, forkTerm: succession.fork.term)
        predecessor.committedIndex = succession.committed
        next.predecessors = Array((old.predecessors + [predecessor]).suffix(Topology.predecessorCountMax))
        return next
    }
}

extension Entry {
    /// The snapshot file that applying this entry may need.
    package var restoredFile: StoredBody? {
        guard mayReplaceState, case .operation(let operation)? = try? Command(decoding: payload),
            case .replace(let replacement)? = try? RestoreStep(decoding: Array(operation.operation))
        else { return nil }
        return replacement.file
    }

    /// When the write in it was proposed, in milliseconds UTC; nil: it is no write.
    package var writtenMilliseconds: UInt64? {
        guard type == .normal, case .operation(let operation)? = try? Command(decoding: payload), operation.kind == .metadata
        else { return nil }
        return try? MetadataOperation(decoding: operation.operation.span).timestamp
    }
}
