package import Raft

/// What a log entry does to the topology. Durations count from the time that the leader gives the entry.
package enum TopologyChange: Hashable, Sendable {
    /// Nil turns the autopilot off.
    case setPlan(Plan?)
    /// Sets the plan only if it is still the one that the caller has read.
    indirect case amendPlan(from: Plan?, to: Plan?)
    /// `UInt64.max`: until it is resumed.
    case pause(milliseconds: UInt64)
    case resume
    /// `UInt64.max`: it never expires.
    case addToken(JoinToken, milliseconds: UInt64)
    case revokeToken(id: String)
    /// The leader fills in the start count.
    case drain(NodeID, start: UInt64 = 0)
    case undrain(NodeID)
    /// Nil restores the default.
    case setTenantWeight(String, UInt32?)
    case abandon(ClusterID)
    /// Also lifts the revisions. It has no effect unless the epoch is higher than the cluster's.
    case raiseEpoch(Epoch)

    // Only a leader makes the rest, on its own.

    /// The role stays what it is.
    case setProfile(NodeID, MemberProfile)
    case markSlow(NodeID, milliseconds: UInt64)
    case record(Decision)
    case admit(NodeID, MemberProfile, tokenHash: [UInt8], isAssigned: Bool)
    case chooseVoters
    /// Keeps the outside copies that a member may need after its removal. The topology itself does not change.
    case claimForRemoved

    /// Why no cluster would take this change from an operator.
    package var defect: String? {
        switch self {
        case .setPlan(let plan): return plan?.defect
        case .amendPlan(let old, let new): return new?.defect ?? old?.defect
        case .pause(let milliseconds): return milliseconds > 0 ? nil : "a pause must be longer than zero"
        case .addToken(let token, let milliseconds):
            guard token.hash.count == JoinToken.hashByteCount, token.nodes.isEmpty else { return "the token is malformed" }
            guard token.site.map(MemberProfile.isValid(name:)) ?? true else {
                return "a site's name must have \(MemberProfile.nameRule)"
            }
            guard (1...Int(UInt32.max)).contains(token.nodeCountMax ?? 1) else {
                return "max-nodes must be between 1 and \(UInt32.max)"
            }
            return milliseconds > 0 ? nil : "a token's lifetime must be longer than zero"
        case .revokeToken(let id):
            let isValid = id.utf8.count == 2 * JoinToken.idByteCount && id.allSatisfy { $0.isASCII && $0.isHexDigit }
            return isValid ? nil : "a token's id has \(2 * JoinToken.idByteCount) hexadecimal digits"
        case .setTenantWeight(let tenant, let weight):
            // Beyond ASCII, which strings are equal depends on the Unicode tables, which replicas need not share.
            guard tenant.utf8.count <= Topology.tenantByteCountMax, tenant.utf8.allSatisfy({ (0x20..<0x7F).contains($0) })
            else {
                return "a tenant must have at most \(Topology.tenantByteCountMax) printable ASCII characters"
            }
            guard let kind = ["user:", "role:", "bucket:"].first(where: { tenant.hasPrefix($0) }) else {
                return "a tenant is user:NAME, role:NAME or bucket:NAME"
            }
            let name = tenant.dropFirst(kind.count)
            guard !name.isEmpty, name != "*", !name.hasPrefix("arn:") else {
                return "a tenant needs one name, not an ARN or a pattern"
            }
            let isValid = (1...Topology.tenantWeightMax).contains(weight ?? 1)
            return isValid ? nil : "a weight must be between 1 and \(Topology.tenantWeightMax)"
        case .drain(let node, _), .undrain(let node): return node.rawValue > 0 ? nil : "a node's id cannot be 0"
        case .raiseEpoch(let epoch): return epoch.isValid ? nil : "the epoch is malformed"
        case .resume, .abandon: return nil
        case .setProfile, .markSlow, .record, .admit, .chooseVoters, .claimForRemoved:
            return "only the leader itself makes this change"
        }
    }
}

/// Changes as the log holds them: in an entry of their own, or together with a change of members.
package struct TopologyUpdate: Hashable, Sendable {
    static let changeCountMax = 256

    package var changes: [TopologyChange]
    /// Milliseconds UTC.
    package var time: UInt64

    package init(_ changes: [TopologyChange], at time: UInt64) {
        self.changes = changes
        self.time = time
    }
}

/// Why a command about the topology, or a join, was refused.
package struct TopologyRefusal: Hashable, Sendable, CustomStringConvertible {
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// No cluster would accept it.
        case invalid = 1
        /// It does not fit the cluster as it is now.
        case conflict = 2
        /// The token does not allow the join.
        case denied = 3
        case notFound = 4
        /// The cluster's version is below `ClusterVersion.oldestServed`. In a new cluster this passes within moments.
        case notUpgraded = 5
    }

    package var kind: Kind
    /// A sentence without capital and period.
    package var description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}

extension CommandRefusal {
    static let notUpgraded = because(.notUpgraded, LocalNode.notUpgradedReason)

    static func because(_ kind: TopologyRefusal.Kind, _ text: String) -> CommandRefusal {
        .topology(TopologyRefusal(kind, text.clipped))
    }
}
