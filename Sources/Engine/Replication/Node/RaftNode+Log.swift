import BodyCore
import BodyReplication
import Engines
import Logging
import MetadataState
import NIOPosix
import PeerTransport
import Raft
import RaftStorage
import ReplicaCore
import Synchronization

extension RaftNode {
    func perform(_ action: LogPipeline.Action) {
        switch action {
        case .write(let batch, let number):
            // A failed log says so by itself.
            try? writer.submit(batch, token: number)
        case .keep(let index): writer.setRetentionFloor(index)
        case .join(let cluster): join(cluster)
        case .found(let genesis): applier.submit(.found(genesis))
        case .install(let id): applier.submit(.install(id))
        case .publish:
            do throws(MetadataReadError) {
                try applier.publishReplaced()
                logger.notice("Installed a snapshot", metadata: ["index": "\(applier.published?.index ?? 0)"])
            } catch { handle(.installFailed(detail: "the installed state cannot be read: \(error)")) }
        case .tell(let event):
            handle(event)
            if case .installed = event { publishTopology() }
            if case .founded = event { publishEpoch() }
        }
    }

    private func publishTopology() {
        let topology = replica.local.topology
        publishedTopology.withLock { $0 = topology }
        publishEpoch()
        bodies.configure(BodyPeers(replica.local))
    }

    // MARK: The log's thread

    func take(_ event: LogWriter.Event) {
        switch event {
        case .durable(let number): log.durable(upTo: number)
        case .waitsForSpace(let isWaiting):
            if isWaiting {
                logger.error("The disk of the Raft log is full: writes are blocked")
            } else {
                logger.notice("The disk of the Raft log has space again")
            }
        case .failed(let error): handle(.logFailed(detail: "\(error)"))
        }
    }

    // MARK: The applier's thread

    func take(_ event: Applier.Event) {
        switch event {
        case .applied(let report):
            log.applied(upTo: report.index)
            handle(.applied(report))
            if report.topology != nil { publishTopology() }
            if report.version != nil { publishEpoch() }
        case .applyFailed(let failure):
            // The next start rebuilds the store, where it would otherwise fail at the same entry.
            if case .store(let cause) = failure, cause.isDamage { remember(.damaged(cause.description)) }
            handle(.applyFailed(failure))
        case .founded: log.finished()
        case .installed(let state): log.installed(state)
        case .failed(let detail): handle(.installFailed(detail: detail))
        }
    }

    // MARK: The identity

    private func join(_ cluster: ClusterID) {
        let identityFile = identityFile
        snapshotThread.submit { [self] state in
            guard case .active = state else { return }
            do throws(NodeIdentityError) {
                _ = try identityFile.join(cluster)
                post(.joined(.success(cluster)))
            } catch { post(.joined(.failure(error))) }
        }
    }

    func joined(_ cluster: ClusterID) {
        transport.join(cluster: cluster.rawValue)
        publishEpoch()
        publication.join(cluster: cluster.rawValue)
        log.finished()
    }

    // MARK: Old entries

    func fetch(_ fetch: LogFetch) {
        fetchThread.submit { [self] state in
            guard case .active = state else { return }
            do throws(LogError) {
                let entries = try writer.entries(from: fetch.first, through: fetch.last, byteCountMax: fetch.byteCountMax)
                post(.event(.logFetched(fetch, entries)))
            } catch {
                switch error {
                case .compacted, .beyondEnd: post(.event(.logFetched(fetch, [])))
                case .file, .failed, .refused, .noSpace, .entryTooLarge, .closed:
                    post(.event(.logFailed(detail: "entries cannot be read: \(error)")))
                }
            }
        }
    }
}
