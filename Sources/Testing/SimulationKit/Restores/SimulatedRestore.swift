import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// A snapshot file that an operator keeps: the state of one node at one moment.
struct SimulatedBackup {
    var checkpoint: InMemoryStore.Checkpoint
    /// That of its state.
    var index: LogIndex
    var digest: StateDigest
    /// What clients would read of it.
    var values: [KeyedHistory.Object: UInt64]
}

/// One restore. Its coordinator takes the steps of the attempt, and its end ends them.
struct SimulatedRestore {
    let number: UInt64
    let coordinator: ProcessReference
    /// As its proof has amended it.
    var backup: SimulatedBackup
    /// As it lies on the disks of members.
    let file: StoredBody
    var attempt: RestoreAttempt
    /// How often it was asked who holds the file.
    var lookCount = 0
}

/// A step of a restore that was proposed and has no outcome.
struct RestoreCall {
    var restore: SimulatedRestore
    var step: RestoreStep
    var invoked: UInt64
    /// An operator has called the restore off, while its coordinator goes on.
    var isInterference: Bool
}

/// What an operator, or the node that restores for one, does next.
enum RestoreTurn {
    case keepOrRestore
    /// The file goes to members.
    case spread(UInt64)
    /// Who holds it?
    case look(UInt64)
    case goOn(UInt64)
    /// A node hears that nothing will name the file.
    case discard(BodyID, node: Int)
}

/// What a node does about restores.
enum RestoreWork {
    /// Its disk takes a file.
    case take(StoredBody)
    /// Its applier looks for the file that the next entry needs.
    case fetch
    /// Its applier has made a store of the file.
    case replaceState
}
