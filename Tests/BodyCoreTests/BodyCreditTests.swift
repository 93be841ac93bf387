import BodyCore
import BodyIdentity
import Raft
import ReplicaCore
import Testing

@Suite("Credit between the sender and the receivers of bodies")
struct BodyCreditTests {
    private static let voters = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)])

    @Test("Uploads beyond the credit wait in the order of their arrival, for as long as the peers make progress")
    func line() {
        var node = TestSender(Self.voters, credit: 200)
        for stream: BodyStream in 1...5 { node.offer(100, isLast: true, on: stream) }
        node.expectSent("1 to [2, 3]", "2 to [2, 3]")
        for _ in 0..<20 {
            node.pass(900)
            for peer: UInt64 in [2, 3] { node.grant(200, by: peer) }
        }
        node.expect([])
        node.end(on: 2, 3, stream: 2)
        node.expectSent("3 to [2, 3]")
        #expect(node.sender.waitingCount == 2 && node.sender.outstandingByteCount == 400)
    }

    @Test("A slow voter holds uploads up once, and what it was sent counts until it has answered")
    func slowVoter() {
        var node = TestSender(Self.voters, credit: 200)
        node.send(200, isLast: true)
        node.end(on: 2)
        node.offer(100, isLast: true, on: 2)
        node.pass(49)
        node.expect([])
        node.pass(1)
        node.expectSent("2 to [2]")
        node.change { $0.cancel() }
        node.offer(100, isLast: true, on: 3)
        node.expectSent("3 to [2]")
        _ = node.sender.remind()
        node.expect([.abort(NodeID(3))])
        node.end(on: 3, because: .missing)
        node.end(on: 2, stream: 2)
        node.offer(100, isLast: true, on: 4)
        node.expectSent("4 to [2, 3]")
    }

    @Test("A receiver can grant less, and a lost one owes what it has until it answers")
    func grants() {
        var node = TestSender(Self.voters, .all)
        node.send(50)
        node.grant(50, by: 3)
        node.offer(10)
        node.expect([])
        node.grant(51, by: 3)
        node.expectSent("1 to [2, 3]")
        node.sender.lost(NodeID(3), at: .zero)
        #expect(node.sender.outstandingByteCount == 120)
        node.end(on: 3, because: .missing)
        #expect(node.sender.outstandingByteCount == 60)
    }

    private struct Receiver {
        var state: BodyReceiver

        init() {
            var settings = BodyReceiverSettings()
            (settings.sharedCreditByteCount, settings.heldByteCountMax, settings.silenceMilliseconds) = (300, 200, 1_000)
            state = BodyReceiver(settings)
        }

        static func key(_ stream: BodyStream, from sender: UInt64 = 2) -> BodyReceiver.Key {
            BodyReceiver.Key(NodeID(sender), incarnation: 1, stream)
        }

        mutating func take(_ range: Range<UInt64>, isLast: Bool = false, on stream: BodyStream, from sender: UInt64 = 2)
            -> BodyReceiver.Verdict
        {
            state.take(
                byteCount: range.count, at: range.lowerBound, isLast: isLast, of: BodyCreditTests.id,
                Self.key(stream, from: sender), now: .zero)
        }
    }

    private static let id = BodyID(origin: 1, sequence: 2)

    @Test("A receiver takes only the next bytes of a body, and only so many from each sender")
    func reception() {
        var node = Receiver()
        let verdicts = [
            node.take(10..<20, on: 1), node.take(0..<100, on: 1), node.take(150..<160, on: 1), node.take(100..<110, on: 1),
            node.take(0..<100, isLast: true, on: 2), node.take(100..<110, on: 2), node.take(0..<1, on: 3),
            node.take(0..<1, on: 3, from: 3), node.take(0..<1, on: 3, from: 3),
        ]
        let opened = BodyReceiver.Verdict.opened(Self.id)
        #expect(
            verdicts == [.refused(.missing), opened, .broken, .ignored, opened, .ignored, .refused(.busy), opened, .broken])
        let told = node.state.ended(Receiver.key(1), .storage)?.failure
        #expect(told == .missing && node.state.heldByteCount == 101)
    }

    @Test("Release 1.0.0 knows no credit, so only each of its bodies has a bound")
    func former() {
        var node = Receiver()
        for stream: BodyStream in 1...5 {
            _ = node.take(0..<0, on: stream)
            let verdicts = [0, 17 << 20].map { offset in
                node.state.take(byteCount: 17 << 20, at: offset, isLast: false, of: nil, Receiver.key(stream), now: .zero)
            }
            #expect(verdicts == [.taken, .broken])
        }
    }

    @Test("Senders share the credit, and hear of it only after progress")
    func progress() {
        var node = Receiver()
        for sender: UInt64 in [2, 3] { _ = node.take(0..<100, on: 1, from: sender) }
        // Bytes that only join the queue of a disk that hangs are no progress.
        node.state.arriving(from: NodeID(3))
        let earlier = node.state.takeGrants()
        _ = node.state.wrote(100, Receiver.key(1))
        let grants = node.state.takeGrants().map { [$0.sender.rawValue, $0.byteCount] }
        let later = node.state.takeGrants()
        #expect(earlier.isEmpty && grants == [[2, 150], [3, 150]] && later.isEmpty)
    }

    @Test("A complete body outlives its sender, unless the sender aborts it")
    func forsaken() {
        var node = Receiver()
        _ = (node.take(0..<10, on: 1), node.take(0..<10, isLast: true, on: 2), node.take(0..<10, on: 3))
        _ = node.state.confirm(Receiver.key(3), at: ClockReading.zero.adding(milliseconds: 1))
        #expect(node.state.forsaken(at: ClockReading.zero.adding(milliseconds: 1_000)) == [Receiver.key(1)])
        #expect(node.state.forsaken(by: NodeID(2), at: .zero) == [Receiver.key(1), Receiver.key(3)])
        let verdict = node.state.abort(Receiver.key(2))
        #expect(verdict == .broken)
    }
}
