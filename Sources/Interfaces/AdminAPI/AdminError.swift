import AdminDocuments
package import HTTP1Server
package import NIOHTTP1
import Raft
import ReplicaCore

/// An answer that is no success: docs/admin-api.yaml lists the codes.
package struct AdminError: Error {
    package var status: HTTPResponseStatus
    package var code: String
    /// What is wrong, and what to do.
    package var message: String
    /// For the log, where the message does not tell it.
    package var cause: String?
    var headers: HTTPResponseHeaders = [:]

    package init(_ status: HTTPResponseStatus, _ code: String, _ message: String, headers: HTTPResponseHeaders = [:]) {
        self.status = status
        self.code = code
        self.message = message
        self.headers = headers
    }

    package static func malformed(_ message: String) -> AdminError { AdminError(.badRequest, "MalformedRequest", message) }

    static let notInCluster = AdminError(
        .notFound, "NotFound", "This node is not part of a cluster (engine_type: local). See /metadata/status for its state.")
}

extension AdminError {
    /// Of a command that was refused: nothing has changed, unless the message says so.
    init(_ refusal: CommandRefusal) {
        switch refusal {
        case .notLeader(nil):
            self.init(
                .serviceUnavailable, "NoLeader",
                "This node does not know of a leader. Nothing was changed. Check GET /metadata/status: a majority of the voters must be running and able to reach each other. If they are lost, see docs/troubleshooting/lose-the-quorum.md."
            )
        case .notLeader(let leader?):
            self.init(
                .serviceUnavailable, "NoLeader",
                "Node \(leader) is the leader but did not accept the command. Nothing was changed: try again.")
        case .busy:
            self.init(
                .conflict, "Busy",
                "Another operation of this kind is in progress. Nothing was changed. Try again when it has finished; GET /metadata/status on the leader shows its progress."
            )
        case .alreadyVoter(let node):
            self.init(.conflict, "AlreadyMember", "Node \(node) is already a member. Nothing was changed.")
        case .notMember(let node):
            self.init(
                .notFound, "NoSuchNode",
                "Node \(node) is not a member of the cluster, or not a voter where one is needed, or its join was cancelled. Nothing was changed; `rustfs-admin metadata status` lists the members."
            )
        case .identityTaken(let node, _):
            self.init(
                .conflict, "IdentityTaken",
                "The id \(node) is permanently bound to another disk, which may hold votes and entries that a new disk lacks. Give the new node an id that was never used."
            )
        case .outdated(let node):
            self.init(
                .conflict, "OutdatedDisk",
                "Node \(node) was a member before a snapshot was restored. It never received that snapshot, and the file is gone. Start a node with an empty data directory and an id that was never used in its place."
            )
        case .notEmpty(let node):
            self.init(
                .conflict, "NotEmpty",
                "Node \(node) belongs to another cluster or has data of its own. Start it with an empty data directory and metadata.replication.join: true."
            )
        case .unreachable(let node):
            self.init(
                .conflict, "NodeUnreachable",
                "Node \(node) did not respond in time, and the members are the same as before. It must be reachable at that address and run with metadata.replication.join: true, an empty data directory and all members in its list of nodes. If it says that it was removed, it also needs a new id."
            )
        case .unsupportedVersion(let node, let version):
            self.init(
                .conflict, "UnsupportedVersion",
                "Node \(node) supports cluster versions only up to \(version), which is older than the cluster's. Install the release that the members run."
            )
        case .didNotCatchUp(let node, let behind):
            self.init(
                .conflict, "DidNotCatchUp",
                "Node \(node) did not catch up in time (it lacked \(behind) log entries, or object bodies) and was removed again. Check its disk and network, then add it with an empty data directory and a new id."
            )
        case .bodiesLacking(let count):
            let what = count.map { "\($0) large objects" } ?? "an unknown number of large objects"
            self.init(
                .conflict, "BodiesLacking",
                "Without the node, \(what) would be held by less than a majority. Nothing was changed: wait until bodies_missing is 0 on the other nodes, or accept the loss with force."
            )
        case .change(.losesQuorum(let active, let needed)):
            self.init(
                .conflict, "LosesQuorum",
                "Only \(active) of the remaining voters are alive, and \(needed) are needed. Nothing was changed: start the dead ones or replace them first."
            )
        case .change(.underWay), .change(.proposal(.transferring)), .change(.proposal(.tooMuchUncommitted)):
            self.init(.busy)
        case .change(.proposal(.notLeader)), .change(.proposal(.removed)), .transfer(.notLeader): self.init(.notLeader(nil))
        case .change(let refusal): self.init(.other(refusal.description))
        case .transfer(.notVoter(let node)):
            self.init(
                .notFound, "NoSuchNode",
                "Node \(node) is not a voter and cannot become the leader. Nothing was changed; `rustfs-admin metadata status` lists the members."
            )
        case .transfer(.inactive(let node)):
            self.init(
                .conflict, "NodeUnreachable",
                "Node \(node) is not responding and cannot become the leader. Nothing was changed.")
        case .notTakenOver:
            self.init(
                .conflict, "NotTakenOver",
                "The node did not take over in time, or another one did. Check which node is the leader, and try again.")
        case .snapshotFailed(let detail):
            self.init(.internalServerError, "SnapshotFailed", "The snapshot could not be taken: \(detail)")
        case .tooManyMembers:
            self.init(
                .conflict, "TooManyMembers", "The cluster already has the maximum number of members. Nothing was changed.")
        case .invalidAddress:
            self.init(.badRequest, "MalformedRequest", "The address is empty or longer than 255 bytes. Nothing was changed.")
        case .topology(let refusal): self.init(refusal)
        case .stopped(let reason):
            self.init(
                .serviceUnavailable, "NodeStopped", "This node has stopped: \(reason). Nothing was changed: try another node.")
        case .other(let text):
            self.init(.conflict, "Refused", "The cluster rejected the command: \(text). Nothing was changed.")
        }
    }

    init(_ refusal: TopologyRefusal) {
        let (status, code): (HTTPResponseStatus, String) =
            switch refusal.kind {
            case .invalid: (.badRequest, "MalformedRequest")
            case .conflict: (.conflict, "Refused")
            case .denied: (.forbidden, "InvalidJoinToken")
            case .notFound: (.notFound, "NotFound")
            case .notUpgraded: (.conflict, "UnsupportedVersion")
            }
        self.init(status, code, "\(refusal.description.asSentence) Nothing was changed.")
    }

    init(_ doubt: CommandDoubt) {
        let why =
            switch doubt {
            case .leadershipLost: "the leader was lost in the meantime"
            case .timedOut: "it did not finish in time and is still running"
            case .stopped(let reason): "this node stopped in the meantime: \(reason)"
            }
        self.init(
            .gatewayTimeout, AdminErrorDocument.unknownOutcome,
            "The command may still complete, fully or in part: \(why). Check GET /metadata/status; a retry resumes the command."
        )
    }
}

extension CommandOutcome {
    /// - Returns: itself, if it is not refused or in doubt.
    func success() throws(AdminError) -> CommandOutcome {
        switch self {
        case .refused(let refusal): throw AdminError(refusal)
        case .unknown(let doubt): throw AdminError(doubt)
        case .done, .snapshot, .verified, .joined: return self
        }
    }
}

extension String {
    /// With a capital and a period.
    package var asSentence: String { "\(prefix(1).uppercased())\(dropFirst())\(last == "." ? "" : ".")" }
}
