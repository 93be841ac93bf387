/// Which state a read may answer from.
package enum ReadLevel: Hashable, Sendable {
    /// Sees every strong write acknowledged before the read began.
    case linearizable
    /// Sees every strong write acknowledged longer ago than the bound.
    case boundedStaleness(maxStalenessMilliseconds: UInt64)
    /// Whatever the local replica has.
    case eventual
}

/// What a read asks of the state that it is answered from.
package struct ReadOptions: Hashable, Sendable {
    package var consistency: ReadLevel
    /// The state must contain at least this index of the log, whatever the consistency. 0: any.
    package var minimumIndex: UInt64

    package init(_ consistency: ReadLevel, minimumIndex: UInt64 = 0) {
        self.consistency = consistency
        self.minimumIndex = minimumIndex
    }

    package static let linearizable = ReadOptions(.linearizable)
    package static let eventual = ReadOptions(.eventual)
}

/// When a write is answered.
package enum WriteConsistency: Hashable, Sendable {
    /// When it is durable as the cluster's `write_quorum` says, and applied.
    case strong
    /// When it is durable on the leader, which may lose it. For unconditional puts and deletes in buckets without versioning; whatever
    /// else asks for it is strong.
    case eventual
}
