import Raft
import ReplicaCore

/// What a run with a plan keeps besides its nodes.
struct SimulatedSites {
    /// A machine that has no id yet.
    struct Joiner {
        var incarnation: Incarnation
        var profile: MemberProfile
        var nextAttempt: UInt64 = 0
    }

    enum Token: UInt8 {
        case member = 1
        case reader, expired, revoked, foreign

        var hash: [UInt8] { Array(repeating: rawValue, count: JoinToken.hashByteCount) }
    }

    /// The limit of the readers' token.
    static let readerCountMax = 2

    var random: SeededRandom
    var joiners: [Joiner] = []
    /// The disks that were given a valid token, and what it allows them to be.
    var invited: [Incarnation: MemberProfile] = [:]
    /// Readers that have asked to leave.
    var leavers: Set<NodeID> = []
    /// Members that are gone are replaced by new machines.
    var isStaffed = true
    /// When the layout was complete; nil: not yet.
    var deployedAt: UInt64?
    /// Each entry that replaces a voter, committed or not, and when it was appended.
    var replacements: [(index: LogIndex, term: Term, at: UInt64)] = []
    /// The earliest end of the last pause that was confirmed.
    var pausedUntil: UInt64 = 0
    /// A clock that was stepped is right again, and all nodes have measured it since.
    var areClocksCorrected = false
    /// Of a run's first cluster: all that descend from it.
    var successors: [Simulation] = []

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0x53_6974_6573) }
}
