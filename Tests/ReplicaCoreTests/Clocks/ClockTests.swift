import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("The majority's clocks bound the time")
struct ClockTests {
    static let day: Int64 = 86_400_000

    @Test("One wrong clock dates nothing, and is named", arguments: [true, false], [day, -day, 5000])
    func oneWrong(isLeader: Bool, error: Int64) throws {
        let world = try ClockedCluster(3)
        let wrong = isLeader ? try world.leader : world.cluster.followers[0]
        world.errors[wrong.node] = error
        // First before any peer has measured the step, then after all have.
        for _ in 0..<2 {
            for node in world.cluster.nodes { #expect(try world.errorOfPut(on: node) == 0) }
            world.run(milliseconds: 500)
        }
        for node in world.cluster.nodes {
            let local = try #require(node.replica?.local)
            #expect(local.isClockOff == (node === wrong))
            for other in world.cluster.nodes { #expect(local.clockOffset(of: other.node) == (other === wrong ? error : 0)) }
        }
        world.errors = [:]
        world.run(milliseconds: 500)
        #expect(try world.errorOfPut(on: wrong) == 0)
        #expect(wrong.replica?.local.isClockOff == false)
        try world.cluster.expectSound()
    }

    @Test("Two wrong clocks of five date nothing, even if they agree")
    func twoOfFive() throws {
        let world = try ClockedCluster(5)
        world.errors = [try world.leader.node: Self.day, world.cluster.followers[0].node: Self.day]
        world.run(milliseconds: 500)
        for node in world.cluster.nodes { #expect(try world.errorOfPut(on: node) == 0) }
    }

    @Test("A date near the majority's is left alone")
    func tolerance() throws {
        let world = try ClockedCluster(3)
        let node = world.cluster.followers[0]
        world.errors[node.node] = 200
        #expect(try world.errorOfPut(on: node) == 200)
    }

    @Test("When all clocks are set back, time follows", arguments: [1, 3])
    func allCorrected(count: Int) throws {
        let world = try ClockedCluster(count)
        for node in world.cluster.nodes { world.errors[node.node] = Self.day }
        world.run(milliseconds: 500)
        #expect(try world.errorOfPut(on: world.leader) == Self.day)
        world.errors = [:]
        world.run(milliseconds: 500)
        #expect(try world.errorOfPut(on: world.leader) == 0)
    }

    @Test("The last reading of a member that is down still decides between the others")
    func memberDown() throws {
        let world = try ClockedCluster(3)
        let (leader, down) = (try world.leader, world.cluster.followers[0])
        down.crash()
        world.errors[leader.node] = Self.day
        world.run(milliseconds: 30_000)
        // What it may have drifted in that time.
        #expect(try world.errorOfPut(on: leader) == 3)
        #expect(leader.replica?.local.isClockOff == true)
        #expect(leader.replica?.local.clockOffset(of: down.node) == nil)
    }

    @Test("A leader that has just started with a wrong clock waits until it can tell", arguments: [0, 1])
    func justStarted(heardCount: Int) throws {
        let world = try ClockedCluster(3)
        let (wrong, others) = try world.restartAsLeader(error: Self.day, hearing: heardCount)
        let tokens = try [wrong, others[0]].map { (node: $0, token: try world.put("\($0.node)", on: $0)) }
        world.run(milliseconds: 50)
        #expect(tokens.allSatisfy { $0.node.outcomes[$0.token] == nil })
        world.cluster.loses = { _ in false }
        world.run(milliseconds: 500)
        for (node, token) in tokens { #expect(abs(try world.date(of: token, on: node) - world.trueTime) <= 550) }
    }

    @Test("Two clocks that disagree, with no third one, stop no writes and make nothing expire")
    func undecided() throws {
        let world = try ClockedCluster(3)
        let (wrong, others) = try world.restartAsLeader(error: Self.day, hearing: 1)
        world.run(milliseconds: 1000)
        #expect(try world.errorOfPut(on: others[0]) == 0)
        let range = try #require(wrong.replica?.local.majorityClock?.range(at: world.cluster.now))
        #expect(range == UInt64(world.trueTime)...UInt64(world.trueTime + Self.day))
    }

    @Test("Answers that were held up, or are for an earlier start, do not turn time back")
    func lateAnswers() throws {
        let world = try ClockedCluster(3)
        let leader = try world.leader
        var held: [PeerEnvelope] = []
        world.cluster.loses = { envelope in
            guard envelope.to == leader.node, case .clockAnswer = envelope.message else { return false }
            held.append(envelope)
            return true
        }
        world.run(milliseconds: 5000)
        try #require(held.count > 4)
        for envelope in held.prefix(4) { leader.handle(.received(envelope), at: world.cluster.now) }
        for var envelope in held.suffix(2) {
            let request = ClockRequest(start: leader.start - 1, sentAt: world.cluster.now)
            envelope.message = .clockAnswer(ClockAnswer(request: request, milliseconds: 1))
            leader.handle(.received(envelope), at: world.cluster.now)
        }
        let now = UInt64(world.trueTime)
        #expect(leader.replica?.local.majorityClock?.range(at: world.cluster.now) == now...now)
    }
}

/// A cluster whose nodes are told what their wall clocks say.
private final class ClockedCluster {
    let cluster: TestCluster
    /// By how many milliseconds the clocks of these nodes are ahead.
    var errors: [NodeID: Int64] = [:]

    init(_ count: Int) throws {
        var settings = TestCluster.settings
        settings.version = .newest
        cluster = try TestCluster.ready(count, settings: settings)
        try cluster.run { [cluster] in cluster.nodes.allSatisfy { $0.replica?.local.version == .newest } }
        run(milliseconds: 500)
        // Their sessions are open from here on.
        for node in cluster.nodes { _ = try errorOfPut(on: node) }
    }

    var leader: TestNode { get throws { try #require(cluster.leader) } }
    var trueTime: Int64 { 1_800_000_000_000 + Int64(cluster.now.nanoseconds / 1_000_000) }

    private func clock(of node: TestNode) -> UInt64 { UInt64(trueTime + errors[node.node, default: 0]) }

    private func tellClocks() {
        for node in cluster.nodes { node.handle(.wallClock(milliseconds: clock(of: node)), at: cluster.now) }
    }

    func run(milliseconds: UInt64) {
        for _ in 0..<milliseconds / TestCluster.tickMilliseconds {
            tellClocks()
            cluster.tick()
        }
    }

    /// Restarts a follower with a wrong clock and makes it the leader. It learns the clocks of the first so many of the others.
    func restartAsLeader(error: Int64, hearing count: Int) throws -> (wrong: TestNode, others: [TestNode]) {
        let wrong = cluster.followers[0]
        let others = cluster.nodes.filter { $0 !== wrong }
        let unheard = others.dropFirst(count).map(\.node)
        cluster.loses = { envelope in
            guard case .clockAnswer = envelope.message else { return false }
            return envelope.to == wrong.node && unheard.contains(envelope.from.node)
        }
        wrong.crash()
        errors[wrong.node] = error
        try wrong.begin(at: cluster.now)
        run(milliseconds: 100)
        _ = cluster.command(.transferLeadership(to: wrong.node), on: try leader)
        run(milliseconds: 100)
        try #require(wrong.isLeader)
        return (wrong, others)
    }

    /// Dated by the node's own clock.
    func put(_ key: String, on node: TestNode) throws -> RequestToken {
        let bytes = try TestOperations.put(key, 1)
        var operation = try MetadataOperation(decoding: bytes.span)
        operation.timestamp = clock(of: node)
        return cluster.propose(operation.encoded, on: node)
    }

    func date(of token: RequestToken, on node: TestNode) throws -> Int64 {
        var date: UInt64?
        if case .committed(_, .change(.success(.put(let result))))? = node.outcomes[token] {
            date = result.lastModifiedMilliseconds
        }
        return Int64(try #require(date, "\(String(describing: node.outcomes[token]))"))
    }

    /// How far ahead of the true time a put on that node is dated.
    func errorOfPut(on node: TestNode) throws -> Int64 {
        tellClocks()
        let (token, time) = (try put("key", on: node), trueTime)
        try cluster.run { node.outcomes[token] != nil }
        return try date(of: token, on: node) - time
    }
}
