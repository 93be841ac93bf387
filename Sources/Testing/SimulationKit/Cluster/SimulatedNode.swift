import BodyIdentity
import FileAccessTestKit
import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore

/// One machine: a disk, a clock, and while it is up a process.
final class SimulatedNode {
    let number: Int
    var id: NodeID { NodeID(UInt64(number)) }

    // The disk.
    var fileSystem: FaultyFileSystem
    var store: InMemoryStore
    var snapshots: [StoredSnapshot] = []
    var reception: Reception?
    var bodies: [BodyID: BodyFile] = [:]
    /// How often its store of bodies was opened; it begins anywhere, so that another disk repeats no id.
    var bodyStartCount: UInt64 = 0
    var incarnation: Incarnation
    var startCount: UInt64 = 0
    /// The cluster that it belongs to.
    var cluster: ClusterID?
    /// The cluster that its identity names, whatever else is there.
    var joined: ClusterID?
    /// Where the state was founded or installed last; written with the state.
    var installedIndex: LogIndex?
    var hadLog = false
    /// How far it has come in a promotion, and what it knows of the operator's decisions.
    var stance = Stance()
    /// Something was done to the log that recovery may refuse.
    var isDamaged = false
    /// The store fails its checks.
    var hasDamagedStore = false
    /// What the node has written down about that.
    var finding: StoreFinding?
    /// It is not the disk that was a member any more.
    var isWiped = false
    /// Times of the disk are multiplied by it.
    var diskSlowness: UInt64 = 1
    var applierSlowness: UInt64 = 1
    /// Microseconds that each sync of the log takes in addition.
    var syncDelay: UInt64 = 0
    /// No body is taken.
    var isDiskFull = false
    var sickness: Sickness?

    // The rest of the machine.
    var profile = MemberProfile()
    /// A notice that its cluster is superseded has reached it, whatever it has made of that.
    var knowsSuccessor = false
    var clock: NodeClock
    let usualClockRate: UInt64
    /// The newest cluster version that the installed build knows.
    var build = ClusterVersion.newest
    /// It does nothing before that time.
    var pausedUntil: UInt64 = 0

    // The process.
    var life = 0
    var process: NodeProcess?
    var condition = NodeCondition.serves

    init(number: Int, incarnation: UInt64, clock: NodeClock) {
        self.number = number
        self.incarnation = Incarnation(incarnation)
        self.clock = clock
        usualClockRate = clock.rate
        fileSystem = FaultyFileSystem()
        store = InMemoryStore(families: KeySchema.families)
    }

    /// Another disk is put in.
    func resetDisk(incarnation: UInt64) {
        fileSystem = FaultyFileSystem()
        store = InMemoryStore(families: KeySchema.families)
        snapshots = []
        reception = nil
        bodies = [:]
        self.incarnation = Incarnation(incarnation)
        startCount = 0
        cluster = nil
        joined = nil
        installedIndex = nil
        hadLog = false
        isDamaged = false
        (hasDamagedStore, finding) = (false, nil)
    }

    static let logDirectory = "/data/raft/log"

    var identity: NodeIdentity { NodeIdentity(id, incarnation) }
    var standing: Standing { stance.standing }
    var isSuperseded: Bool { if case .superseded = standing { true } else { false } }
    var isUp: Bool { process != nil }
    var version: ClusterVersion { process?.replica.local.version ?? .first }
    var reader: SimulatedReader { MetadataReader((process?.formerStore ?? store).makeSnapshot(), tier: .all) }
    var reference: ProcessReference { ProcessReference(node: number, life: life) }

    func clockReading(at time: UInt64) -> ClockReading { ClockReading(nanoseconds: clock.local(at: time) * 1000) }
}

/// A fault of one of a node's three disks that lasts.
enum Sickness: CaseIterable { case hangingLog, hangingStore, fullStore, failingBodies }

/// Whether a node takes part.
enum NodeCondition {
    case serves
    /// Its disk cannot be used any more, and it waits to be replaced.
    case lost
    /// A change of members has removed it.
    case removed
}

/// What a node has in memory, and loses when it stops.
final class NodeProcess {
    var replica: Replica
    var settings: ReplicaSettings
    var log: SegmentedLog
    var machine: ReplicatedStateMachine

    var pipeline: LogPipeline

    // The event loop.
    /// Events that wait for the next turn.
    var inbox: [ReplicaEvent] = []
    var deferred = DeferredMessages()
    /// Proposals whose callers have not been told an outcome.
    var callerCount = 0

    // The log's writer.
    /// What the log has not been given yet: it is full.
    var batches: [(number: UInt64, batch: LogBatch)] = []
    var isLogFull = false
    var isDiskBusy = false
    /// The newest batch that the log has, that the write under way takes, and that is durable.
    var appendedNumber: UInt64 = 0
    var writingNumber: UInt64 = 0
    var durableNumber: UInt64 = 0
    /// What readers see while a snapshot takes its place.
    var formerStore: InMemoryStore?

    // The applier.
    let applyLimits: ApplyLimits
    var applyQueue: [Entry] = []
    var isApplying = false

    // In runs with a plan.
    /// The syncs of the log since its timings were last reported.
    var syncs: (count: UInt64, microseconds: UInt64) = (0, 0)
    var timedAt: UInt64 = 0
    /// Nil unless it leads.
    var hearing: Hearing?

    /// What its replica was last told about the disks.
    var reportedSickness: Sickness?

    var peers: [NodeID] = []
    /// Nil in runs without bodies.
    var bodies: BodyProcess?
    /// The lifecycle passes in progress, by bucket.
    var scans: [String: LifecycleScan] = [:]
    var leaseKeeper: LeaseKeeper?

    init(
        replica: Replica, settings: ReplicaSettings, applyLimits: ApplyLimits, log: SegmentedLog,
        machine: ReplicatedStateMachine
    ) {
        self.applyLimits = applyLimits
        pipeline = LogPipeline(applied: replica.local.applied)
        self.replica = replica
        self.settings = settings
        self.log = log
        self.machine = machine
    }
}

/// A snapshot on a disk.
struct StoredSnapshot {
    var description: SnapshotDescription
    var checkpoint: InMemoryStore.Checkpoint
    /// Some of its bytes have rotted.
    var isDamaged = false
}

/// A snapshot that is being received: chunks on the disk.
struct Reception {
    var offer: SnapshotOffer
    var chunks: [[UInt8]] = []
}
