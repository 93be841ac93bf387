import Logging
import MetadataState
import PeerTransport
import Raft
import ReplicaCore

/// What the replica wants an operator to know, not oftener than an operator wants to read it.
struct NoteGate {
    private static let spacingMilliseconds: UInt64 = 10_000
    private static let countMax = 256

    private var noted: [ReplicaNote: ClockReading] = [:]

    mutating func isNews(_ note: ReplicaNote, at now: ClockReading) -> Bool {
        // An audit has every command.
        if case .command = note { return true }
        // The replica notes each of these once.
        if case .problem = note { return true }
        if case .decision = note { return true }
        if let last = noted[note], now.milliseconds(since: last) < Self.spacingMilliseconds { return false }
        if noted.count >= Self.countMax { noted = [:] }
        noted[note] = now
        return true
    }
}

extension RaftNode {
    func write(_ note: ReplicaNote) {
        switch note {
        case .invalidMessage(let sender, let error):
            logger.warning("A peer violated the protocol", metadata: ["peer": "\(sender.rawValue)", "error": "\(error)"])
        case .malformedForward(let sender):
            logger.warning("A peer forwarded a malformed command", metadata: ["peer": "\(sender.rawValue)"])
        case .refusedPeer(let peer, let refusal):
            logger.warning(
                "Rejected a peer", metadata: ["peer": "\(peer.node.rawValue)", "reason": "\(refusal)"])
        case .refusedBy(let peer, let refusal):
            logger.warning("A peer rejected this node", metadata: ["peer": "\(peer.rawValue)", "reason": "\(refusal)"])
        case .outdatedPeer(let peer, let version):
            logger.error(
                "Ignoring a peer that is too old for this release; upgrade it, or raise its cluster_version_max",
                metadata: ["peer": "\(peer.rawValue)", "supports": "\(version)", "needed": "\(ClusterVersion.oldestServed)"])
        case .diskStalled(let milliseconds):
            logger.error("The disk of the Raft log is not responding", metadata: ["milliseconds": "\(milliseconds)"])
        case .diskRecovered: logger.notice("The disk of the Raft log is responding again")
        case .handsOver(let successor, let fitness):
            logger.warning(
                "Handing the leadership over to a fitter node",
                metadata: ["to": "\(successor)", "fitness": "\(fitness.rawValue)"])
        case .problem(let node, let problem, let isOver): write(problem, of: node, isOver: isOver)
        case .snapshotSendFailed(let receiver, let result):
            logger.warning(
                "A snapshot could not be sent",
                metadata: ["peer": "\(receiver.rawValue)", "answer": "\(result.map { "\($0)" } ?? "none")"])
        case .catchUpAbandoned(let nodes, let byteCount, let isShortOfSpace):
            let remedy = isShortOfSpace ? "free up space on the log's disk" : "raise snapshot_rate_mib or reduce the write load"
            logger.warning(
                "The log grew too large while a node was catching up; it will start over with a newer snapshot",
                metadata: ["peers": "\(nodes.map(\.rawValue))", "bytes": "\(byteCount)", "remedy": "\(remedy)"])
        case .snapshotReceptionFailed(let failure):
            logger.warning("A snapshot could not be received", metadata: ["error": "\(failure)"])
        case .snapshotFailed(let detail): logger.error("A snapshot could not be taken", metadata: ["error": "\(detail)"])
        case .storeCheckFailed(let detail):
            logger.warning("Failed to check the store; will retry", metadata: ["error": "\(detail)"])
        case .sessionExpired(let session):
            logger.warning("This node's session expired; starting a new one", metadata: ["start": "\(session.start)"])
        case .decision(let decision):
            logger.notice(
                "The autopilot made a decision", metadata: ["action": "\(decision.action)", "reason": "\(decision.reason)"])
        case .bootstrap(let state): write(state)
        case .command(let command, let author, let outcome): audit(command, author, outcome)
        }
    }

    private func write(_ problem: NodeProblem, of node: NodeID, isOver: Bool) {
        var metadata: Logger.Metadata = ["member": "\(node.rawValue)", "problem": "\(problem.name)"]
        if isOver { return logger.notice("A member's problem is resolved", metadata: metadata) }
        metadata["explanation"] = "\(problem.explanation)"
        if let trouble = transport.trouble(with: node.rawValue) { metadata["connection_error"] = "\(trouble)" }
        logger.warning("A member is not healthy", metadata: metadata)
    }

