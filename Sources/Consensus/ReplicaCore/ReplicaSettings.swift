package import MetadataState
package import Raft

/// How a replica behaves. Counts and bytes bound what may wait; beyond them callers are refused.
package struct ReplicaSettings: Sendable {
    package var raft = RaftSettings()

    // Proposals.
    /// Writes of this node's clients that have no outcome yet. At most the window of a session.
    package var proposalCountMax = 8192
    package var proposalByteCountMax = 64 << 20
    /// Commands in one append or forward (`max_batch_size`), and their bytes.
    package var batchCountMax = 100
    package var batchByteCountMax = 1 << 20
    /// After so long without a word of the leader, it is asked whether something was lost.
    package var retryMilliseconds: UInt64 = 1000

    // Reads.
    package var readCountMax = 65536
    /// A bounded read that finds a state older than this share of its bound has a new index confirmed for those after it.
    package var refreshPercent: UInt64 = 50

    package var snapshots = SnapshotSettings()
    package var membership = MembershipSettings()
    package var autopilot = AutopilotSettings()
    /// This node's site and zone. Nil: none is configured, and the recorded ones stay.
    package var profile: MemberProfile?
    /// How long empty nodes wait before they found a cluster, in case members of an existing one dial them.
    package var bootstrapWaitMilliseconds: UInt64 = 0
    /// A node whose state is older than this is not ready.
    package var lagMillisecondsMax: UInt64 = 2000

    /// A write to the log that takes longer makes the node unfit.
    package var storageStallMilliseconds: UInt64 = 2000
    /// The patience of `ApplyWatch`. Nil: the applier is not watched, and its backlog has no limit.
    package var applyStallMilliseconds: UInt64?
    /// Bytes of log that may be committed and not applied.
    package var backlogByteCountMax: UInt64 = 1 << 30
    /// A leader ends the session of a node that was silent for so long; nil: never.
    package var sessionSilenceMilliseconds: UInt64? = 3_600_000
    /// A node that others call removed, and that no leader speaks to for so long, stops.
    package var removalMilliseconds: UInt64 = 3000
    /// The newest rules that this build knows.
    package var version = ClusterVersion.newest
    /// Between two reports of a node that is in no cluster yet, or not any more, and of one that waits for a new member.
    package var reportMilliseconds: UInt64 = 200
    /// Between two statuses that a member tells all others.
    package var statusMilliseconds: UInt64 = 1000
    /// A node that says nothing for so long is called unreachable.
    package var unreachableMilliseconds: UInt64 = 3000
    /// A node that no majority has answered for so long refuses what needs a quorum. It must exceed two status periods and the
    /// longest election timeout. Nil: requests wait until their deadlines.
    package var quorumSilenceMilliseconds: UInt64?
    /// Between two checks of the store that nobody has asked for; nil: there are none.
    package var scrubPeriodMilliseconds: UInt64? = 604_800_000

    package init() {}
}

/// When snapshots are taken, how they are sent, and how much log stays.
package struct SnapshotSettings: Sendable {
    /// Applied entries since the last snapshot that call for a new one, and bytes of log.
    package var entryCountMax = 10_000
    package var byteCountMax: UInt64 = 100 << 20
    /// Nil: no snapshots by time.
    package var intervalMilliseconds: UInt64? = 3_600_000
    /// No two of a process closer than this, unless the log passes `urgentByteCount`.
    package var spacingMilliseconds: UInt64 = 60_000
    package var urgentByteCount: UInt64 = 1 << 30

    /// Log behind the snapshot that stays for followers a little behind.
    package var keptByteCount: UInt64 = 64 << 20
    /// Log that stays for the slowest active follower, at most.
    package var keptForFollowersByteCountMax: UInt64 = 512 << 20
    /// The log that stays for a follower that was sent a snapshot may be this much larger than the newest snapshot.
    package var heldExtraByteCountMax: UInt64 = 4 << 30

    /// To so many followers at once; others wait.
    package var transferCountMax = 2
    package var chunkByteCount: UInt32 = 1 << 20
    /// All transfers together; nil: as fast as they ask.
    package var bytesPerSecondMax: UInt64? = 128 << 20
    /// A transfer in which nothing happens for so long is over; within a while it goes on where it stopped.
    package var silenceMilliseconds: UInt64 = 10_000
    package var resumeMilliseconds: UInt64 = 300_000
    /// A follower that unpacks a snapshot more slowly than this counts as silent.
    package var unpackingBytesPerSecondMin: UInt64 = 8 << 20
    /// A chunk is asked for again if no byte of any has come for so long.
    package var chunkRetryMilliseconds: UInt64 = 1000

    package init() {}
}

/// The autopilot's times that are not part of the plan.
package struct AutopilotSettings: Sendable {
    /// Between two looks at the members.
    package var lookMilliseconds: UInt64 = 250
    /// How long a slow leader is kept from leading, the first time.
    package var slowMarkMilliseconds: UInt64 = 600_000

    package init() {}
}

/// How members are added.
package struct MembershipSettings: Sendable {
    /// A learner is caught up when it has this share of the log, in thousandths, and lacks no more than so many entries.
    package var caughtUpThousandths = 990
    package var gapCountMax = 1000
    /// A learner that makes no progress for this long is removed again.
    package var catchUpMilliseconds: UInt64 = 1_800_000
    /// For the new node to answer, and for each change to be made.
    package var stepMilliseconds: UInt64 = 10_000

    package init() {}
}
