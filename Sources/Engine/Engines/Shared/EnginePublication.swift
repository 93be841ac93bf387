package import KeyValueStore
package import MetadataState
import Synchronization

/// The newest view, for readers to take and for the writer to replace.
package final class EnginePublication: Sendable {
    /// `nil` once the engine is closed.
    private let current: Mutex<EngineView?>
    private let bell: ViewBell
    private let isWithheld = Atomic<Bool>(false)
    private let lacksQuorum = Atomic<Bool>(false)
    private let clusterID = Atomic<UInt64>(0)
    private let epoch = Mutex<String?>("")

    package init(_ view: EngineView) {
        current = Mutex(view)
        bell = ViewBell(index: view.applied.index)
    }

    /// - Throws: `.unavailable` after `close`, and while the views are withheld.
    package func view() throws(EngineError) -> EngineView {
        if isWithheld.load(ordering: .relaxed) { throw EngineError(.unavailable, "this node's store is damaged") }
        guard let view = current.withLock({ $0 }) else { throw EngineError(.unavailable, "the engine is closed") }
        return view
    }

    /// Nobody may read a damaged store, or act on what it says. - Returns: whether it was withheld before.
    package func withhold(_ isWithheld: Bool) -> Bool { self.isWithheld.exchange(isWithheld, ordering: .relaxed) }

    /// The node cannot reach a quorum, or its replica has stopped, so newer views are not to be expected.
    package var isCutOff: Bool { lacksQuorum.load(ordering: .relaxed) }

    package func setCutOff(_ isCutOff: Bool) { lacksQuorum.store(isCutOff, ordering: .relaxed) }

    /// Nil on a single node, and until the node has joined one. No cluster has the id 0.
    package var cluster: UInt64? {
        let id = clusterID.load(ordering: .relaxed)
        return id == 0 ? nil : id
    }

    package func join(cluster: UInt64) { clusterID.store(cluster, ordering: .relaxed) }

    /// The `cluster_epoch` of `GetFeatures`. Nil during a promotion or a reinstatement, whose epoch may never count.
    package var clusterEpoch: String? { epoch.withLock { $0 } }

    package func setClusterEpoch(_ text: String?) { epoch.withLock { $0 = text } }

    /// Of the newest view, even if that is withheld; nil after `close`.
    package var applied: AppliedRecord? { current.withLock { $0?.applied } }

    /// The last entry that the view has seen; nil after `close`.
    package var appliedIndex: UInt64? { current.withLock { $0?.applied.index } }

    /// The access records of the newest view; none after `close`.
    package var accessRecords: AccessRecords { current.withLock { $0?.access } ?? AccessRecords() }

    /// See `AccessRecords.stateID`; 0 after `close`.
    package var stateID: UInt64 { current.withLock { $0?.access.stateID ?? 0 } }

    package func publish(_ view: EngineView) {
        // The old view is released after the lock: that may release a snapshot of the store.
        let old = current.withLock { current in
            defer { if current != nil { current = view } }
            return current
        }
        if old != nil { bell.ring(view.applied.index) }
        _ = consume old
    }

    /// Returns when the newest view shows more than this entry, or the engine is closed, or the task cancelled.
    package func wait(beyond index: UInt64) async { await bell.wait(beyond: index) }

    /// Publishes the state after a commit with these effects.
    package func publish(_ snapshot: RocksDBSnapshot, applied: AppliedRecord, after effects: ApplyEffects) {
        guard let old = current.withLock({ $0 }) else { return }
        var (buckets, access) = (old.buckets, old.access)
        buckets.update(effects.changedBuckets, MetadataReader(snapshot, tier: .all))
        if let update = effects.changedAccess { access.apply(update) }
        publish(
            EngineView(
                snapshot: snapshot, applied: applied, buckets: buckets, access: access, outside: effects.outside ?? old.outside,
                parts: old.parts)
        )
    }

    package func close() {
        let old = current.withLock { current in
            defer { current = nil }
            return current
        }
        _ = consume old
        bell.ring(.max)
    }
}
