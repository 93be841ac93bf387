package import Raft

/// Messages that are in no hurry. Each waits for the next message to its peer, which mostly takes its place, or for a tick.
///
/// - **A leader's commit notice**, an append without entries. The follower would apply what is committed: on a machine with few processors
///   at the very time when the leader applies it for a client. A follower whose own clients need the entries is told at once.
/// - **A follower's acknowledgement that repeats its last one**, as the answer to a commit notice does. The leader needs it only if the
///   last one was lost, or if it probes.
///
/// To the protocol this is a slow network that loses what a later message repeats. Where no message follows, a read on a follower
/// that does not ask the leader sees the entries up to a tick later.
package struct DeferredMessages {
    /// One for each node at most.
    private var waiting: [PeerEnvelope] = []
    /// Followers whose clients wait for an index to be committed: that of forwarded commands, or a read index.
    private var awaited: [(node: NodeID, index: LogIndex)] = []
    /// The last acknowledgement that was sent.
    private var acknowledged = (term: Term.zero, index: LogIndex.zero)

    package init() {}

    /// Passes a message on its way to the connection.
    ///
    /// - Parameters:
    ///   - isAwaited: clients of this node wait for what is being committed.
    ///   - last: the log's last index.
    ///   - send: gets what is to be sent now.
    package mutating func pass(_ envelope: PeerEnvelope, isAwaited: Bool, last: LogIndex, send: (PeerEnvelope) -> Void) {
        if let place = waiting.firstIndex(where: { $0.to == envelope.to }), envelope.message.releasesDeferred {
            let earlier = waiting.remove(at: place)
            if !envelope.message.supersedes(earlier.message) { send(earlier) }
        }
        if mayWait(envelope, isAwaited: isAwaited, last: last) { waiting.append(envelope) } else { send(envelope) }
    }

    private mutating func mayWait(_ envelope: PeerEnvelope, isAwaited: Bool, last: LogIndex) -> Bool {
        switch envelope.message {
        case .raft(_, .append(let request)):
            guard let place = awaited.firstIndex(where: { $0.node == envelope.to }) else {
                return request.entries.isEmpty && isAwaited
            }
            if request.commit >= awaited[place].index { awaited.remove(at: place) }
        case .raft(let term, .appendResponse(let response)) where response.rejection == nil:
            defer { acknowledged = (term, response.index) }
            return acknowledged == (term, response.index)
        case .forwardAnswer(let answer):
            if case .appended = answer.result { expect(last, at: envelope.to) }
        // The notice of that index may come later in this very turn.
        case .raft(_, .readIndexResponse(_, let index)): expect(index, at: envelope.to)
        default: break
        }
        return false
    }

    private mutating func expect(_ index: LogIndex, at node: NodeID) {
        guard let place = awaited.firstIndex(where: { $0.node == node }) else {
            // A reader that has left gets no further append, which would end its wait.
            if awaited.count == MembershipLimits.listCountMax { awaited.removeFirst() }
            return awaited.append((node, index))
        }
        awaited[place].index = max(awaited[place].index, index)
    }

    /// Those that have waited long enough.
    package mutating func takeAll() -> [PeerEnvelope] {
        defer { waiting = [] }
        return waiting
    }
}

extension PeerMessage {
    /// An append follows a forward and its answer, and an acknowledgement that: these will take the place of what is deferred.
    fileprivate var releasesDeferred: Bool {
        switch self {
        case .forward, .forwardAnswer: false
        default: true
        }
    }

    /// Whether it says all that a deferred message does.
    fileprivate func supersedes(_ deferred: PeerMessage) -> Bool {
        switch (self, deferred) {
        case (.raft(_, .append), .raft(_, .append)): true
        case (.raft(_, .appendResponse(let new)), .raft(_, .appendResponse(let old))):
            new.rejection == nil && new.index >= old.index
        default: false
        }
    }
}
