import BodyCore
import BodyIdentity
import MetadataState
import Raft
import ReplicaCore
import Testing

/// Node 1 as a sender, with a window of 100 bytes. The calls are about stream 1 unless they name another.
struct TestSender {
    static let three = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)], learners: [NodeID(4)])

    var sender: BodySender
    private var settings = BodyUploadSettings()
    private var now = ClockReading.zero
    private let (configuration, requirement, windows): (Configuration, BodyUpload.Requirement, [NodeID: Int]?)

    init(
        _ configuration: Configuration = three, _ requirement: BodyUpload.Requirement = .majority,
        windows: [NodeID: Int]? = nil,
        credit: UInt64 = 1_000
    ) {
        (self.configuration, self.requirement, self.windows) = (configuration, requirement, windows)
        (settings.windowByteCount, settings.spareWindowCount, settings.creditByteCount) = (100, 0, credit)
        (settings.patienceMilliseconds, settings.stallMilliseconds) = (50, 1_000)
        sender = BodySender(settings)
    }

    var upload: BodyUpload? { sender.uploads[1] }

    mutating func takeActions() -> [BodyUpload.Action] { sender.takeSteps().map(\.action) }

    /// The streams whose batches have been sent, and to whom.
    mutating func takeSent() -> [String] {
        sender.takeSteps().compactMap { step in
            guard case .send(let peers) = step.action else { return nil }
            return "\(step.stream) to \(peers.map(\.rawValue))"
        }
    }

    mutating func offer(_ byteCount: Int, isLast: Bool = false, on stream: BodyStream = 1) {
        if sender.uploads[stream] == nil {
            let upload = BodyUpload(
                BodyID(origin: 1, sequence: stream), by: NodeID(1), in: configuration, requirement: requirement,
                settings: settings,
                windows: windows)
            sender.begin(upload, as: stream)
        }
        sender.offer(byteCount: byteCount, isLast: isLast, on: stream, at: now)
    }

    /// Offers a batch that has room.
    mutating func send(_ byteCount: Int, isLast: Bool = false, on stream: BodyStream = 1) {
        offer(byteCount, isLast: isLast, on: stream)
        let sent = takeSent()
        #expect(sent.count == 1)
    }

    mutating func change(_ change: (inout BodyUpload) -> Void) { sender.change(1, at: now, change) }

    mutating func accept(_ byteCount: UInt64, by nodes: UInt64..., on stream: BodyStream = 1) {
        for node in nodes { sender.accepted(byteCount, on: stream, by: NodeID(node), at: now) }
    }

    mutating func end(on nodes: UInt64..., because failure: BodyFailure? = nil, stream: BodyStream = 1) {
        for node in nodes { sender.ended(stream, on: NodeID(node), failure, at: now) }
    }

    mutating func grant(_ byteCount: UInt64, by node: UInt64) { sender.granted(byteCount, by: NodeID(node), at: now) }

    mutating func pass(_ milliseconds: UInt64) {
        now = now.adding(milliseconds: milliseconds)
        sender.tick(after: milliseconds, at: now)
    }

    mutating func expect(_ expected: [BodyUpload.Action], at location: SourceLocation = #_sourceLocation) {
        let actions = takeActions()
        #expect(actions == expected, sourceLocation: location)
    }

    mutating func expectSent(_ expected: String..., at location: SourceLocation = #_sourceLocation) {
        let sent = takeSent()
        #expect(sent == expected, sourceLocation: location)
    }
}

@Suite struct BodyUploadTests {
    static func gaveUp(_ nodes: UInt64..., because failure: BodyFailure? = nil) -> [BodyUpload.Action] {
        nodes.flatMap { [.gaveUp(NodeID($0), failure), .abort(NodeID($0))] as [BodyUpload.Action] }
    }

    static func held(by nodes: UInt64...) -> BodyUpload.Action { .resume(.success(nodes.map { NodeID($0) })) }

    @Test("A majority of the voters decides; a learner is no voter")
    func majority() {
        var node = TestSender()
        node.send(10, isLast: true)
        node.change { $0.wait(for: .quorum) }
        node.end(on: 4, 2)
        node.expect([])
        node.end(on: 1, because: .storage)
        node.expect([.gaveUp(NodeID(1), .storage)])
        // What has failed stays so, whatever it says later.
        node.end(on: 1)
        node.expect([])
        node.end(on: 3)
        node.expect([Self.held(by: 2, 3, 4), .end])
    }

    @Test("Sending again helps only where a connection broke", arguments: ["connection", "stall", "space", "own disk"])
    func resending(after fault: String) {
        var node = TestSender()
        node.send(10)
        node.accept(10, by: 4)
        if fault == "stall" { node.pass(1_000) }
        if fault == "own disk" { node.end(on: 1, because: .storage) }
        node.end(on: 2, 3, because: fault == "space" ? .noSpace : .missing)
        #expect(node.upload?.chanceOfResending { _ in true } == (fault == "connection" ? .won : .lost))
        #expect(node.upload?.chanceOfResending { $0 == NodeID(4) } == (fault == "connection" ? .pending : .lost))
        _ = node.takeActions()
        node.change { $0.withdraw() }
        node.expect([.abort(NodeID(4)), .end])
    }

