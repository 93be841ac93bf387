import BodyCore
import BodyIdentity
import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite struct BodyUploadTests {
    static let three = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)], learners: [NodeID(4)])

    static func at(_ milliseconds: UInt64) -> ClockReading { ClockReading.zero.adding(milliseconds: milliseconds) }

    /// Of node 1.
    static func upload(
        _ configuration: Configuration = three, _ requirement: BodyUpload.Requirement = .majority, windows: [NodeID: Int]? = nil
    ) -> BodyUpload {
        var settings = BodyUploadSettings()
        settings.windowByteCount = 100
        settings.patienceMilliseconds = 50
        settings.stallMilliseconds = 1_000
        return BodyUpload(
            BodyID(origin: 1, sequence: 1), by: NodeID(1), in: configuration, requirement: requirement, settings: settings,
            windows: windows, at: at(0))
    }

    static func gaveUp(_ nodes: UInt64..., because failure: BodyFailure? = nil) -> [BodyUpload.Action] {
        nodes.flatMap { node -> [BodyUpload.Action] in
            [.gaveUp(NodeID(node), failure)] + (node == 1 ? [] : [.abort(NodeID(node))])
        }
    }

    static func held(by nodes: UInt64...) -> BodyUpload.Action { .resume(.success(nodes.map { NodeID($0) })) }

    @Test("A majority of the voters decides; a learner is no voter")
    func majority() {
        var upload = Self.upload()
        upload.send(byteCount: 10, at: Self.at(1))
        upload.finish(at: Self.at(2))
        upload.wait(for: .quorum)
        upload.durable(on: NodeID(4))
        upload.durable(on: NodeID(2))
        var actions = upload.takeActions()
        #expect(actions.isEmpty)
        upload.failed(on: NodeID(1), .storage)
        actions = upload.takeActions()
        #expect(actions == Self.gaveUp(1, because: .storage))
        upload.durable(on: NodeID(3))
        actions = upload.takeActions()
        #expect(actions == [Self.held(by: 2, 3, 4), .end])
        // What has failed stays so, whatever it says later.
        upload.durable(on: NodeID(1))
        #expect(upload.replicas[0].phase == .failed(.storage))
    }

    @Test("Sending again helps only where a connection broke", arguments: ["connection", "stall", "space", "own disk"])
    func resending(after fault: String) {
        var upload = Self.upload()
        upload.send(byteCount: 10, at: Self.at(0))
        for node: UInt64 in [1, 4] { upload.accepted(10, by: NodeID(node), at: Self.at(0)) }
        if fault == "stall" { upload.tick(after: 1_000, at: Self.at(1_000)) }
        if fault == "own disk" { upload.failed(on: NodeID(1), .storage) }
        for node: UInt64 in [2, 3] { upload.failed(on: NodeID(node), fault == "space" ? .noSpace : .unreachable) }
        #expect(upload.chanceOfResending { _ in true } == (fault == "connection" ? .won : .lost))
        #expect(upload.chanceOfResending { $0 == NodeID(4) } == (fault == "connection" ? .pending : .lost))
        _ = upload.takeActions()
        upload.withdraw()
        let actions = upload.takeActions()
        #expect(actions == [.abort(NodeID(4)), .end])
    }

    @Test("The others may still get there when the writer has gone on")
    func late() {
        var upload = Self.upload()
        upload.finish(at: Self.at(0))
        for node: UInt64 in 1...2 { upload.durable(on: NodeID(node)) }
        upload.wait(for: .quorum)
        var actions = upload.takeActions()
        #expect(actions == [Self.held(by: 1, 2)])
        #expect(upload.receivers == [NodeID(3), NodeID(4)])
        upload.durable(on: NodeID(3))
        actions = upload.takeActions()
        #expect(actions.isEmpty)
        upload.failed(on: NodeID(4), .noSpace)
        actions = upload.takeActions()
        #expect(actions == Self.gaveUp(4, because: .noSpace) + [.end])
    }

    @Test("It is lost when the rest is no majority; all voters are needed where all are asked for")
    func lost() {
        for (requirement, failing) in [(.majority, [1, 3]), (.all, [4, 2])] as [(BodyUpload.Requirement, [UInt64])] {
            var upload = Self.upload(Self.three, requirement)
            upload.wait(for: .room)
            upload.send(byteCount: 200, at: Self.at(0))
            _ = upload.takeActions()
            upload.wait(for: .room)
            upload.failed(on: NodeID(failing[0]), .noSpace)
            var actions = upload.takeActions()
            #expect(actions == Self.gaveUp(failing[0], because: .noSpace))
            upload.failed(on: NodeID(failing[1]), .noSpace)
            actions = upload.takeActions()
            guard case .resume(.failure(let error))? = actions.last else {
                Issue.record("the writer waits on")
                continue
            }
            #expect(error.code == .noSpace)
        }
    }

    @Test("When the writer gives up, all peers forget what they have")
    func cancelled() {
        var upload = Self.upload()
        upload.finish(at: Self.at(0))
        upload.durable(on: NodeID(2))
        upload.cancel()
        let actions = upload.takeActions()
        let peers = [2, 3, 4].map { NodeID($0) }
        #expect(actions == peers.flatMap { [.abort($0), .discard($0)] as [BodyUpload.Action] } + [.end])
    }

    @Test("While members change both halves must hold it")
    func joint() {
        var configuration = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)])
        configuration.outgoingVoters = [NodeID(1), NodeID(4), NodeID(5)]
        var upload = Self.upload(configuration)
        upload.finish(at: Self.at(1))
        upload.wait(for: .quorum)
        for node: UInt64 in [1, 2] { upload.durable(on: NodeID(node)) }
        var actions = upload.takeActions()
        #expect(actions.isEmpty)
        upload.durable(on: NodeID(5))
        actions = upload.takeActions()
        #expect(actions == [Self.held(by: 1, 2, 5)])
    }

    @Test("A write waits for a quorum's room, and for the others only as long as its patience lasts")
    func room() {
        var upload = Self.upload()
        upload.send(byteCount: 100, at: Self.at(1))
        upload.wait(for: .room)
        upload.accepted(50, by: NodeID(1), at: Self.at(2))
        // Time that a quorum needs is no patience with the others.
        upload.tick(after: 60, at: Self.at(2))
        upload.accepted(1, by: NodeID(2), at: Self.at(2))
        upload.tick(after: 49, at: Self.at(2))
        var actions = upload.takeActions()
        #expect(actions.isEmpty)
        upload.tick(after: 5, at: Self.at(2))
        actions = upload.takeActions()
        #expect(actions == Self.gaveUp(3, 4) + [Self.held()])
        // Without them both others are needed.
        upload.send(byteCount: 60, at: Self.at(3))
        upload.wait(for: .room)
        upload.tick(after: 60, at: Self.at(3))
        actions = upload.takeActions()
        #expect(actions.isEmpty)
    }

    @Test("A write never waits for a learner")
    func learner() {
        var upload = Self.upload()
        upload.send(byteCount: 100, at: Self.at(0))
        for node: UInt64 in 1...3 { upload.accepted(100, by: NodeID(node), at: Self.at(0)) }
        upload.wait(for: .room)
        let actions = upload.takeActions()
        #expect(actions == Self.gaveUp(4) + [Self.held()])
    }

    @Test("A distant voter has several windows, unless many uploads share them", arguments: [1, 8, 9])
    func windows(concurrentCount: Int) {
        var upload = Self.upload(windows: [NodeID(1): 1, NodeID(2): 4])
        upload.concurrentCount = concurrentCount
        #expect(upload.receivers == [NodeID(2)])
        upload.send(byteCount: 399, at: Self.at(0))
        upload.accepted(399, by: NodeID(1), at: Self.at(0))
        upload.wait(for: .room)
        let actions = upload.takeActions()
        #expect(actions == (concurrentCount <= 8 ? [Self.held()] : []))
        // The voter that was left out can take its place.
        upload.failed(on: NodeID(2), .noSpace)
        #expect(upload.chanceOfResending { _ in true } == .won)
    }

    @Test("Who takes nothing of what it has is given up; who has taken all is not")
    func stalls() {
        var upload = Self.upload()
        func tick(at milliseconds: UInt64) -> [BodyUpload.Action] {
            upload.tick(after: 0, at: Self.at(milliseconds))
            return upload.takeActions()
        }
        upload.send(byteCount: 10, at: Self.at(0))
        for node: UInt64 in [1, 2, 4] { upload.accepted(10, by: NodeID(node), at: Self.at(1)) }
        var actions = tick(at: 999)
        #expect(actions.isEmpty)
        actions = tick(at: 1_000)
        #expect(actions == Self.gaveUp(3))
        // The client was slow: their time begins with what comes next.
        upload.send(byteCount: 10, at: Self.at(60_000))
        actions = tick(at: 60_999)
        #expect(actions.isEmpty)
        for node: UInt64 in [1, 2, 4] { upload.accepted(20, by: NodeID(node), at: Self.at(60_999)) }
        upload.finish(at: Self.at(70_000))
        actions = tick(at: 70_999)
        #expect(actions.isEmpty)
        actions = tick(at: 71_000)
        #expect(actions == Self.gaveUp(1, 2, 4))
    }

    @Test("A replica that says what cannot be is given up")
    func nonsense() {
        var upload = Self.upload()
        upload.send(byteCount: 10, at: Self.at(0))
        upload.accepted(11, by: NodeID(2), at: Self.at(1))
        upload.durable(on: NodeID(3))
        upload.accepted(3, by: NodeID(9), at: Self.at(1))
        let actions = upload.takeActions()
        #expect(actions == Self.gaveUp(2, 3, because: .protocolViolation))
        #expect(upload.receivers == [NodeID(4)])
    }
}
