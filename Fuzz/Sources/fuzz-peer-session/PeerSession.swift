import MetadataState
import NIOCore
import PeerTransport
import Raft
import ReplicaCore

/// What a peer may send that has proven itself: connections with a valid handshake, frames, messages, and a replica that acts on them. The
/// first byte chooses what the replica is; the rest are steps.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzPeerSession(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var input = ByteBuffer(bytes: UnsafeBufferPointer(start: data, count: count))
    guard let choice = input.readInteger(as: UInt8.self), var node = FuzzedNode(choice) else { return 0 }
    var connections = [Connection(from: 2), Connection(from: 3)]
    while let step = input.readInteger(as: UInt8.self) {
        // Time passes, for elections among others.
        guard step & 1 == 1 else {
            for _ in 0...(step >> 1) { node.handle(.tick) }
            continue
        }
        let length = Int(input.readInteger(as: UInt8.self) ?? 0)
        let content = input.readSlice(length: min(length, input.readableBytes)) ?? ByteBuffer()
        let peer = Int(step >> 1 & 1)
        let body = step & 4 == 0 ? node.message(content, from: connections[peer].peer, inTermOfNode: step & 8 == 0) : content
        guard body.readableBytes > 0 else { continue }
        for received in connections[peer].frame(body) {
            guard let envelope = try? PeerEnvelope(decoding: Array(received.readableBytesView)) else { continue }
            let before = node.replica.local.core.term.rawValue
            node.handle(.received(envelope))
            precondition(node.replica.local.core.term.rawValue <= before + Term.leapMax + 1, "one message uses up the terms")
        }
    }
    return 0
}

/// One control connection, behind its handshake.
private struct Connection {
    let peer: NodeIdentity
    private var decoder = PeerFrameDecoder(byteCountMax: 1 << 20)

    init(from node: UInt64) {
        peer = NodeIdentity(NodeID(node), Incarnation(node * 10))
        var stream = PeerOpening.encoded(.control)
        let hello = PeerHandshake(
            .hello(.control), versions: 1...1, sender: PeerIdentity(cluster: 7, node: node, incarnation: node * 10),
            receiverNode: 1,
            receiverIncarnation: 10)
        stream.writeImmutableBuffer(hello.encoded())
        var reader = PeerHandshakeReader()
        precondition((try? PeerOpening.lane(from: &stream))?.lane == .control && (try? reader.next(from: &stream)) == hello)
    }

    mutating func frame(_ body: ByteBuffer) -> [ByteBuffer] {
        var stream = ByteBuffer()
        PeerFrame.writeHeader(of: body, nil, into: &stream)
        stream.writeImmutableBuffer(body)
        var received: [ByteBuffer] = []
        while let body = try? decoder.next(from: &stream) { received.append(body) }
        precondition(received == [body], "what is framed arrives")
        return received
    }
}

/// A replica whose disk does at once what it is asked for. It takes and installs no snapshots.
private struct FuzzedNode {
    private(set) var replica: Replica
    private var now = ClockReading.zero
    private var entries: [UInt64: Entry] = [:]

    private static let identity = NodeIdentity(NodeID(1), Incarnation(10))

    /// - Parameter choice: empty and to found a cluster, empty and waiting to be added, or one of three members, with or without a plan.
    init?(_ choice: UInt8) {
        let nodes = (1...3).map { ConfiguredNode(NodeID($0), address: [65]) }
        var (stored, state) = (StoredLog(), ReplicatedState())
        if choice & 3 > 1 {
            let configuration = Configuration(voters: nodes.map(\.node))
            let members = nodes.map { Member(NodeIdentity($0.node, Incarnation($0.node.rawValue * 10)), address: $0.address) }
            let genesis = Genesis(cluster: ClusterID(7), index: LogIndex(1), configuration: configuration, members: members)
            (state.applied, state.term, state.configuration) = (genesis.index, Genesis.term, configuration)
            (state.members, state.genesis) = (members, genesis)
            if choice & 4 != 0 {
                state.version = .oldestServed
                state.topology.plan = Plan(voters: [MemberProfile.defaultSite: 3])
                state.topology.tokens = [JoinToken(hash: Array(repeating: 0, count: JoinToken.hashByteCount), role: .member)]
            }
            (stored.baseIndex, stored.baseTerm, stored.baseConfiguration) = (state.applied, state.term, configuration)
            (stored.lastIndex, stored.configurationIndex) = (state.applied, state.applied)
            (stored.term, stored.commit, stored.applied) = (state.term, state.applied, state.applied)
        }
        let start = ReplicaStart(
            identity: Self.identity, start: 1, stored: stored, state: state, snapshot: nil,
            configured: choice & 3 == 1 ? [] : nodes,
            seed: UInt64(choice))
        guard let replica = try? Replica(start, settings: ReplicaSettings()) else {
            preconditionFailure("a state that belongs together")
        }
        self.replica = replica
        perform()
    }

