import MetadataState
import Raft

extension Topology {
    package static func decode(_ bytes: [UInt8]) throws(DecodingFault) -> Topology {
        var reader = BytesReader(bytes)
        let hasEpoch = bytes.first == epochLayoutVersion
        try reader.readVersion(hasEpoch ? epochLayoutVersion : layoutVersion)
        var topology = try reader.readTopology()
        if hasEpoch {
            topology.epoch = try reader.readEpoch()
            guard topology.epoch != .zero else { throw .invalid(field: "epoch") }
            topology.origin = try reader.readOptional("has origin") { try ClusterID($0.readUInt64()) }
            topology.returnable = try reader.readMembers(max: MembershipLimits.listCountMax)
        }
        try reader.expectEnd()
        return topology
    }
}

extension BytesReader {
    fileprivate mutating func readTopology() throws(DecodingFault) -> Topology {
        let nodeCountMax = MembershipLimits.listCountMax
        var topology = Topology()
        topology.plan = try readPlan()
        topology.pausedUntil = try readUInt64()
        topology.profiles = try readMap("profiles", count: .bits16, max: nodeCountMax) {
            try ($0.readNode("node"), $0.readProfile())
        }
        topology.tokens = try readList("tokens", count: .bits16, max: Topology.tokenCountMax) { try $0.readToken() }
        topology.slowMark = try readOptional("has slow mark") {
            try SlowMark(node: $0.readNode("node"), until: $0.readUInt64(), milliseconds: $0.readUInt64())
        }
        topology.drains = try readMap("drains", count: .bits16, max: nodeCountMax) {
            try ($0.readNode("node"), $0.readUInt64())
        }
        topology.tenantWeights = try readMap("tenants", count: .bits16, max: Topology.tenantCountMax) {
            try ($0.readText("tenant"), $0.readUInt32())
        }
        topology.decisions = try readList("decisions", count: .bits16, max: Topology.decisionCountMax) { try $0.readDecision() }
        topology.replacedAt = try readOptional("has replaced") { try $0.readUInt64() }
        topology.areVotersChosen = try readBool("voters are chosen")
        for _ in 0..<(try readCount16("assigned ids", max: Topology.rangeCountMax)) {
            let (first, last) = try (readUInt64(), readUInt64())
            guard first <= last, first > topology.assigned.last?.upperBound ?? 0 else { throw .invalid(field: "assigned ids") }
            topology.assigned.append(first...last)
        }
        topology.predecessors = try readList("predecessors", count: .bits16, max: Topology.predecessorCountMax) {
            try Predecessor(
                cluster: ClusterID($0.readUInt64()), members: $0.readMembers(max: nodeCountMax),
                forkIndex: $0.readIndex("fork"), forkTerm: $0.readTerm(), committedIndex: $0.readIndex("committed"))
        }
        topology.pendingVoters = try readNodes("pending voters", max: nodeCountMax)
        topology.abandoned = try readList("abandoned", count: .bits16, max: Topology.predecessorCountMax) {
            try ClusterID($0.readUInt64())
        }
        return topology
    }

    mutating func readText(_ field: String) throws(DecodingFault) -> String {
        let count = try readCount16(field, max: CommandAnswer.textByteCountMax)
        guard let text = String(validating: try readBytes(count), as: UTF8.self) else { throw .invalid(field: field) }
        return text
    }

    private mutating func readSites() throws(DecodingFault) -> [String] {
        try readList("sites", count: .bits16, max: MembershipLimits.listCountMax) { try $0.readText("site") }
    }

    mutating func readProfile() throws(DecodingFault) -> MemberProfile {
        let profile = try MemberProfile(site: readText("site"), zone: readText("zone"), role: readCode("role"))
        guard profile.isValid else { throw .invalid(field: "profile") }
        return profile
    }

