import Checksum
import Engines
package import MetadataState

/// How far a target has come in the change feed.
package struct DeliveryProgress: Equatable, Sendable {
    /// All events up to here are done, except those of `held`.
    package var position: CommitPosition
    /// The same for single lanes that lag. Otherwise one rejected event would have each new leader repeat all that came after it.
    package var held: [UInt64: CommitPosition]

    package init(position: CommitPosition, held: [UInt64: CommitPosition] = [:]) {
        (self.position, self.held) = (position, held)
    }
}

/// A target's progress in the replicated cursors.
struct SavedProgress {
    private let prefix: String
    private(set) var progress: DeliveryProgress

    /// Also removes the cursors of other histories. - Parameter start: for a target that has no cursor.
    init(of target: String, history: UInt64, start: CommitPosition, _ engine: some CoordinatedEngine) async throws(EngineError)
    {
        prefix = "\(target)/"
        progress = DeliveryProgress(position: start)
        let own = name(history)
        for (found, position) in try await engine.cursors(read: .eventual) where found.hasPrefix(prefix) {
            if found == own {
                progress.position = position
            } else if found.hasPrefix(own), let lane = UInt64(found.dropFirst(own.count + 1), radix: 16) {
                progress.held[lane] = position
            } else {
                try await engine.write(SetCursor(name: found, position: nil))
            }
        }
    }

    private func name(_ history: UInt64, lane: UInt64? = nil) -> String {
        prefix + history.hexadecimal + (lane.map { "/" + $0.hexadecimal } ?? "")
    }

    /// The order of the writes loses no event, after whichever of them this ends.
    mutating func save(_ new: DeliveryProgress, history: UInt64, _ engine: some CoordinatedEngine) async throws(EngineError) {
        var position = new.position
        for (lane, done) in new.held where progress.held[lane] != done {
            // A leader of release 1.0.0 would delete the cursor.
            guard engine.runs(.safeDefaults) else {
                position = min(position, done)
                continue
            }
            // A write that fails may still take effect.
            progress.held[lane] = CommitPosition(index: 0, offset: 0)
            do throws(EngineError) {
                try await engine.write(SetCursor(name: name(history, lane: lane), position: done))
                progress.held[lane] = done
            } catch {
                guard error.code == .limitExceeded else { throw error }
                position = min(position, done)
            }
        }
        if position != progress.position { try await engine.write(SetCursor(name: name(history), position: position)) }
        progress.position = position
        for lane in progress.held.keys where new.held[lane] == nil {
            progress.held[lane] = CommitPosition(index: 0, offset: 0)
            try await engine.write(SetCursor(name: name(history, lane: lane), position: nil))
            progress.held[lane] = nil
        }
    }
}
