import BodyReplication
import Engines
import FileAccess
import Logging
import MetadataState
import NIOCore
import PeerTransport
import PromotionCore
import Raft
import ReplicaCore
import Synchronization

/// How a cluster and the reimaged machines of its members learn of each other. `Encounter` decides what follows.
extension RaftNode {
    /// See "Calls" in docs/formats/peer-frames.md.
    private static let probeCode: UInt8 = 129
    /// Many probes long, so that a slow link does not make the alert flap.
    private static let encounterMilliseconds: UInt64 = 30_000
    /// One is enough to alert, and peers must not fill the memory.
    private static let encounterCountMax = 8

    var clusterExistsReason: String {
        "this node is waiting to be added to a cluster that already exists. If its disk was lost, empty its directories and join with a token instead of a list of nodes. If that cluster is gone for good, delete \(RaftNodeConfiguration.clusterMarkName) from data_dir and restart (docs/troubleshooting/promotion.md#rebuild-a-site)"
    }

    /// The unrelated clusters that were met lately.
    var strangers: [ClusterID] { encounters.withLock { Array(Self.recent($0).keys) } }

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
        var answer = [Self.probeCode]
        answer.appendLittleEndian(cluster.rawValue)
        if yields(to: NodeID(caller.node)) { answer.appendLittleEndian(identity.incarnation.rawValue) }
        return answer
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
        guard !members.isEmpty, stopReason == nil, replica.local.version >= .sites else { return }
        let caller = configuration.caller(identity, in: replica.local.cluster, on: loop)
        let timeout = configuration.promotion.surveyMilliseconds
        for member in members {
            promotion.spawn { [self] promoter in
                let answer = await caller.call(PeerContact(member), [Self.probeCode], timeoutMilliseconds: timeout)
                var reader = BytesReader(answer ?? [])
                guard (try? reader.readUInt8()) == Self.probeCode, let cluster = try? reader.readUInt64() else { return }
                try? await loop.submit { [self] in meet(member.node, of: ClusterID(cluster)) }.get()
                guard let incarnation = try? reader.readUInt64(), await promoter.isCurrent(),
                    await promoter.onLoop({ $0.claims(member) }) == true, let own = await promoter.report(),
                    let claimed = own.cluster
                else { return }
                var claim = [Self.probeCode]
                for number in [claimed.rawValue, own.node.rawValue] { claim.appendLittleEndian(number) }
                let found = Member(NodeIdentity(member.node, Incarnation(incarnation)), address: member.address)
                _ = await caller.call(PeerContact(found), claim, timeoutMilliseconds: timeout)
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

    /// Nil: it is another call. The fence stays as it is, because the epochs of unrelated clusters must never meet.
    func answerClaim(_ question: [UInt8]) -> EventLoopFuture<[UInt8]>? {
        var reader = BytesReader(question)
        guard (try? reader.readUInt8()) == Self.probeCode, let cluster = try? ClusterID(reader.readUInt64()),
            let claimant = try? NodeID(reader.readUInt64()), strangers.contains(cluster)
        else { return nil }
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
        return loop.makeSucceededFuture([Self.probeCode])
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
