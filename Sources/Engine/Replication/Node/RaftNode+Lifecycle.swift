import BodyReplication
import Engines
import Logging
import MetadataState
package import NIOCore
import NIOPosix
import PeerTransport
import Raft
import RaftStorage
import ReplicaCore
import Synchronization

/// Starting a node, and the ways in which it ends.
extension RaftNode {
    /// Binds the peers' port and begins. - Returns: the address bound. - Throws: `RaftNodeError.transport`.
    package func start() async throws -> SocketAddress {
        do {
            let address = try await loop.flatSubmit { [self] in
                transport.answerStrayCall = { [unowned self] in answerStrayCall(from: $0) }
                return transport.start(
                    host: configuration.listenHost, port: configuration.listenPort, delegate: self,
                    bulkDelegate: bulkLanes, batchDelegate: bodies, admission: { [unowned self] in admission(of: $0) })
            }.get()
            try await loop.submit { [self] in
                hasStarted = true
                observeOwnAddress()
                scheduleTick()
                if let stopReason { stopped(stopReason) }
                act()
            }.get()
            bodies.start()
            return address
        } catch let error as PeerTransportError { throw RaftNodeError.transport(error) }
    }

    /// A configured peer may connect, so that a node that was alone hears of those it is to add.
    private func admission(of peer: PeerIdentity) -> PeerRefusal? {
        let node = NodeID(peer.node)
        // The leader that adds this node has to be heard, whichever it is; this node has promised nothing yet.
        if configuration.joins, replica.local.cluster == nil { return nil }
        if let member = replica.local.members.first(where: { $0.node == node }) {
            guard member.identity.incarnation.rawValue == peer.incarnation else { return .wrongIncarnation }
            // What was a member and is none would otherwise never learn it: the members do not dial it any more.
            let isMember = replica.local.core.configuration.members.contains(node)
            return isMember || transport.refusalByContacts(of: peer) == nil ? nil : .removed
        }
        if replica.local.hasDeparted(node) { return .removed }
        if configuration.nodes.contains(where: { $0.id == node }) { return nil }
        return transport.refusalByContacts(of: peer)
    }

    /// Hands leadership over, ends what waits, and closes everything, durably. Idempotent calls are the caller's business.
    package func close() async {
        await stopReplica()
        await closeStopped()
    }

    /// The first half of `close`. It fails every call that waits for a quorum, but leaves the threads and stores usable.
    func stopReplica() async {
        await handOver()
        post(.event(.stop))
    }

    /// - Parameter endTasks: waits for tasks that use the loop. No call of theirs waits for the replica or a peer by then.
    func closeStopped(endTasks: () async -> Void = {}) async {
        try? await loop.submit { [self] in timer.take()?.cancel() }.get()
        await bodies.close()
        try? await loop.flatSubmit { [self] in transport.close() }.get()
        await storeChecks.close()
        try? await fetchThread.shutdownGracefully()
        try? await snapshotThread.shutdownGracefully()
        // What follows blocks, and is followed by nothing.
        try? await NIOThreadPool.singleton.runIfActive { [self] in
            writer.close()
            applier.close()
        }
        closeInbox()
        await endTasks()
        try? await group.shutdownGracefully()
    }

    /// A leader that stops asks the voter that the plan prefers, or else the fittest one that has most, to take over. Its clients
    /// then wait for a round trip, not for an election.
    private func handOver() async {
        let successor: NodeID? = try? await loop.submit { [self] in
            guard replica.local.core.role == .leader else { return nil }
            if replica.local.topology.plan != nil {
                let preferred = replica.local.successors.first { replica.local.core.progress(of: $0)?.isActive == true }
                if let preferred { return preferred }
            }
            let voters = replica.local.core.configuration.voters.filter { !replica.local.isApplyStalled(on: $0) }
            return replica.local.core.peers.filter { $0.node != identity.node && $0.isActive && voters.contains($0.node) }
                .max { (replica.local.fitness(of: $1.node), $0.match) < (replica.local.fitness(of: $0.node), $1.match) }?.node
        }.get()
        if let successor { _ = await perform(.transferLeadership(to: successor)) }
    }

    func stopped(_ reason: StopReason) {
        stopReason = reason
        redirectLeaseCalls(nil)
        leadership.store(false, ordering: .relaxed)
        if case .shutdown = reason { return }
        publication.setCutOff(true)
        // A closed transport cannot start, so `start` does the rest.
        guard hasStarted else { return }
        if reason == .frozen || reason == .reopening {
            // The other survivors still call on the peer port.
            timer.take()?.cancel()
            return
        }
        if case .superseded = reason { removal.store(true, ordering: .relaxed) }
        if case .removed = reason { leave() }
        if case .diverged(let detail) = reason { remember(.diverged(detail)) }
        logger.critical("The replica has stopped: writes and linearizable reads will fail", metadata: ["reason": "\(reason)"])
        // Its peers shall notice at once.
        transport.close().whenComplete { _ in }
        timer.take()?.cancel()
    }

    /// The directory says so from now on, so that it is not started again as if nothing had happened.
    private func leave() {
        removal.store(true, ordering: .relaxed)
        let (identityFile, logger) = (identityFile, logger)
        onDisk { _ in
            do throws(NodeIdentityError) { _ = try identityFile.leave() } catch {
                logger.error("Failed to write the node identity", metadata: ["error": "\(error)"])
            }
        }
    }
}
