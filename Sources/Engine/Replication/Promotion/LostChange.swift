import KeyValueStore
package import MetadataState
package import PromotionCore
import Raft
import RaftStorage
package import ReplicaCore

/// A change that a node has and the cluster that it rejoins lacks.
package struct LostChange: Sendable {
    package var record: ChangeRecord
    /// The feed does not say which setting has changed. Nil if the log no longer has the entry.
    package var request: MetadataChange?
    /// The changed version as the node had it last, which may be after later changes. Nil if it is gone.
    package var version: VersionRecord?

    package init(_ record: ChangeRecord, request: MetadataChange?, version: VersionRecord?) {
        (self.record, self.request, self.version) = (record, request, version)
    }
}

extension FormerMember {
    /// - Parameter successions: of the target.
    /// - Returns: why the list may be incomplete or too long, in sentences.
    package func listLostChanges(
        joining target: ClusterID, _ successions: [Succession], _ visit: (LostChange) throws -> Void
    ) throws -> [String] {
        try withWholeState { (state: FormerState) -> [String] in
            var doubts: [String] = []
            if let index = state.skippedRestore {
                doubts.append("Entry \(index) restores a snapshot. Changes from there on are not listed.")
            }
            let shared = SharedHistory(
                of: cluster, predecessors: state.machine.topology.predecessors, log: state.stored, with: target,
                successions: successions)
            if shared == nil {
                doubts.append(
                    "The two clusters remember no common ancestor. The list has all changes of this node's cluster, and none from before it."
                )
            }
            var uncertainCount = 0
            doubts += try state.listChanges(after: shared?.certain ?? state.genesis.index) { index, change in
                if let shared, index <= shared.possible { uncertainCount += 1 }
                try visit(change)
            }
            if uncertainCount > 0 {
                let subject = uncertainCount == 1 ? "change on the first line" : "changes on the first \(uncertainCount) lines"
                doubts.append("The \(subject) of the list may have been kept.")
            }
            return doubts
        } ?? []
    }
}

extension FormerState {
    fileprivate func listChanges(after shared: LogIndex, _ visit: (LogIndex, LostChange) throws -> Void) throws -> [String] {
        guard shared < machine.appliedIndex else { return [] }
        let reader = MetadataReader(store.makeSnapshot(), tier: .all)
        let (history, shift) = (try reader.changeHistory(), machine.restore.shift)
        let after = shift.stateIndex(of: shared)
        // With the history's id, the feed accepts a position from before this cluster's own promotion.
        var listing = ListChanges(after: CommitPosition(index: after, offset: .max), history: history?.id ?? 0)
        var doubts: [String] = []
        if let start = history?.start, start > CommitPosition(index: after + 1, offset: 0) {
            doubts.append(
                "The change feed begins at entry \(shift.entry(reaching: start.index)). Earlier changes are not listed.")
            listing.after = nil
        }
        if history?.id == 0 { return doubts }
        var entry: (index: UInt64, requests: [UInt32: MetadataChange]) = (0, [:])
        while true {
            let page = try reader.changes(listing, upTo: machine.applied.index)
            for change in page.changes {
                let (position, index) = (change.position, shift.entry(reaching: change.position.index))
                if entry.index != position.index { entry = (position.index, requests(at: index)) }
                let version = try? Self.version(of: change.record, reader)
                let lost = LostChange(change.record, request: entry.requests[position.offset], version: version)
                try visit(index, lost)
            }
            if page.isLast { return doubts }
            listing.after = page.end
        }
    }

    /// By the offsets of their positions.
    private func requests(at index: LogIndex) -> [UInt32: MetadataChange] {
        guard index > stored.baseIndex, let entry = try? log?.entries(from: index, through: index, byteCountMax: 1).first,
            case .operation(let command)? = try? Command(decoding: entry.payload),
            let operation = try? MetadataOperation(decoding: command.operation.span)
        else { return [:] }
        var (requests, offset): ([UInt32: MetadataChange], UInt32) = ([:], 0)
        for change in operation.payload.changes {
            requests[offset] = change
            offset += change.positionCount
        }
        return requests
    }

    private static func version(of change: ChangeRecord, _ reader: MetadataReader<RocksDBSnapshot>) throws -> VersionRecord? {
        guard let id = change.versionID, let bucket = try reader.bucket(named: change.bucket), bucket.id == change.bucketID
        else { return nil }
        return try reader.version(of: ObjectKey(change.key), id: id, in: bucket).record
    }
}
