import NIOCore
package import ReplicaCore

/// What helps a replica, or a single node's writer, that has stopped.
package enum StopRemedy: Sendable, Equatable {
    /// Space or file descriptors ran out. Once there are some again, opening the stores anew is as safe as after a crash.
    case reopening
    /// A promotion goes on when the stores are opened anew. There is nothing to wait for.
    case promotion
    /// The disk has failed, or something else that may or may not last. The node does not go on by itself: after a failed fsync it is
    /// unknown what the disk holds. Whether to restart it is left to its supervisor.
    case restart
    /// A restart would end in the same state, or do harm.
    case intervention

    /// The C library's texts for ENOSPC, EDQUOT, EMFILE and ENFILE. Our errors quote them, and their own words decide nothing.
    private static let shortages = [
        "No space left on device", "Disk quota exceeded", "Too many open files",
    ]

    /// - Parameter failure: the description of an error of storage. RocksDB reports the system's errors only as text.
    package init(failure: String) {
        let isShortage = Self.shortages.contains { failure.contains($0) } && !failure.contains("Input/output error")
        self = isShortage ? .reopening : .restart
    }

    package init(_ reason: StopReason) {
        switch reason {
        case .shutdown, .removed, .diverged, .frozen, .superseded, .outdated: self = .intervention
        case .reopening: self = .promotion
        case .logFailed(let detail), .applyFailed(let detail), .installFailed(let detail): self.init(failure: detail)
        }
    }
}

extension RaftNode {
    /// Why the replica has stopped; nil while it runs.
    package func reasonOfStop() async -> StopReason? {
        if isClosed { return .shutdown }
        do { return try await loop.submit { [self] in stopReason }.get() } catch { return .shutdown }
    }
}
