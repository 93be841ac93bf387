import MetadataState
import Raft

// docs/formats/topology.md has the layouts.

/// What the first byte of a change says.
package enum TopologyChangeCode: UInt8, Sendable, CaseIterable {
    case setPlan = 1
    case pause = 2
    case resume = 3
    case addToken = 4
    case revokeToken = 5
    case drain = 6
    case undrain = 7
    case setTenantWeight = 8
    case setProfile = 9
    case markSlow = 10
    case record = 11
    case admit = 12
    case chooseVoters = 13
    case amendPlan = 14
    case abandon = 15
    case raiseEpoch = 16
}

extension Topology {
    static let layoutVersion: UInt8 = 1
    static let epochLayoutVersion: UInt8 = 2

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [epoch == .zero ? Self.layoutVersion : Self.epochLayoutVersion]
        bytes.appendIfPresent(plan) { $0.appendPlan($1) }
        bytes.appendLittleEndian(pausedUntil)
        bytes.appendMap(profiles, key: { $0.appendLittleEndian($1.rawValue) }, value: { $0.append($1) })
        bytes.appendEach(tokens) { $0.appendToken($1) }
        bytes.appendIfPresent(slowMark) { bytes, mark in
            for number in [mark.node.rawValue, mark.until, mark.milliseconds] { bytes.appendLittleEndian(number) }
        }
        bytes.appendMap(drains, key: { $0.appendLittleEndian($1.rawValue) }, value: { $0.appendLittleEndian($1) })
        bytes.appendMap(tenantWeights, key: { $0.appendText($1) }, value: { $0.appendLittleEndian($1) })
        bytes.appendEach(decisions) { $0.appendDecision($1) }
        bytes.appendIfPresent(replacedAt) { $0.appendLittleEndian($1) }
        bytes.append(areVotersChosen ? 1 : 0)
        bytes.appendEach(assigned) { bytes, range in
            bytes.appendLittleEndian(range.lowerBound)
            bytes.appendLittleEndian(range.upperBound)
        }
        bytes.appendEach(predecessors) { bytes, predecessor in
            bytes.appendLittleEndian(predecessor.cluster.rawValue)
            bytes.append(predecessor.members)
            bytes.appendLittleEndian(predecessor.forkIndex.rawValue)
            bytes.appendLittleEndian(predecessor.forkTerm.rawValue)
            bytes.appendLittleEndian(predecessor.committedIndex.rawValue)
        }
        bytes.append(pendingVoters)
        bytes.appendEach(abandoned) { $0.appendLittleEndian($1.rawValue) }
        guard epoch != .zero else { return bytes }
        bytes.append(epoch: epoch)
        bytes.appendIfPresent(origin) { $0.appendLittleEndian($1.rawValue) }
        bytes.append(returnable)
        return bytes
    }
}

extension String {
    /// Cut after a character, to what a message may hold.
    var clipped: String {
        var cut = prefix(CommandAnswer.textByteCountMax)
        while cut.utf8.count > CommandAnswer.textByteCountMax { cut.removeLast() }
        return String(cut)
    }
}

extension [UInt8] {
    mutating func appendText(_ text: String) {
        let bytes = text.clipped.utf8
        appendLittleEndian(UInt16(bytes.count))
        append(contentsOf: bytes)
    }

    fileprivate mutating func appendIfPresent<Value>(_ value: Value?, _ write: (inout [UInt8], Value) -> Void) {
        guard let value else { return append(0) }
        append(1)
        write(&self, value)
    }

    fileprivate mutating func appendEach<Value>(_ values: [Value], _ write: (inout [UInt8], Value) -> Void) {
        appendLittleEndian(UInt16(values.count))
        for value in values { write(&self, value) }
    }

    fileprivate mutating func appendMap<Key: Hashable & Comparable, Value>(
        _ map: [Key: Value], key: (inout [UInt8], Key) -> Void, value: (inout [UInt8], Value) -> Void
    ) {
        appendLittleEndian(UInt16(map.count))
        for pair in map.sorted(by: { $0.key < $1.key }) {
            key(&self, pair.key)
            value(&self, pair.value)
        }
    }

    mutating func append(_ profile: MemberProfile) {
        appendText(profile.site)
        appendText(profile.zone)
        append(profile.role.rawValue)
    }

