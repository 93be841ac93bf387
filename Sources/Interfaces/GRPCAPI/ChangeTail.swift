import Authorization
import Engines
import GRPCServer
import MetadataState
import Synchronization

/// The newest changes of all buckets, read and encoded once for all watchers of this node.
///
///     stretches   … ├────────┼──────┼───────────┤  ← the next one is read by whoever gets here first
///     a watcher               ↑ gets the rest of this stretch, and is in step with the others from its end on
final class ChangeTail: Sendable {
    typealias Outcome = Result<EncodedChanges, GRPCStatus>

    private struct Stretch {
        let after: CommitPosition
        let history: UInt64
        let changes: Task<Outcome, Never>
        /// Nil: it is being read.
        var end: CommitPosition?

        func isBeyond(_ position: CommitPosition) -> Bool { end.map { position < $0 } ?? true }
    }

    /// Watchers that were held up for longer read for themselves.
    private static let stretchCountMax = 16

    private let stretches = Mutex<[Stretch]>([])

    /// The changes behind a position at which the feed ended lately. Some before it may be among them, and they may even end there.
    ///
    /// - Returns: nil: the position is further back than what is kept here.
    func next(
        after position: CommitPosition, history: UInt64, from engine: some ObjectEngine
    ) async -> Outcome? {
        let changes = stretches.withLock { stretches -> Task<Outcome, Never>? in
            stretches.removeAll { $0.history != history }
            if let last = stretches.last, last.isBeyond(position) {
                return stretches.last { $0.after <= position && $0.isBeyond(position) }?.changes
            }
            let changes = Task { await self.read(after: position, history: history, from: engine) }
            stretches.append(Stretch(after: position, history: history, changes: changes))
            if stretches.count > Self.stretchCountMax { stretches.removeFirst() }
            return changes
        }
        return await changes?.value
    }

    private func read(after position: CommitPosition, history: UInt64, from engine: some ObjectEngine) async -> Outcome {
        let outcome: Outcome
        do throws(EngineError) {
            let page = try await engine.listChanges(ListChanges(after: position, history: history))
            outcome = Result { () throws(GRPCStatus) in try EncodedChanges(page) }
        } catch { outcome = .failure(GRPCStatus(S3Error(error))) }
        stretches.withLock { stretches in
            guard let place = stretches.lastIndex(where: { $0.after == position && $0.end == nil }) else { return }
            // One that has nothing, or failed, is read again.
            if case .success(let changes) = outcome, changes.end > position {
                stretches[place].end = changes.end
            } else {
                stretches.remove(at: place)
            }
        }
        return outcome
    }
}
