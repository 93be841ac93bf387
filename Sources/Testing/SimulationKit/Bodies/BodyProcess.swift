import BodyCore
import BodyIdentity
import BodyReplication
import NIOCore
import Raft
import ReplicaCore

/// A body's file on a simulated disk. It is there whole, durably, or not at all: what is half written is gone with its process.
struct BodyFile: Hashable {
    var length: UInt64
    /// Some of its bytes have rotted; whoever reads it finds out.
    var isDamaged = false
}

/// A message about bodies on its way.
struct BodyDelivery {
    var from: Int
    var to: Int
    /// Of the connection that it travels on.
    var epoch: UInt32
    /// It was sent when all faults were over.
    var isOfHealedNetwork: Bool
    /// Of the sender's disk.
    var incarnation: Incarnation
    var message: BodyMessage
}

/// What a node's disk and tasks have done about bodies.
enum BodyWork {
    /// Its own store has taken what an upload was given last, or has made it durable.
    case took(BodyStream)
    /// The disk has done the next job of a reception.
    case receive(BodyReceiver.Key)
    case serve(BodyMessage, to: NodeID)
    case delete([BodyID])
    /// The keeper has taken a step.
    case kept(BodyStepResult)
    /// A body that the keeper has fetched becomes durable.
    case store(StoredBody)
    case fetchNext
    /// A client asks for a reference to what it has uploaded.
    case refer(SimulatedUpload, holders: [NodeID])
}

/// How bodies are handled in a process; its end takes all of it.
struct BodyProcess {
    var ledger: BodyLedgerState
    var uploads: [BodyStream: SimulatedUpload] = [:]
    var sender: BodySender
    var receiver: BodyReceiver
    var receptions: [BodyReceiver.Key: SimulatedReception] = [:]
    /// The keeper takes a step.
    var isKeeping = false
    var fetch: SimulatedFetch?
    /// The other bodies of the keeper's fetch, which the simulator copies one after the other.
    var unfetched: [StoredBody] = []
    var fetched: [BodyID] = []
    /// They have left a read without an answer, and said nothing since.
    var silentPeers: Set<NodeID> = []
    /// The newest bodies that this start has numbered, and streams and requests.
    var bodyCount: UInt64 = 0
    var lastNumber: UInt64
    var saidStreamsAt = ClockReading.zero
    var tickCount = 0

    init(_ times: BodyTimes, firstNumber: UInt64) {
        ledger = BodyLedgerState(times.ledger)
        (sender, receiver) = (BodySender(times.upload), BodyReceiver(times.reception))
        lastNumber = firstNumber
    }

    mutating func nextNumber() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }
}

/// A client's body on its way to the members, at the node that receives it.
struct SimulatedUpload {
    let id: BodyID
    let client: Int
    let action: Action
    let length: UInt64
    /// Where the batch that was offered last begins and ends.
    var batch: Range<UInt64> = 0..<0
    /// The node's own store goes on.
    var isLocal = true
}

/// The batches of a body that a peer sends, until the disk has them.
struct SimulatedReception {
    var batches: [(byteCount: UInt64, isLast: Bool)] = []
    var isCancelled = false
    var isWriting = false
    var written: UInt64 = 0
}

/// A piece of a body that is asked of the peers.
struct SimulatedFetch {
    var body: StoredBody
    var offset: UInt64
    /// Those that have not been asked yet.
    var peers: [NodeID]
    /// The read under way, and until when it is waited for.
    var request: (number: UInt64, peer: NodeID, deadline: ClockReading)?
}

/// Times and sizes of a run; bodies are some pieces long.
struct BodyTimes {
    static let pieceByteCount: UInt64 = 64

    var ledger = BodyLedgerSettings()
    /// Milliseconds between two bodies that are fetched: repair has a rate.
    var repair: UInt64
    var upload = BodyUploadSettings()
    let streamsMilliseconds: UInt64 = 200
    var reception = BodyReceiverSettings()
    let readMilliseconds: UInt64 = 300
    /// Of the node's own: between two looks of the exchange and the keeper.
    let ticksOfNode = 5
    let tickMilliseconds: UInt64 = 50

    init(_ random: inout SeededRandom) {
        ledger.graceMilliseconds = random.pick([400, 1_500])
        ledger.passMilliseconds = random.pick([200, 1_000])
        ledger.abandonCountMax = 4
        repair = random.pick([0, 500, 3_000])
        upload.windowByteCount = Int(Self.pieceByteCount) * random.next(in: 1...3)
        upload.spareWindowCount = random.next(in: 0...1)
        upload.creditByteCount = Self.pieceByteCount * random.pick([2, 4, 32])
        upload.sharedCreditByteCount = upload.creditByteCount * 3 / 2
        reception.sharedCreditByteCount = upload.sharedCreditByteCount
        reception.heldByteCountMax = upload.creditByteCount + 2 * Self.pieceByteCount
        reception.silenceMilliseconds = 1_000
        upload.patienceMilliseconds = random.pick([0, 100])
        upload.stallMilliseconds = 400
        ledger.missingCountMax = random.pick([4, 1_000])
        ledger.pacedCountMax = 200
        ledger.importMilliseconds = 400
    }
}

extension BodyMessage {
    /// Bytes of which only the number counts.
    static func content(byteCount: UInt64) -> ByteBuffer { ByteBuffer(repeating: 0, count: Int(byteCount)) }
}