    @Test("The others may still get there when the writer has gone on")
    func late() {
        var node = TestSender()
        node.send(10, isLast: true)
        node.end(on: 1, 2)
        node.change { $0.wait(for: .quorum) }
        node.expect([Self.held(by: 1, 2)])
        node.end(on: 3)
        node.expect([])
        node.end(on: 4, because: .noSpace)
        node.expect([.gaveUp(NodeID(4), .noSpace), .end])
    }

    @Test("It is lost when the rest is no majority; all voters are needed where all are asked for")
    func lost() {
        for (requirement, failing) in [(.majority, [1, 3]), (.all, [4, 2])] as [(BodyUpload.Requirement, [UInt64])] {
            var node = TestSender(TestSender.three, requirement)
            node.send(200)
            node.offer(10)
            node.change { $0.wait(for: .room) }
            node.end(on: failing[0], because: .noSpace)
            node.expect([.gaveUp(NodeID(failing[0]), .noSpace)])
            node.end(on: failing[1], because: .noSpace)
            guard case .resume(.failure(let error))? = node.takeActions().last else {
                Issue.record("the writer waits on")
                continue
            }
            #expect(error.code == .noSpace)
        }
    }

    @Test("When the writer gives up, all peers forget what they have")
    func cancelled() {
        var node = TestSender()
        node.send(10, isLast: true)
        node.end(on: 2)
        node.change { $0.cancel() }
        node.expect([2, 3, 4].flatMap { [.abort(NodeID($0)), .discard(NodeID($0))] as [BodyUpload.Action] } + [.end])
    }

    @Test("While members change both halves must hold it")
    func joint() {
        var configuration = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)])
        configuration.outgoingVoters = [NodeID(1), NodeID(4), NodeID(5)]
        var node = TestSender(configuration)
        node.send(10, isLast: true)
        node.change { $0.wait(for: .quorum) }
        node.end(on: 1, 2)
        node.expect([])
        node.end(on: 5)
        node.expect([Self.held(by: 1, 2, 5)])
    }

    @Test("A batch waits for a quorum's room, and for the others only as long as its patience lasts")
    func room() {
        var node = TestSender()
        node.send(100)
        node.offer(100)
        node.change { $0.wait(for: .room) }
        // Time in which the quorum is busy is no patience with the others.
        node.accept(49, by: 2)
        node.pass(60)
        node.accept(50, by: 2)
        node.pass(49)
        node.expect([])
        node.pass(1)
        node.expect(Self.gaveUp(3, 4) + [.send(to: [NodeID(2)]), Self.held()])
        // Without them the other is needed.
        node.offer(10)
        node.pass(60)
        node.expect([])
    }

    @Test("A batch never waits for a learner")
    func learner() {
        var node = TestSender()
        node.send(100)
        node.accept(100, by: 2, 3)
        node.offer(100)
        node.expect(Self.gaveUp(4) + [.send(to: [NodeID(2), NodeID(3)])])
    }

    @Test("A distant voter has several windows, unless its credit is less", arguments: [400, 399] as [UInt64])
    func windows(credit: UInt64) {
        var node = TestSender(windows: [NodeID(1): 1, NodeID(2): 4], credit: credit)
        node.send(399)
        node.offer(1)
        node.expect(credit == 400 ? [.send(to: [NodeID(2)])] : [])
        // The voter that was left out can take its place.
        node.end(on: 2, because: .noSpace)
        #expect(node.upload?.chanceOfResending { _ in true } == .won)
    }

    @Test("Who makes no progress with what it has is given up; who has taken all is not")
    func stalls() {
        var node = TestSender()
        node.send(10)
        node.accept(10, by: 2, 4)
        node.pass(999)
        node.expect([])
        node.pass(1)
        node.expect(Self.gaveUp(3))
        // The client was slow: their time begins with what comes next.
        node.pass(60_000)
        node.send(10, isLast: true)
        // Node 2 works through other uploads for a long time.
        node.pass(999)
        node.grant(1_000, by: 2)
        node.pass(999)
        node.expect(Self.gaveUp(4))
        node.pass(1)
        node.expect(Self.gaveUp(2))
    }

    @Test("A replica that says what cannot be is given up")
    func nonsense() {
        var node = TestSender()
        node.send(10)
        node.accept(11, by: 2)
        node.end(on: 3)
        node.accept(3, by: 9)
        node.expect(Self.gaveUp(2, 3, because: .protocolViolation))
        #expect(node.upload?.receivers == [NodeID(4)])
    }
}