    mutating func handle(_ event: ReplicaEvent) {
        if case .tick = event { now = now.adding(milliseconds: 10) }
        replica.handle(event, at: now)
        perform()
    }

    private mutating func perform() {
        while true {
            let effects = replica.takeEffects()
            if effects.isEmpty { return }
            for effect in effects { perform(effect) }
        }
    }

    private mutating func perform(_ effect: ReplicaEffect) {
        switch effect {
        case .log(let work): perform(work)
        case .fetch(let fetch):
            let found = (fetch.first.rawValue...fetch.last.rawValue).compactMap { entries[$0] }
            replica.handle(.logFetched(fetch, found), at: now)
        case .apply(let entries):
            guard let last = entries.last else { return }
            replica.handle(.applied(ApplyReport(index: last.index, term: last.term)), at: now)
        case .takeSnapshot: replica.handle(.snapshotFailed(detail: "none"), at: now)
        case .openReception(let offer): replica.handle(.receptionOpened(offer.id, chunkCount: 0), at: now)
        case .storeChunk(let id, let number, _): replica.handle(.chunkStored(id, number: number), at: now)
        case .finishReception(let id): replica.handle(.receptionFailed(id, .damaged(detail: "none")), at: now)
        case .checkStore(let check): replica.handle(.storeChecked(check.number, .sound), at: now)
        case .storeHealth: preconditionFailure("no peer can make a sound store count as damaged")
        case .send(let envelope):
            precondition((try? PeerEnvelope(decoding: envelope.encoded())) != nil, "a node sends what its peers can read")
        case .complete, .completeRead, .completeCommand, .checkSnapshot, .releaseSnapshot, .sendChunk, .abandonReception,
            .connect, .softState, .note, .stopped:
            break
        }
    }

    private mutating func perform(_ work: LogWork) {
        switch work {
        case .append(let append):
            if let first = append.entries.first { entries = entries.filter { $0.key < first.index.rawValue } }
            for entry in append.entries { entries[entry.index.rawValue] = entry }
            replica.handle(.logWritten(token: append.token), at: now)
        case .found(let genesis): replica.handle(.founded(genesis), at: now)
        case .install, .rebuild: preconditionFailure("no reception is finished")
        case .compact, .join: break
        }
    }

    /// The content behind a header that the node accepts: a kind, and what belongs to it. Most messages begin with a term, which chance would
    /// hardly bring near that of the node.
    func message(_ content: ByteBuffer, from peer: NodeIdentity, inTermOfNode: Bool) -> ByteBuffer {
        let empty = PeerEnvelope(
            cluster: replica.local.cluster, from: peer, to: Self.identity.node, toIncarnation: nil, message: .refusal(.removed))
        var bytes = ByteBuffer(bytes: empty.encoded().prefix(PeerEnvelope.headerByteCount))
        var content = content
        if let kind = content.readInteger(as: UInt8.self) { bytes.writeInteger(kind) }
        if inTermOfNode, let later = content.readInteger(as: Int8.self) {
            bytes.writeInteger(replica.local.core.term.rawValue &+ UInt64(bitPattern: Int64(later)), endianness: .little)
        }
        bytes.writeImmutableBuffer(content)
        return bytes
    }
}
