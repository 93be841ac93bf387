import Raft
import ReplicaCore
import Testing

@Suite("A member that does not answer at its recorded address is looked for at its configured one")
struct AddressSearchTests {
    private let cluster: TestCluster
    private let leader: TestNode
    private let member: TestNode
    private let configured: String

    /// The member is recorded at "new", and all configurations still have its first address.
    init() throws {
        let cluster = try TestCluster.reporting()
        let (leader, member) = (try #require(cluster.leader), try #require(cluster.followers.first))
        let token = cluster.command(.changeAddress(member.node, address: Array("new".utf8)), on: leader)
        try cluster.run { leader.commands[token] != nil }
        try cluster.settle()
        (self.cluster, self.leader, self.member, configured) = (cluster, leader, member, "node-\(member.node)")
    }

    private var dialled: String {
        String(decoding: leader.contacts.first { $0.node == member.node }?.address ?? [], as: UTF8.self)
    }

    private var recorded: String {
        String(decoding: leader.replica?.local.members.first { $0.node == member.node }?.address ?? [], as: UTF8.self)
    }

    /// Plays the leader's transport for five seconds.
    ///
    /// - Returns: the addresses that it was told to dial, in their order.
    @discardableResult
    private func dial(answering: Set<String>) -> [String] {
        var addresses = [dialled]
        var connected: String?
        for _ in 0..<50 {
            if connected != dialled {
                connected = answering.contains(dialled) ? dialled : nil
                leader.handle(
                    connected == nil ? .observed(.noConnection(member.node)) : .connected(member.node), at: cluster.now)
            }
            if addresses.last != dialled { addresses.append(dialled) }
            cluster.run(milliseconds: 100)
        }
        return addresses
    }

    private func restartMember() throws {
        member.crash()
        try member.begin(at: cluster.now)
        cluster.tellAddress(member)
    }

    @Test("The leader records the address at which it has found a member that started there")
    func recordsIt() throws {
        try restartMember()
        #expect(dial(answering: [configured]) == ["new", configured, "new", configured])
        #expect(recorded == configured)
        #expect(cluster.problems(of: member) == [[], [], []])
        #expect(
            leader.notes.contains(
                .command(.changeAddress(member.node, address: Array(configured.utf8)), by: .configuration, .done)))
    }

    @Test("A member that has not moved yet is reached where it is, and its new address stays recorded")
    func notMovedYet() {
        dial(answering: [configured])
        #expect(dialled == configured && recorded == "new")
        #expect(cluster.problems(of: member) == [[.addressDiffers], [.addressDiffers], [.addressDiffers]])
        #expect(dial(answering: ["new"]) == [configured, "new"])
        #expect(cluster.problems(of: member) == [[], [], []])
    }

    @Test("An old configuration does not win when both addresses lead to the member")
    func bothAnswer() throws {
        try restartMember()
        try cluster.run {
            leader.handle(.observed(.noConnection(member.node)), at: cluster.now)
            return dialled == configured
        }
        #expect(dial(answering: [configured, "new"]) == [configured, "new"])
        #expect(recorded == "new")
    }

    @Test("An address that only the member itself names is not dialled")
    func onlyItsOwnWord() throws {
        try restartMember()
        member.handle(.observed(.ownAddress(Array("elsewhere".utf8))), at: cluster.now)
        cluster.run(milliseconds: 300)
        #expect(dial(answering: ["elsewhere"]) == ["new"])
        #expect(recorded == "new")
    }
}
