package import BodyIdentity
package import MetadataState
package import Raft
import ReplicaCore

/// One body on its way to the members of the cluster, as a value: which replicas have taken how much, and when that is enough.
///
/// ```
///   sent ───────────────────────────────────────────► data
///   replicas   receiving (accepted …) ──► durable          a quorum of these: the manifest may be proposed
///                       └───────────────► failed           no quorum left: the upload has failed
/// ```
///
/// A batch waits for the slowest of a quorum, briefly for other voters, and never for learners. A replica that falls too far behind is
/// given up, and repairs itself later. The node that receives the client's bytes paces its own disk, and the upload goes on if that fails.
package struct BodyUpload: Sendable {
    package enum Requirement: Sendable, Hashable {
        case majority
        /// All voters (`write_quorum: all`).
        case all
    }

    package enum Phase: Sendable, Hashable {
        case receiving
        case durable
        case failed(BodyFailure)

        fileprivate var failure: BodyFailure? { if case .failed(let failure) = self { failure } else { nil } }
    }

    package struct Replica: Sendable, Hashable {
        package let node: NodeID
        /// Bytes that its store has taken.
        package fileprivate(set) var accepted: UInt64 = 0
        package fileprivate(set) var phase = Phase.receiving
        fileprivate var hasStalled = false
        fileprivate var windowCount = 1
    }

    /// What the writer of the client's bytes waits for.
    package enum Condition: Sendable, Hashable {
        /// The batch that it has offered is on its way.
        case room
        /// A quorum holds the body.
        case quorum
    }

    /// What the node is to do.
    package enum Action: Sendable, Equatable {
        /// The batch that was offered goes to these peers.
        case send(to: [NodeID])
        /// Its own log says that the replica is given up; nil: it is too slow.
        case gaveUp(NodeID, BodyFailure?)
        /// The peer forgets what it has taken.
        case abort(NodeID)
        /// The peer deletes the body: nothing will refer to it.
        case discard(NodeID)
        /// The writer goes on; it hears which nodes hold the body durably.
        case resume(Result<[NodeID], EngineError>)
        /// Nothing is left to do for this upload.
        case end
    }

    package let id: BodyID
    /// It receives the client's bytes.
    private let node: NodeID
    private let configuration: Configuration
    private let requirement: Requirement
    private let settings: BodyUploadSettings
    /// Voters and learners, sorted by node.
    package private(set) var replicas: [Replica]
    /// Bytes given to the replicas.
    package private(set) var sent: UInt64 = 0
    package private(set) var isFinishing = false
    /// The batch that waits for room.
    private var offered: (byteCount: UInt64, isLast: Bool)?
    /// It waits only for voters that a quorum does not need.
    private var isHeldUp = false
    private var waiting: Condition?
    /// The writer knows that a quorum holds it.
    private var isTold = false
    /// Milliseconds that the upload has yet to wait for replicas that a quorum does not need.
    private var patience: UInt64
    private var actions: [Action] = []

    /// - Parameters:
    ///   - configuration: with a voter at least.
    ///   - windows: from `BodyPeers.receivers`. Nil gives every member one.
    package init(
        _ id: BodyID, by node: NodeID, in configuration: Configuration, requirement: Requirement,
        settings: BodyUploadSettings, windows: [NodeID: Int]? = nil
    ) {
        self.id = id
        self.node = node
        self.configuration = configuration
        self.requirement = requirement
        self.settings = settings
        patience = settings.patienceMilliseconds
        replicas = configuration.members.compactMap { member -> Replica? in
            guard let windows else { return Replica(node: member) }
            if let count = windows[member] { return Replica(node: member, windowCount: count) }
            // A voter that is left out still counts in `chanceOfResending`.
            return configuration.hasVoter(member) ? Replica(node: member, phase: .failed(.unreachable)) : nil
        }
    }

    /// What has come of all that happened since the last call.
    mutating func takeActions() -> [Action] {
        defer { actions = [] }
        return actions
    }

    /// Peers that are given what is sent.
    package var receivers: [NodeID] {
        replicas.filter { $0.phase == .receiving && $0.node != node }.map(\.node)
    }

    /// Bytes that a majority of the voters has yet to take. Those for a distant voter count less, since most are merely in flight.
    package var backlog: UInt64 {
        let voters = replicas.filter { $0.phase.failure == nil && configuration.hasVoter($0.node) }
        let all = sent + (offered?.byteCount ?? 0)
        let lags = voters.map { $0.node == node ? 0 : (all - $0.accepted) / UInt64(max(1, $0.windowCount)) }.sorted()
        return lags.isEmpty ? 0 : lags[lags.count / 2]
    }

    // MARK: The writer

    mutating func offer(byteCount: Int, isLast: Bool) {
        precondition(offered == nil && !isFinishing, "a writer waits until its batch is sent")
        offered = (UInt64(byteCount), isLast)
    }

    /// `resume` answers.
    package mutating func wait(for condition: Condition) { waiting = condition }

    /// The node is cut off, so the writer need not wait until each replica has stalled.
    package mutating func endWait() { resume(.failure(.cutOff)) }

    /// Nothing will refer to the body.
    package mutating func cancel() {
        resume(.failure(EngineError(.unavailable, "the upload was aborted")))
        // A peer may have it already, or be about to.
        for replica in replicas where replica.node != node { actions += [.abort(replica.node), .discard(replica.node)] }
        actions.append(.end)
    }

    /// Whether an upload that has lost its quorum would find one if it were sent again. It is pending until enough peers reconnect.
    ///
    /// During a rolling restart, a quorum is up at every moment, but no peer may have received the whole body.
    package func chanceOfResending(isConnected: (NodeID) -> Bool) -> VoteResult {
        guard !replicas.contains(where: { $0.node == node && $0.phase.failure != nil }) else { return .lost }
        return vote { replica in
            guard let failure = replica.phase.failure else { return true }
            guard failure == .unreachable, !replica.hasStalled else { return false }
            return isConnected(replica.node) ? true : nil
        }
    }

    /// The body will be sent again. Peers are not told to discard it, because that might delete the second copy.
    package mutating func withdraw() { actions += receivers.map { .abort($0) } + [.end] }

    // MARK: The replicas

    /// The replica's store has taken that many bytes.
    mutating func accepted(_ byteCount: UInt64, by node: NodeID) {
        guard byteCount <= sent else { return failed(on: node, .protocolViolation) }
        change({ $0.node == node && $0.accepted < byteCount }) { $0.accepted = byteCount }
    }

    /// This node's own file may be durable before the last batch has left.
    package mutating func durable(on node: NodeID) {
        guard isFinishing || node == self.node else { return failed(on: node, .protocolViolation) }
        let all = sent
        change({ $0.node == node }) { replica in
            replica.accepted = all
            replica.phase = .durable
        }
    }

    /// - Parameter isAware: the replica has said so itself, and needs no abort.
    package mutating func failed(on node: NodeID, _ failure: BodyFailure, isAware: Bool = false) {
        giveUp([node], failure, isAware: isAware)
    }

    mutating func stalled(_ node: NodeID) {
        change({ $0.node == node }) { $0.hasStalled = true }
        giveUp([node], nil)
    }

    mutating func waited(_ milliseconds: UInt64) { if isHeldUp { patience -= min(patience, milliseconds) } }

    /// - Parameter failure: nil: they are too slow.
    private mutating func giveUp(_ nodes: [NodeID], _ failure: BodyFailure?, isAware: Bool = false) {
        for place in replicas.indices where replicas[place].phase == .receiving && nodes.contains(replicas[place].node) {
            replicas[place].phase = .failed(failure ?? .unreachable)
            actions.append(.gaveUp(replicas[place].node, failure))
            if replicas[place].node != node, !isAware { actions.append(.abort(replicas[place].node)) }
        }
    }

    /// Only replicas that still receive change.
    private mutating func change(_ isMeant: (Replica) -> Bool, _ change: (inout Replica) -> Void) {
        for place in replicas.indices where replicas[place].phase == .receiving && isMeant(replicas[place]) {
            change(&replicas[place])
        }
    }

    // MARK: Decisions

    /// Sends the batch that waits, and lets the writer go on, if they may.
    mutating func decide(_ stream: BodyStream, _ credit: inout BodyCredit, at now: ClockReading) {
        guard actions.last != .end else { return }
        if let (byteCount, isLast) = offered, outcome != .lost, makeRoom(&credit, at: now) {
            (offered, sent, isFinishing) = (nil, sent + byteCount, isLast)
            let peers = receivers
            for peer in peers {
                credit.spend(
                    byteCount, isLast: isLast, on: stream, id, to: peer, among: max(1, configuration.members.count - 1), at: now
                )
            }
            actions.append(.send(to: peers))
        }
        switch outcome {
        case .lost: resume(.failure(error))
        case .won where isFinishing:
            if waiting != nil { isTold = true }
            resume(.success(replicas.filter { $0.phase == .durable }.map(\.node)))
        case .won, .pending: if waiting == .room, offered == nil { resume(.success([])) }
        }
        // The others may still get there; when all have, nothing is left to do.
        if isTold, !replicas.contains(where: { $0.phase == .receiving }) { actions.append(.end) }
    }

    /// Whether the next batch may be sent: a quorum has room, and the others have, or were waited for long enough and are given up.
    private mutating func makeRoom(_ credit: inout BodyCredit, at now: ClockReading) -> Bool {
        isHeldUp = false
        let behind = replicas.filter {
            $0.phase == .receiving && $0.node != node && (spareByteCount(of: $0) == 0 || !credit.isLeft(with: $0.node))
        }
        guard !behind.isEmpty else { return true }
        let voters = behind.filter { configuration.hasVoter($0.node) }
        if !voters.isEmpty {
            // While the others are busy with what they have, waiting costs nothing.
            let hurry = vote { replica in
                replica.phase.failure == nil
                    && (replica.node == node
                        || spareByteCount(of: replica) * 2 >= windowByteCount(of: replica)
                            && credit.isAmple(with: replica.node))
            }
            guard hurry == .won else { return false }
            isHeldUp =
                patience > 0 && voters.contains { credit.isLeft(with: $0.node) || credit.isPatient(with: $0.node, at: now) }
            if isHeldUp { return false }
        }
        giveUp(behind.map(\.node), nil)
        return true
    }

    private mutating func resume(_ result: Result<[NodeID], EngineError>) {
        guard waiting != nil else { return }
        waiting = nil
        actions.append(.resume(result))
    }

    /// Whether enough replicas hold it durably: won, it may be referenced; lost, they never will.
    private var outcome: VoteResult {
        vote { $0.phase == .receiving ? nil : $0.phase == .durable }
    }

    private func vote(_ answer: (Replica) -> Bool?) -> VoteResult {
        switch requirement {
        case .majority:
            return configuration.quorum.vote { node in replicas.first { $0.node == node }.flatMap(answer) }
        case .all:
            let answers = replicas.filter { configuration.hasVoter($0.node) }.map(answer)
            if answers.contains(false) { return .lost }
            return answers.contains(nil) ? .pending : .won
        }
    }

    private func windowByteCount(of replica: Replica) -> UInt64 {
        UInt64((replica.windowCount + settings.spareWindowCount) * settings.windowByteCount)
    }

    private func spareByteCount(of replica: Replica) -> UInt64 {
        windowByteCount(of: replica) - min(windowByteCount(of: replica), sent - replica.accepted)
    }

    /// What the writer is told when no quorum is left.
    private var error: EngineError {
        let reasons = replicas.compactMap { replica in
            replica.phase.failure.map { "node \(replica.node.rawValue): \($0)" }
        }
        let isFull = replicas.compactMap(\.phase.failure).allSatisfy { $0 == .noSpace }
        return EngineError(
            isFull ? .noSpace : .unavailable, "too few nodes can store the body (\(reasons.joined(separator: "; ")))")
    }
}

/// How far replicas may fall behind.
package struct BodyUploadSettings: Sendable, Hashable {
    /// Bytes of one upload that a replica has been given and has not written. A distant one gets several windows.
    package var windowByteCount = 1 << 20
    /// Each gets so many more, to keep its disk busy.
    package var spareWindowCount = 3
    /// The same for all uploads together, unless the peer grants less.
    package var creditByteCount: UInt64 = 32 << 20
    /// What a node grants to all its peers together.
    package var sharedCreditByteCount: UInt64 = 48 << 20
    /// For so long all writes of an upload together wait for voters that a quorum does not need.
    package var patienceMilliseconds: UInt64 = 500
    /// A replica that makes no progress for so long has failed.
    package var stallMilliseconds: UInt64 = 10_000

    package init() {}
}