    private mutating func readPlan() throws(DecodingFault) -> Plan? {
        guard try readBool("has plan") else { return nil }
        let voters: [String: Int] = try readMap("voters", count: .bits16, max: Plan.voterCountMax) {
            try ($0.readText("site"), Int($0.readUInt8()))
        }
        var plan = Plan(voters: voters, leaderSites: try readSites())
        (plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter) = try (readUInt64(), readUInt64(), readUInt64())
        (plan.stableAfter, plan.replaceEvery, plan.slowAfter) = try (readUInt64(), readUInt64(), readUInt64())
        guard plan.defect == nil else { throw .invalid(field: "plan") }
        return plan
    }

    private mutating func readToken() throws(DecodingFault) -> JoinToken {
        var token = try JoinToken(hash: readBytes(JoinToken.hashByteCount), role: readCode("role"))
        token.site = try readOptional("has site") { try $0.readText("site") }
        token.nodeCountMax = try readOptional("has limit") { try Int($0.readUInt32()) }
        token.expiresAt = try readUInt64()
        token.isRevoked = try readBool("is revoked")
        token.nodes = try readNodes("nodes", max: MembershipLimits.listCountMax)
        return token
    }

    private mutating func readDecision() throws(DecodingFault) -> Decision {
        var decision = try Decision(readCode("decision"), action: readText("action"), reason: readText("reason"))
        decision.time = try readUInt64()
        return decision
    }

    mutating func readTopologyUpdate() throws(DecodingFault) -> TopologyUpdate {
        var update = TopologyUpdate([], at: try readUInt64())
        update.changes = try readList("changes", count: .bits16, max: TopologyUpdate.changeCountMax) {
            try $0.readTopologyChange()
        }
        return update
    }

    mutating func readTopologyChange() throws(DecodingFault) -> TopologyChange {
        let code: TopologyChangeCode = try readCode("change")
        switch code {
        case .setPlan: return try .setPlan(readPlan())
        case .amendPlan: return try .amendPlan(from: readPlan(), to: readPlan())
        case .pause: return try .pause(milliseconds: readUInt64())
        case .resume: return .resume
        case .addToken: return try .addToken(readToken(), milliseconds: readUInt64())
        case .revokeToken: return try .revokeToken(id: readText("token"))
        case .drain: return try .drain(readNode("node"), start: readUInt64())
        case .undrain: return try .undrain(readNode("node"))
        case .setTenantWeight:
            return try .setTenantWeight(readText("tenant"), readOptional("has weight") { try $0.readUInt32() })
        case .setProfile: return try .setProfile(readNode("node"), readProfile())
        case .markSlow: return try .markSlow(readNode("node"), milliseconds: readUInt64())
        case .record: return try .record(readDecision())
        case .admit:
            return try .admit(
                readNode("node"), readProfile(), tokenHash: readBytes(JoinToken.hashByteCount),
                isAssigned: readBool("is assigned"))
        case .chooseVoters: return .chooseVoters
        case .abandon: return try .abandon(ClusterID(readUInt64()))
        case .raiseEpoch: return try .raiseEpoch(readEpoch())
        case .claimForRemoved: return .claimForRemoved
        }
    }

    mutating func readJoinRequest() throws(DecodingFault) -> JoinRequest {
        let hash = try readBytes(JoinToken.hashByteCount)
        var request = try JoinRequest(
            tokenHash: hash, incarnation: Incarnation(readUInt64()), address: readBytes(length: .bits8))
        request.site = try readOptional("has site") { try $0.readText("site") }
        request.zone = try readText("zone")
        request.version = ClusterVersion(try readUInt32())
        request.node = try readOptional("has node") { try $0.readNode("node") }
        request.cluster = try readOptional("has cluster") { try ClusterID($0.readUInt64()) }
        return request
    }

    mutating func readJoinGrant() throws(DecodingFault) -> JoinGrant {
        try JoinGrant(
            node: readNode("node"), cluster: ClusterID(readUInt64()), profile: readProfile(),
            members: readMembers(max: MembershipLimits.listCountMax))
    }

    mutating func readAutopilotStatus() throws(DecodingFault) -> AutopilotStatus {
        var status = try AutopilotStatus(readCode("state"), next: readText("next"), reason: readText("reason"))
        status.readySpares = try readNodes("spares", max: MembershipLimits.listCountMax)
        status.silentSites = try readSites()
        return status
    }
}
