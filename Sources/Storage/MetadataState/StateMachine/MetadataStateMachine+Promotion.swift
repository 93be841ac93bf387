package import BodyIdentity
package import KeyValueStore

/// The state of a survivor becomes that of a new cluster. The old cluster has gone further, and may still be running.
extension MetadataStateMachine {
    /// Entries that a promotion skips at least, so that it repeats no version id or upload id of a lost write.
    package static let promotionGap: UInt64 = 1 << 32

    /// Leaves the cluster, but keeps the changes, since notifications may still be due. The commit must follow, synced.
    ///
    /// - Parameters:
    ///   - milliseconds: the time, UTC.
    ///   - committed: an index that the old cluster is known to have committed.
    ///   - lacking: the bodies of which this node has no file. They count as lost until a member brings them.
    ///   - first: the index and the revision that follow from the epoch. Nil if the decision has none.
    /// - Precondition: no batch is in progress.
    package mutating func promote(
        as lineage: OutsideID, at milliseconds: UInt64, committed: UInt64, lacking: [BodyID],
        first: (index: UInt64, revision: UInt64)? = nil, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        let (forkIndex, stores) = (appliedIndex, outside?.stores.map(\.name) ?? [])
        let tail = first == nil ? nil : min(committed, forkIndex)...forkIndex
        if first != nil { outside?.lineages.claimForOwner(stores: stores) }
        outside?.lineages.leave(for: lineage, at: forkIndex, stores: stores, tail: tail)

        var writer = DigestingTransaction(transaction, digest: digest)
        do throws(ApplyStop) {
            try restartReturns(&writer)
            for id in lacking {
                let reference = try writer.read(KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)?.record
                guard let reference, reference.isLocal else { continue }
                try writer.update(KeySchema.lost(id)) { (length: inout UInt64?) in length = reference.length }
            }
        } catch { throw Self.failure(error) }
        digest = writer.digest

        if let first {
            // The end of the log may have moved the revisions beyond what the founder knew when it decided.
            let last = coordination?.lastRevision ?? 0
            let floor =
                first.revision > last ? first.revision : CoordinationState.takeoverRevision(above: last, at: milliseconds)
            liftRevisions(to: floor, at: milliseconds)
        } else {
            _ = coordination?.nextRevision(at: milliseconds)
            coordination?.lastRevision += CoordinationState.revisionGap
        }
        try restartLeases(in: transaction)
        skip(to: first?.index ?? forkIndex + Self.promotionGap)
        if var history = feed.history {
            history.branch(from: appliedIndex + 1, random: lineage.high)
            feed.history = history
            transaction.put(history.encode(), for: KeySchema.changeHistory, in: KeySchema.system)
        }
        lostMarksStart = KeySchema.lostPrefix
        try leaveCluster(keepingChanges: true, in: transaction)
    }

    /// Begins an epoch's revisions. The time counts too, because the other cluster may have run for long since the decision.
    package mutating func liftRevisions(to floor: UInt64, at milliseconds: UInt64) {
        var state = coordination ?? CoordinationState()
        state.lastRevision = max(state.lastRevision, floor, CoordinationState.takeoverRevision(above: 0, at: milliseconds))
        coordination = state
    }

    /// Keeps the outside copies that the losers of a decision may name.
    package mutating func claimForAbandoned(effects: inout ApplyEffects) {
        let (index, stores) = (appliedIndex, outside?.stores.map(\.name) ?? [])
        outside?.lineages.claimForAbandoned(upTo: index, stores: stores)
        effects.outside = outside
    }

    @inline(never)
    func recoverBodies(
        _ ids: [BodyID], _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        for id in ids {
            if let length = try unmarkLost(id, &writer) { effects.referencedBodies.append(StoredBody(id: id, length: length)) }
        }
        return .done
    }

    /// - Returns: the body's length, if it was marked.
    @discardableResult
    func unmarkLost(_ id: BodyID, _ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> UInt64? {
        var marked: UInt64?
        try writer.update(KeySchema.lost(id)) { (length: inout UInt64?) in marked = length.take() }
        return marked
    }
}