    fileprivate mutating func appendPlan(_ plan: Plan) {
        appendMap(plan.voters, key: { $0.appendText($1) }, value: { $0.append(UInt8(clamping: $1)) })
        appendEach(plan.leaderSites) { $0.appendText($1) }
        let times = [
            plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter, plan.stableAfter, plan.replaceEvery, plan.slowAfter,
        ]
        for time in times { appendLittleEndian(time) }
    }

    fileprivate mutating func appendToken(_ token: JoinToken) {
        append(contentsOf: token.hash)
        append(token.role.rawValue)
        appendIfPresent(token.site) { $0.appendText($1) }
        appendIfPresent(token.nodeCountMax) { $0.appendLittleEndian(UInt32(clamping: $1)) }
        appendLittleEndian(token.expiresAt)
        append(token.isRevoked ? 1 : 0)
        append(token.nodes)
    }

    fileprivate mutating func appendDecision(_ decision: Decision) {
        append(decision.kind.rawValue)
        appendText(decision.action)
        appendText(decision.reason)
        appendLittleEndian(decision.time)
    }

    mutating func append(_ update: TopologyUpdate) {
        appendLittleEndian(update.time)
        appendEach(update.changes) { $0.appendChange($1) }
    }

    private mutating func beginChange(_ code: TopologyChangeCode, _ numbers: UInt64...) {
        append(code.rawValue)
        for number in numbers { appendLittleEndian(number) }
    }

    mutating func appendChange(_ change: TopologyChange) {
        switch change {
        case .setPlan(let plan):
            beginChange(.setPlan)
            appendIfPresent(plan) { $0.appendPlan($1) }
        case .amendPlan(let old, let new):
            beginChange(.amendPlan)
            for plan in [old, new] { appendIfPresent(plan) { $0.appendPlan($1) } }
        case .pause(let milliseconds): beginChange(.pause, milliseconds)
        case .resume: beginChange(.resume)
        case .addToken(let token, let milliseconds):
            beginChange(.addToken)
            appendToken(token)
            appendLittleEndian(milliseconds)
        case .revokeToken(let id):
            beginChange(.revokeToken)
            appendText(id)
        case .drain(let node, let start): beginChange(.drain, node.rawValue, start)
        case .undrain(let node): beginChange(.undrain, node.rawValue)
        case .setTenantWeight(let tenant, let weight):
            beginChange(.setTenantWeight)
            appendText(tenant)
            appendIfPresent(weight) { $0.appendLittleEndian($1) }
        case .setProfile(let node, let profile):
            beginChange(.setProfile, node.rawValue)
            append(profile)
        case .markSlow(let node, let milliseconds): beginChange(.markSlow, node.rawValue, milliseconds)
        case .record(let decision):
            beginChange(.record)
            appendDecision(decision)
        case .admit(let node, let profile, let hash, let isAssigned):
            beginChange(.admit, node.rawValue)
            append(profile)
            append(contentsOf: hash)
            append(isAssigned ? 1 : 0)
        case .chooseVoters: beginChange(.chooseVoters)
        case .abandon(let cluster): beginChange(.abandon, cluster.rawValue)
        case .raiseEpoch(let epoch):
            beginChange(.raiseEpoch)
            append(epoch: epoch)
        }
    }

    mutating func append(_ request: JoinRequest) {
        append(contentsOf: request.tokenHash)
        appendLittleEndian(request.incarnation.rawValue)
        append(UInt8(request.address.count))
        append(contentsOf: request.address)
        appendIfPresent(request.site) { $0.appendText($1) }
        appendText(request.zone)
        appendLittleEndian(request.version.rawValue)
        appendIfPresent(request.node) { $0.appendLittleEndian($1.rawValue) }
        appendIfPresent(request.cluster) { $0.appendLittleEndian($1.rawValue) }
    }

    mutating func append(_ grant: JoinGrant) {
        appendLittleEndian(grant.node.rawValue)
        appendLittleEndian(grant.cluster.rawValue)
        append(grant.profile)
        append(grant.members)
    }

    mutating func append(_ status: AutopilotStatus) {
        append(status.state.rawValue)
        appendText(status.next)
        appendText(status.reason)
        append(status.readySpares)
        appendEach(status.silentSites) { $0.appendText($1) }
    }
}
