import BodyReplication
import Engines
import FileAccess
import Logging
import MetadataState
import NIOCore
import PeerTransport
import PromotionCore
import Raft
package import ReplicaCore
import Synchronization

/// How a cluster and the reimaged machines of its members learn of each other. `Encounter` decides what follows.
extension RaftNode {
    /// Many probes long, so that a slow link does not make the alert flap.
    private static let encounterMilliseconds: UInt64 = 30_000
    /// One is enough to alert, and peers must not fill the memory.
    private static let encounterCountMax = 8

    var clusterExistsReason: String {
        "this node is waiting to be added to a cluster that already exists. If its disk was lost, empty its directories and join with a token instead of a list of nodes. If that cluster is gone for good, delete \(RaftNodeConfiguration.clusterMarkName) from data_dir and restart (docs/troubleshooting/promotion.md#rebuild-a-site)"
    }

    /// The unrelated clusters that were met lately.
    package var rivals: [ClusterID] { encounters.withLock { Self.recent($0).keys.sorted { $0.rawValue < $1.rawValue } } }

    private static func recent(_ encounters: [ClusterID: ClockReading]) -> [ClusterID: ClockReading] {
        encounters.filter { BootClock.now.milliseconds(since: $0.value) < encounterMilliseconds }
    }

    func meet(_ peer: NodeID, of other: ClusterID?) {
        switch replica.local.encounter(with: other) {
        case .nothing: break
        case .barsBootstrap:
            handle(.mistaken)
            actSoon()
        case .rival(let cluster):
            let isNews = encounters.withLock { known in
                known = Self.recent(known)
                guard known[cluster] != nil || known.count < Self.encounterCountMax else { return false }
                return known.updateValue(BootClock.now, forKey: cluster) == nil
            }
            guard isNews else { return }
            logger.critical(
                "Two unrelated clusters claim the same node, and both may accept writes: keep the one with your data, and rebuild the nodes of the other (docs/troubleshooting/promotion.md#rebuild-a-site)",
                metadata: ["cluster": "\(cluster)", "node": "\(peer)"])
        }
    }

    func rememberCluster() {
        onDisk { [configuration] _ in
            do throws(FileSystemError) {
                try configuration.fileSystem.replaceFile(
                    configuration.clusterMarkPath, in: configuration.dataDirectory, with: [])
            } catch { configuration.logger.error("Failed to record that a cluster exists", metadata: ["error": "\(error)"]) }
        }
    }

    // MARK: Probes

    func answerStrayCall(from caller: PeerIdentity) -> [UInt8]? {
        meet(NodeID(caller.node), of: caller.cluster.map { ClusterID($0) })
        guard stopReason == nil, let cluster = replica.local.cluster else { return nil }
        return ProbeAnswer(cluster: cluster, yielding: yields(to: NodeID(caller.node)) ? identity.incarnation : nil).encoded()
    }

    /// Unlike the notices, it does not wait for members that hang, so it reaches an empty node within
    /// that node's wait.
    var probeWorker: Worker {
        Worker("fence-probes", WorkerSchedule(every: .milliseconds(configuration.transport.retryMillisecondsMax))) { [self] _ in
            try? await loop.submit { [self] in probe(replica.local.formerMembers) }.get()
            return .idle
        }
    }

    /// Asks whether other disks have taken these members' places.
    func probe(_ members: [Member]) {
        guard !members.isEmpty, stopReason == nil else { return }
        let caller = configuration.caller(identity, in: replica.local.cluster, on: loop)
        let timeout = configuration.promotion.surveyMilliseconds
        for member in members {
            promotion.spawn { [self] promoter in
                let bytes = await caller.call(PeerContact(member), MemberCall.probe.encoded(), timeoutMilliseconds: timeout)
                guard let bytes, let answer = try? ProbeAnswer(decoding: bytes) else { return }
                try? await loop.submit { [self] in meet(member.node, of: answer.cluster) }.get()
                guard let incarnation = answer.yielding, await promoter.isCurrent(),
                    await promoter.onLoop({ $0.claims(member) }) == true, let cluster = await promoter.report()?.cluster
                else { return }
                let demand = MemberCall.demandToYield(to: cluster, claimant: identity.node)
                let found = Member(NodeIdentity(member.node, incarnation), address: member.address)
                _ = await caller.call(PeerContact(found), demand.encoded(), timeoutMilliseconds: timeout)
            }
        }
    }

    // MARK: Claims

    private func claims(_ member: Member) -> Bool {
        memberReport().claims(member.identity, genesis: replica.local.genesis, restore: replica.local.restore)
    }

    private func yields(to claimant: NodeID) -> Bool {
        configuration.tls != nil
            && memberReport().yields(to: claimant, genesis: replica.local.genesis, restore: replica.local.restore)
    }

    /// The fence stays as it is, because the epochs of unrelated clusters must never meet.
    ///
    /// - Returns: false if this node has not met that cluster.
    func considerYielding(to cluster: ClusterID, _ claimant: NodeID) -> Bool {
        guard rivals.contains(cluster) else { return false }
        promotion.spawn { promoter in
            // The pause leaves the other members a quorum to confirm their states too.
            guard await promoter.isCurrent(),
                (try? await Task.sleep(for: .milliseconds(promoter.settings.noticeMilliseconds))) != nil
            else { return }
            await promoter.exclusively { own in
                guard await promoter.onLoop({ $0.yields(to: claimant) }) == true else { return nil }
                try await promoter.adopt(Stance(.superseded(by: cluster)), own)
                return nil
            }
        }
        return true
    }
}

extension Promoter {
    /// Whether the cluster has a quorum now, and this node has applied all that it has committed.
    fileprivate func isCurrent() async -> Bool {
        guard await report()?.leader != nil else { return false }
        return (try? await engine.view(.linearizable)) != nil
    }
}

extension RaftNodeConfiguration {
    /// See docs/formats/identity.md.
    fileprivate static let clusterMarkName = "CLUSTER_EXISTS"

    fileprivate var clusterMarkPath: String { "\(dataDirectory)/\(Self.clusterMarkName)" }

    /// Blocks.
    func hasMetCluster() throws -> Bool {
        do throws(FileSystemError) { return joins ? false : try fileSystem.exists(clusterMarkPath) } catch {
            throw RaftNodeError.identity(.fileSystem(error))
        }
    }
}
