/// `GET /metadata/lag`: how far every member is.
package struct LagDocument: Codable, Sendable, Equatable {
    package struct Node: Codable, Sendable, Equatable {
        package var id: UInt64
        package var role: String
        package var status: String
        package var appliedIndex: UInt64?
        package var lagEntries: UInt64?
        /// In milliseconds.
        package var lagMs: UInt64?

    }

    /// Who answers.
    package var nodeId: UInt64
    package var leaderId: UInt64?
    package var commitIndex: UInt64
    package var nodes: [Node]

    package init(_ status: ClusterStatusDocument) {
        (nodeId, leaderId, commitIndex) = (status.nodeId, status.leaderId, status.commitIndex)
        nodes = status.nodes.map { node in
            Node(
                id: node.id, role: node.role, status: node.status, appliedIndex: node.appliedIndex, lagEntries: node.lagEntries,
                lagMs: node.lagMs)
        }
    }
}

/// `GET /metadata/verify`: the digests of all members' states at one index of the log.
package struct VerificationDocument: Codable, Sendable, Equatable {
    package struct Node: Codable, Sendable, Equatable {
        package var id: UInt64
        /// 32 hexadecimal digits; nil: it did not tell.
        package var digest: String?
        /// Whether it is the digest of most members.
        package var agrees: Bool?
        /// Only in a deep verification, or if a single node knows of damage.
        package var records: Records?
        /// Of the body files, and only on a single node.
        package var bodies: Records?

        package init(id: UInt64, digest: String?, agrees: Bool?) {
            self.id = id
            self.digest = digest
            self.agrees = agrees
        }
    }

    /// Whether a member's stored records add up to its digest, and agree with each other.
    package enum Records: String, Codable, Sendable {
        case sound
        case damaged
        /// The time was over before its check was.
        case checking
        /// It is not heard from.
        case unknown
    }

    package enum Verdict: String, Codable, Sendable {
        /// All members have the same state.
        case equal
        /// Those that have told have; not all have told.
        case incomplete
        case different
    }

    package var index: UInt64
    package var verdict: Verdict
    /// Both are nil in a cluster.
    package var singleNode: Bool?
    package var damagedObjects: [LostObjectDocument]?
    package var nodes: [Node]

    package init(index: UInt64, verdict: Verdict, nodes: [Node]) {
        self.index = index
        self.verdict = verdict
        self.nodes = nodes
    }
}

/// The body of `POST /metadata/nodes` and `POST /metadata/nodes/{id}/replace`.
package struct NewNodeRequest: Codable, Sendable, Equatable {
    package var id: UInt64
    /// `host:port`, where the other nodes reach it.
    package var address: String

    package init(id: UInt64, address: String) {
        self.id = id
        self.address = address
    }
}

/// The body of `PUT /metadata/nodes/{id}/address`.
package struct AddressRequest: Codable, Sendable, Equatable {
    package var address: String

    package init(address: String) {
        self.address = address
    }
}

/// The body of `POST /metadata/leadership`.
package struct LeadershipRequest: Codable, Sendable, Equatable {
    package var to: UInt64

    package init(to: UInt64) {
        self.to = to
    }
}

/// What a command has come to.
package struct OutcomeDocument: Codable, Sendable, Equatable {
    package var outcome: String

    package static let done = OutcomeDocument(outcome: "done")
}

/// Every answer that is no success.
package struct AdminErrorDocument: Codable, Sendable, Equatable {
    package var code: String
    /// What is wrong, and what to do.
    package var message: String

    package init(code: String, message: String) {
        self.code = code
        self.message = message
    }

    /// The code of a command of which it is not known what it will come to.
    package static let unknownOutcome = "UnknownOutcome"
}

/// How a node is, whether it is alone or in a cluster.
package struct NodeStateDocument: Encodable, Sendable {
    /// Of the program.
    package var version: String
    /// Why it serves no requests; nil: it does.
    package var notReady: String?
    package var cluster: ClusterStatusDocument?
    /// In place of `cluster` on a single node.
    package var single: ClusterStatusDocument?
    package var disks: [DiskDocument]?
    package var certificates: [CertificateDocument]?
    package var snapshot: SnapshotExportDocument?
    package var restore: RestoreDocument?

    package init(version: String) { self.version = version }
}
