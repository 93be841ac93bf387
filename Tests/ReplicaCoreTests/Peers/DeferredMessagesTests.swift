import Raft
import ReplicaCore
import Testing

@Suite("Deferred messages") struct DeferredMessagesTests {
    private func envelope(to node: UInt64, _ message: PeerMessage) -> PeerEnvelope {
        PeerEnvelope(
            cluster: nil, from: NodeIdentity(NodeID(1), Incarnation(1)), to: NodeID(node), toIncarnation: nil, message: message)
    }

    private func append(to node: UInt64, commit: UInt64, entries: [Entry] = []) -> PeerEnvelope {
        let request = AppendRequest(
            previousIndex: LogIndex(commit), previousTerm: Term(1), commit: LogIndex(commit), entries: entries)
        return envelope(to: node, .raft(Term(1), .append(request)))
    }

    private let entry = Entry(index: LogIndex(6), term: Term(1), type: .normal, payload: [])
    private let heartbeat = PeerMessage.raft(Term(1), .heartbeat(Heartbeat(commit: LogIndex(5))))

    @Test("A notice waits while clients of the leader do, until the tick") func waits() {
        var deferred = DeferredMessages()
        let notice = append(to: 2, commit: 5)
        #expect(deferred.pass(notice, isAwaited: false, last: LogIndex(5)) == [notice])
        #expect(deferred.pass(notice, isAwaited: true, last: LogIndex(5)) == [])
        #expect(deferred.takeAll() == [notice])
        #expect(deferred.takeAll() == [])
    }

    @Test("The next append takes its place") func isSuperseded() {
        var deferred = DeferredMessages()
        _ = deferred.pass(append(to: 2, commit: 5), isAwaited: true, last: LogIndex(5))
        let next = append(to: 2, commit: 5, entries: [entry])
        #expect(deferred.pass(next, isAwaited: true, last: LogIndex(6)) == [next])
        #expect(deferred.takeAll() == [])
    }

    @Test("A heartbeat to the follower takes it along") func isReleased() {
        var deferred = DeferredMessages()
        let notice = append(to: 2, commit: 5)
        _ = deferred.pass(notice, isAwaited: true, last: LogIndex(5))
        let others = envelope(to: 3, heartbeat)
        #expect(deferred.pass(others, isAwaited: true, last: LogIndex(5)) == [others])
        let own = envelope(to: 2, heartbeat)
        #expect(deferred.pass(own, isAwaited: true, last: LogIndex(5)) == [notice, own])
    }

    @Test("A follower that has forwarded commands is told at once, until it knows of all") func tellsForwarders() {
        var deferred = DeferredMessages()
        let answer = ForwardAnswer(term: Term(1), start: 1, sequence: 1, result: .appended(first: LogIndex(6)))
        _ = deferred.pass(envelope(to: 2, .forwardAnswer(answer)), isAwaited: true, last: LogIndex(7))
        for commit in [6, 7] as [UInt64] {
            let notice = append(to: 2, commit: commit)
            #expect(deferred.pass(notice, isAwaited: true, last: LogIndex(7)) == [notice])
        }
        #expect(deferred.pass(append(to: 2, commit: 8), isAwaited: true, last: LogIndex(8)) == [])
    }

    @Test("A follower that has got a read index is told at once that it is committed") func tellsReaders() {
        var deferred = DeferredMessages()
        _ = deferred.pass(envelope(to: 2, .raft(Term(1), .readIndexResponse(position: 1, index: LogIndex(6)))))
        #expect(deferred.pass(append(to: 2, commit: 6), isAwaited: true) == [append(to: 2, commit: 6)])
        #expect(deferred.pass(append(to: 2, commit: 7), isAwaited: true) == [])
    }

    private func response(_ index: UInt64, term: UInt64 = 1, isRejection: Bool = false) -> PeerEnvelope {
        let rejection = isRejection ? AppendResponse.Rejection(hintIndex: LogIndex(1), hintTerm: Term(1)) : nil
        return envelope(to: 2, .raft(Term(term), .appendResponse(AppendResponse(index: LogIndex(index), rejection: rejection))))
    }

    @Test("An acknowledgement that says nothing new leaves with the tick, unless a newer one does before") func repeats() {
        var deferred = DeferredMessages()
        #expect(deferred.pass(response(5)) == [response(5)])
        #expect(deferred.pass(response(5)) == [])
        #expect(deferred.takeAll() == [response(5)])
        #expect(deferred.pass(response(5)) == [])
        let forward = envelope(to: 2, .forward(Forward(term: Term(1), start: 1, sequence: 1, commands: [])))
        #expect(deferred.pass(forward) == [forward])
        #expect(deferred.pass(response(6)) == [response(6)])
        #expect(deferred.pass(response(6, term: 2)) == [response(6, term: 2)])
        #expect(deferred.takeAll() == [])
    }

    @Test("A rejection or a lower acknowledgement neither waits nor takes a place") func keepsAcknowledgement() {
        for other in [response(5, isRejection: true), response(4)] {
            var deferred = DeferredMessages()
            for _ in 0..<2 { _ = deferred.pass(response(5)) }
            #expect(deferred.pass(other) == [response(5), other])
        }
    }

    @Test("A notice cannot overtake the entries that it follows") func sharesLane() {
        #expect(append(to: 2, commit: 5).message.lane == append(to: 2, commit: 5, entries: [entry]).message.lane)
    }
}

extension DeferredMessages {
    /// - Returns: what is sent.
    fileprivate mutating func pass(_ envelope: PeerEnvelope, isAwaited: Bool = false, last: LogIndex = .zero) -> [PeerEnvelope]
    {
        var sent: [PeerEnvelope] = []
        pass(envelope, isAwaited: isAwaited, last: last) { sent.append($0) }
        return sent
    }
}