    /// In the words in which the administration interface audits what operators ask of this node.
    private func audit(_ command: OperatorCommand, _ author: CommandAuthor, _ outcome: CommandOutcome) {
        var metadata = command.audit
        switch author {
        case .peer(let peer):
            metadata["by"] = "node \(peer.node.rawValue), disk \(peer.incarnation.rawValue)"
            metadata["from"] = "\(transport.address(of: peer.node.rawValue) ?? "unknown")"
        case .configuration: metadata["by"] = "the configuration"
        }
        switch outcome {
        case .done, .snapshot, .verified: metadata["outcome"] = "done"
        case .joined(let grant): metadata["outcome"] = "joined as node \(grant.node.rawValue)"
        case .refused(let refusal): metadata["outcome"] = "refused: \(refusal)"
        case .unknown(let doubt): metadata["outcome"] = "unknown: \(doubt)"
        }
        // The source makes it an audit line. This module does not import Telemetry, which has `Logger.audit`.
        logger.notice("administration", metadata: metadata, source: "audit")
    }

    private func write(_ state: BootstrapState) {
        switch state {
        case .gathering(let missing):
            logger.info(
                "Waiting for the initial members of the cluster",
                metadata: ["missing": "\(missing.map(\.rawValue))"])
        case .differentConfiguration(let node):
            logger.error(
                "A peer is configured with a different node list: the cluster cannot bootstrap until the lists match",
                metadata: ["peer": "\(node.rawValue)"])
        case .twoDisks(let node):
            logger.error(
                "Two disks claim the same node id: restart this node once only one of them remains",
                metadata: ["peer": "\(node.rawValue)"])
        case .withData(let obstacle):
            logger.log(
                level: obstacle.isPassing ? .notice : .error, "This node has data and cannot bootstrap a cluster yet",
                metadata: ["reason": "\(obstacle)"])
        case .clusterExists:
            logger.notice(
                "This node is empty and is waiting to be added to the cluster", metadata: ["reason": "\(clusterExistsReason)"])
        case .founding: logger.notice("Bootstrapped the cluster")
        case .waiting: logger.notice("This node is empty and is waiting to be added to the cluster")
        }
    }
}

extension OperatorCommand {
    /// The action, and whom it is about.
    fileprivate var audit: Logger.Metadata {
        func about(_ node: NodeID, _ action: Action, address: [UInt8]? = nil) -> Logger.Metadata {
            var metadata: Logger.Metadata = ["action": "\(action.rawValue)", "node": "\(node.rawValue)"]
            if let address { metadata["address"] = "\(String(decoding: address, as: UTF8.self))" }
            return metadata
        }
        switch self {
        case .add(let node, let address): return about(node, .addNode, address: address)
        case .remove(let node, _): return about(node, .removeNode)
        case .replace(let old, let new, let address):
            return about(old, .replaceNode, address: address).merging(["new_node": "\(new.rawValue)"]) { $1 }
        case .changeAddress(let node, let address): return about(node, .changeAddress, address: address)
        case .transferLeadership(let node): return about(node, .transferLeadership)
        case .verify: return ["action": "\(Action.verify.rawValue)"]
        case .takeSnapshot: return ["action": "\(Action.takeSnapshot.rawValue)"]
        case .changeTopology(.addToken(let token, _)):
            return ["action": "\(Action.changeTopology.rawValue)", "change": "addToken(id: \(token.id))"]
        case .changeTopology(let change): return ["action": "\(Action.changeTopology.rawValue)", "change": "\(change)"]
        case .setVoters(let nodes): return ["action": "\(Action.setVoters.rawValue)", "nodes": "\(nodes.map(\.rawValue))"]
        case .switchSite(let site): return ["action": "\(Action.switchSite.rawValue)", "site": "\(site)"]
        case .join(let request):
            return ["action": "\(Action.join.rawValue)", "address": "\(String(decoding: request.address, as: UTF8.self))"]
        case .leave(let node): return about(node, .leave)
        }
    }
}
