import BodyCore
import BodyIdentity
import Raft
import ReplicaCore
import Testing

/// The tens of a node's id are its site, and node 19 is a reader.
@Suite struct BodyPeersTests {
    private static let body = BodyID(origin: 1, sequence: 0)

    private func peers(of node: UInt64, voters: [UInt64] = [11, 12, 13], learners: [UInt64] = [19, 21, 22, 23]) -> BodyPeers {
        let configuration = Configuration(voters: voters.map { NodeID($0) }, learners: learners.map { NodeID($0) })
        let sites = Dictionary(uniqueKeysWithValues: configuration.members.map { ($0, "\($0.rawValue / 10)") })
        return BodyPeers(
            of: NodeID(node), in: configuration, readers: [NodeID(19)], sites: sites,
            roundTripMilliseconds: [NodeID(21): 80, NodeID(22): 5_000])
    }

    private func receivers(_ peers: BodyPeers, of id: BodyID = body, down: UInt64 = 0, all: Bool = false) -> [UInt64] {
        peers.receivers(of: id, includingAllVoters: all) { $0 != NodeID(down) }.keys.map(\.rawValue).sorted()
    }

    @Test("One node of a standby site is sent a body, and the others there leave it to that one", arguments: 0..<3)
    func standby(sequence: Int) {
        let (id, importer) = (BodyID(origin: 1, sequence: UInt64(sequence)), UInt64(21 + sequence))
        #expect(receivers(peers(of: 11), of: id) == [11, 12, 13, importer])
        for node: UInt64 in 21...23 { #expect(peers(of: node).leavesImport(of: id) { _ in true } == (node != importer)) }
    }

    @Test("The next node takes the place of an importer that is down")
    func importerDown() {
        #expect(receivers(peers(of: 11), down: 21) == [11, 12, 13, 22])
        #expect(!peers(of: 22).leavesImport(of: Self.body) { $0 != NodeID(21) })
    }

    @Test("The receivers are a quorum even if one of them fails")
    func spare() {
        let five = peers(of: 11, voters: [11, 12, 21, 22, 31], learners: [])
        #expect(receivers(five) == [11, 12, 21, 31])
        #expect(receivers(five, down: 12) == [11, 12, 21, 22, 31])
        #expect(receivers(five, all: true) == [11, 12, 21, 22, 31])
        #expect(receivers(peers(of: 11, voters: [11, 12, 21, 22], learners: [])) == [11, 12, 21, 22])
    }

    @Test("In a single site every member is sent every body, and fetches for itself")
    func oneSite() {
        let single = peers(of: 12, learners: [14])
        #expect(receivers(single, down: 13) == [11, 12, 13, 14])
        #expect(!single.leavesImport(of: Self.body) { _ in true })
    }

    @Test("The own site is asked first, and a reader neither receives nor is asked")
    func sources() {
        let all = peers(of: 21).sources(isNearOnly: false) { $0.shuffled() }.map { $0.rawValue / 10 }
        let near = peers(of: 21).sources(isNearOnly: true) { $0.shuffled() }.sorted()
        #expect(all == [2, 2, 1, 1, 1])
        #expect(near == [NodeID(22), NodeID(23)])
        #expect(receivers(peers(of: 19)) == [11, 12, 13, 21])
        #expect(peers(of: 19).isReader && !peers(of: 19).keepsBodies)
    }

    @Test("The window grows with the round trip, up to a bound")
    func windows() {
        let counts: [Int] = [NodeID(12), NodeID(21), NodeID(22)].map { peers(of: 11).windowCount(to: $0) }
        #expect(counts == [1, 11, 12])
    }
}
