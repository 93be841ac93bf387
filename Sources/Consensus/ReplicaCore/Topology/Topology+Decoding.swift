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
            if try reader.readBool("has origin") { topology.origin = ClusterID(try reader.readUInt64()) }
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
        topology.profiles = try readMap("profiles", max: nodeCountMax) { (reader: inout BytesReader) throws(DecodingFault) in
            try (reader.readNode("node"), reader.readProfile())
        }
        for _ in 0..<(try readCount16("tokens", max: Topology.tokenCountMax)) { topology.tokens.append(try readToken()) }
        if try readBool("has slow mark") {
            topology.slowMark = try SlowMark(node: readNode("node"), until: readUInt64(), milliseconds: readUInt64())
        }
        topology.drains = try readMap("drains", max: nodeCountMax) { (reader: inout BytesReader) throws(DecodingFault) in
            try (reader.readNode("node"), reader.readUInt64())
        }
        topology.tenantWeights = try readMap("tenants", max: Topology.tenantCountMax) {
            (reader: inout BytesReader) throws(DecodingFault) in
            try (reader.readText("tenant"), reader.readUInt32())
        }
        for _ in 0..<(try readCount16("decisions", max: Topology.decisionCountMax)) {
            topology.decisions.append(try readDecision())
        }
        if try readBool("has replaced") { topology.replacedAt = try readUInt64() }
        topology.areVotersChosen = try readBool("voters are chosen")
        for _ in 0..<(try readCount16("assigned ids", max: Topology.rangeCountMax)) {
            let (first, last) = try (readUInt64(), readUInt64())
            guard first <= last, first > topology.assigned.last?.upperBound ?? 0 else { throw .invalid(field: "assigned ids") }
            topology.assigned.append(first...last)
        }
        for _ in 0..<(try readCount16("predecessors", max: Topology.predecessorCountMax)) {
            let predecessor = try Predecessor(
                cluster: ClusterID(readUInt64()), members: readMembers(max: nodeCountMax), forkIndex: readIndex("fork"),
                forkTerm: readTerm(), committedIndex: readIndex("committed"))
            topology.predecessors.append(predecessor)
        }
        topology.pendingVoters = try readNodes("pending voters", max: nodeCountMax)
        for _ in 0..<(try readCount16("abandoned", max: Topology.predecessorCountMax)) {
            topology.abandoned.append(ClusterID(try readUInt64()))
        }
        return topology
    }

    mutating func readText(_ field: String) throws(DecodingFault) -> String {
        let count = try readCount16(field, max: CommandAnswer.textByteCountMax)
        guard let text = String(validating: try readBytes(count), as: UTF8.self) else { throw .invalid(field: field) }
        return text
    }

    /// Ascending by key, each once.
    private mutating func readMap<Key: Hashable & Comparable, Value>(
        _ field: String, max: Int, _ readPair: (inout BytesReader) throws(DecodingFault) -> (Key, Value)
    ) throws(DecodingFault) -> [Key: Value] {
        var map: [Key: Value] = [:]
        var last: Key?
        for _ in 0..<(try readCount16(field, max: max)) {
            let (key, value) = try readPair(&self)
            if let last, last >= key { throw .invalid(field: field) }
            last = key
            map[key] = value
        }
        return map
    }

    private mutating func readSites() throws(DecodingFault) -> [String] {
        var sites: [String] = []
        for _ in 0..<(try readCount16("sites", max: MembershipLimits.listCountMax)) { sites.append(try readText("site")) }
        return sites
    }

    mutating func readProfile() throws(DecodingFault) -> MemberProfile {
        let profile = try MemberProfile(site: readText("site"), zone: readText("zone"), role: readCode("role"))
        guard profile.isValid else { throw .invalid(field: "profile") }
        return profile
    }

    private mutating func readPlan() throws(DecodingFault) -> Plan? {
        guard try readBool("has plan") else { return nil }
        let voters: [String: Int] = try readMap("voters", max: Plan.voterCountMax) {
            (reader: inout BytesReader) throws(DecodingFault) in
            try (reader.readText("site"), Int(reader.readUInt8()))
        }
        var plan = Plan(voters: voters, leaderSites: try readSites())
        (plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter) = try (readUInt64(), readUInt64(), readUInt64())
        (plan.stableAfter, plan.replaceEvery, plan.slowAfter) = try (readUInt64(), readUInt64(), readUInt64())
        guard plan.defect == nil else { throw .invalid(field: "plan") }
        return plan
    }

    private mutating func readToken() throws(DecodingFault) -> JoinToken {
        var token = try JoinToken(hash: readBytes(JoinToken.hashByteCount), role: readCode("role"))
        if try readBool("has site") { token.site = try readText("site") }
        if try readBool("has limit") { token.nodeCountMax = Int(try readUInt32()) }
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
        for _ in 0..<(try readCount16("changes", max: TopologyUpdate.changeCountMax)) {
            update.changes.append(try readTopologyChange())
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
        case .setTenantWeight: return try .setTenantWeight(readText("tenant"), readBool("has weight") ? readUInt32() : nil)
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
        }
    }

    mutating func readJoinRequest() throws(DecodingFault) -> JoinRequest {
        let hash = try readBytes(JoinToken.hashByteCount)
        var request = try JoinRequest(
            tokenHash: hash, incarnation: Incarnation(readUInt64()), address: readBytes(Int(readUInt8())))
        if try readBool("has site") { request.site = try readText("site") }
        request.zone = try readText("zone")
        request.version = ClusterVersion(try readUInt32())
        if try readBool("has node") { request.node = try readNode("node") }
        if try readBool("has cluster") { request.cluster = ClusterID(try readUInt64()) }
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
