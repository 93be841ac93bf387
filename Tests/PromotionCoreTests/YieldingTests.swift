import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import Testing

@Suite("Which of two unrelated clusters stops")
struct YieldingTests {
    enum Event: CaseIterable {
        case beganWithData, restored, addedMember, addedReader, removedFounder, tookEpoch, reinstatedOffline
    }

    /// A cluster that two nodes have founded. The first one's id and address are also in use in the other cluster.
    struct History {
        let events: [Event]
        let genesis: Genesis
        let contested: NodeIdentity
        var report: MemberReport
        var restore = RestoreState()

        init(_ events: [Event], cluster: UInt64, secondFounder: UInt64 = 2) {
            func member(_ id: UInt64) -> Member { Member(NodeIdentity(NodeID(id), Incarnation(cluster))) }
            let epoch = Epoch(milliseconds: 1, revision: 1, random: 1)
            self.events = events
            contested = member(1).identity
            genesis = Genesis(
                cluster: ClusterID(cluster), index: LogIndex(events.contains(.beganWithData) ? 9 : 1),
                configuration: Configuration(), members: [member(1), member(secondFounder)])
            report = MemberReport(contested, cluster: genesis.cluster)
            report.members = genesis.members
            for event in events {
                switch event {
                case .beganWithData: break
                case .restored: restore.settled = LogIndex(9)
                case .addedMember: report.members.append(member(4))
                case .addedReader:
                    report.members.append(member(5))
                    report.readers = [NodeID(5)]
                case .removedFounder: report.members.removeFirst()
                case .tookEpoch: report.epoch = epoch
                case .reinstatedOffline: report.fence.decided = Mandate(genesis.cluster, epoch: epoch)
                }
            }
        }

        static func all(cluster: UInt64, secondFounder: UInt64) -> [History] {
            var subsets: [[Event]] = [[]]
            for event in Event.allCases { subsets += subsets.map { $0 + [event] } }
            return subsets.map { History($0, cluster: cluster, secondFounder: secondFounder) }
        }

        func has(_ any: Event...) -> Bool { any.contains(where: events.contains) }

        func stops(_ other: History) -> Bool {
            report.claims(contested, genesis: genesis, restore: restore)
                && report.members.contains { other.report.yields(to: $0.node, genesis: other.genesis, restore: other.restore) }
        }
    }

    @Test("In all pairs of histories, only an untouched cluster stops, and never both", arguments: [2, 3] as [UInt64])
    func pairs(secondFounder: UInt64) {
        let others = History.all(cluster: 2, secondFounder: secondFounder)
        let untouched: [[Event]] = [[], [.addedReader], [.removedFounder], [.addedReader, .removedFounder]]
        for own in History.all(cluster: 1, secondFounder: 2) {
            let stopped = others.filter(own.stops)
            let ownsMachine = own.has(.beganWithData, .restored, .addedMember) && !own.has(.removedFounder)
            let hasOtherNode = secondFounder != 2 || own.has(.addedMember, .addedReader)
            let expected = (own.has(.tookEpoch) || ownsMachine) && hasOtherNode ? untouched : []
            let stopsToo = stopped.contains { $0.stops(own) }
            #expect(stopped.map(\.events) == expected && !stopsToo, "\(own.events)")
        }
    }

    @Test("A tentative or superseded node claims nothing, and neither does a reader's place count")
    func withoutClaim() {
        let stray = History([], cluster: 2)
        let changes: [(inout MemberReport) -> Void] = [
            { $0.isTentative = true }, { $0.standing = .superseded(by: ClusterID(3)) }, { $0.readers = [NodeID(1)] },
        ]
        for change in changes {
            var own = History([.addedMember], cluster: 1)
            change(&own.report)
            #expect(!own.stops(stray))
        }
    }
}
