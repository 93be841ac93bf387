package import Raft

/// How entries change the topology. The leader has checked each change, and one that no longer fits has no effect.
extension Topology {
    mutating func apply(_ update: TopologyUpdate, members: [Member]) {
        for change in update.changes { apply(change, at: update.time, members) }
    }

    /// - Parameter members: the current ones.
    package mutating func raise(to new: Epoch, members: [Member]) {
        guard new > epoch else { return }
        epoch = new
        let all = returnable.filter { members.member($0.node) == nil } + members.filter { !isReader($0.node) }
        returnable = all.suffix(MembershipLimits.listCountMax).sorted { $0.node < $1.node }
    }

    private mutating func apply(_ change: TopologyChange, at time: UInt64, _ members: [Member]) {
        func end(after milliseconds: UInt64) -> UInt64 { time + min(milliseconds, .max - time) }
        switch change {
        case .setPlan(let plan):
            self.plan = plan
            if plan == nil { (pausedUntil, slowMark) = (0, nil) }
        case .amendPlan(let old, let new): if plan == old { apply(.setPlan(new), at: time, members) }
        case .pause(let milliseconds): pausedUntil = end(after: milliseconds)
        case .resume: pausedUntil = 0
        case .addToken(var token, let milliseconds):
            guard !tokens.contains(where: { $0.hash == token.hash }) else { return }
            if tokens.count >= Self.tokenCountMax {
                guard let place = tokens.firstIndex(where: { !$0.isUsable(at: time) }) else { return }
                tokens.remove(at: place)
            }
            token.expiresAt = end(after: milliseconds)
            tokens.append(token)
        case .revokeToken(let id):
            for place in tokens.indices where tokens[place].id == id { tokens[place].isRevoked = true }
        case .drain(let node, let start): drains[node] = start
        case .undrain(let node): drains[node] = nil
        case .setTenantWeight(let tenant, let weight): if hasRoom(forTenant: tenant) { tenantWeights[tenant] = weight }
        case .setProfile(let node, let new):
            let role = profile(of: node).role
            profiles[node] = MemberProfile(site: new.site, zone: new.zone, role: role)
        case .markSlow(let node, let milliseconds):
            slowMark = SlowMark(node: node, until: end(after: milliseconds), milliseconds: milliseconds)
        case .record(var decision):
            decision.time = time
            decisions = Array(decisions.suffix(Self.decisionCountMax - 1)) + [decision]
            if decision.kind == .replace { replacedAt = time }
        case .admit(let node, let profile, let hash, let isAssigned):
            profiles[node] = profile
            if let place = tokens.firstIndex(where: { $0.hash == hash && !$0.nodes.contains(node) }) {
                tokens[place].nodes = (tokens[place].nodes + [node]).sorted()
            }
            if isAssigned { assign(node.rawValue) }
        case .abandon(let cluster):
            abandoned = Array((abandoned.filter { $0 != cluster } + [cluster]).suffix(Self.predecessorCountMax))
        case .raiseEpoch(let epoch): raise(to: epoch, members: members)
        case .chooseVoters: (areVotersChosen, pendingVoters) = (true, [])
        case .claimForRemoved: break
        }
    }

    func hasRoom(forTenant tenant: String) -> Bool { tenantWeights[tenant] != nil || tenantWeights.count < Self.tenantCountMax }

    /// A new range begins only after an id that an operator chose.
    private mutating func assign(_ id: UInt64) {
        guard id > assigned.last?.upperBound ?? 0 else { return }
        if let last = assigned.last, id == last.upperBound + 1 || assigned.count == Self.rangeCountMax {
            assigned[assigned.count - 1] = last.lowerBound...id
        } else {
            assigned.append(id...id)
        }
    }

    /// Drops what it says of all other nodes.
    package mutating func keep(membersOf configuration: Configuration) {
        let members = configuration.members
        profiles = profiles.filter { members.hasSorted($0.key) }
        drains = drains.filter { members.hasSorted($0.key) }
        for place in tokens.indices { tokens[place].nodes.removeAll { !members.hasSorted($0) } }
        pendingVoters.removeAll { !configuration.learners.hasSorted($0) }
        if let mark = slowMark, !members.hasSorted(mark.node) { slowMark = nil }
    }
}
