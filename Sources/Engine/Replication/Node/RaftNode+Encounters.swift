import BodyReplication
import FileAccess
import Logging
import MetadataState
import NIOCore
import PeerTransport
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
        "this node is waiting to be added to a cluster that already exists. If its disk was lost, empty its directories and join with a token instead of a list of nodes. If that cluster is gone for good, delete \(RaftNodeConfiguration.clusterMarkName) from data_dir and restart (docs/operations/sites.md#rebuild-a-site)"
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
                "Two unrelated clusters claim the same node, and neither will stop: keep the one with your data, and rebuild the nodes of the other (docs/operations/sites.md#rebuild-a-site)",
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
        return answer
    }

    /// Runs until it is cancelled. Unlike the notices, it does not wait for members that hang, so it reaches an empty node within
    /// that node's wait.
    func probeFormerMembers() async {
        repeat {
            try? await loop.submit { [self] in probe(replica.local.formerMembers) }.get()
        } while (try? await Task.sleep(for: .milliseconds(configuration.transport.retryMillisecondsMax))) != nil
    }

    /// Asks whether other disks have taken these members' places.
    func probe(_ members: [Member]) {
        guard !members.isEmpty, stopReason == nil, replica.local.version >= .sites else { return }
        let caller = configuration.caller(identity, in: replica.local.cluster, on: loop)
        let timeout = configuration.promotion.surveyMilliseconds
        for member in members {
            promotion.spawn { [self] _ in
                let answer = await caller.call(PeerContact(member), [Self.probeCode], timeoutMilliseconds: timeout)
                var reader = BytesReader(answer ?? [])
                guard (try? reader.readUInt8()) == Self.probeCode, let cluster = try? reader.readUInt64() else { return }
                try? await loop.submit { [self] in meet(member.node, of: ClusterID(cluster)) }.get()
            }
        }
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
