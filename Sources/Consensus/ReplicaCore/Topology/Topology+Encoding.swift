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
    case claimForRemoved = 17
}

extension Topology {
    static let layoutVersion: UInt8 = 1
    static let epochLayoutVersion: UInt8 = 2

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [epoch == .zero ? Self.layoutVersion : Self.epochLayoutVersion]
        bytes.appendOptional(plan) { $0.appendPlan($1) }
        bytes.appendLittleEndian(pausedUntil)
        bytes.appendMap(profiles, count: .bits16, key: { $0.appendLittleEndian($1.rawValue) }, value: { $0.append($1) })
        bytes.appendList(tokens, count: .bits16) { $0.appendToken($1) }
        bytes.appendOptional(slowMark) { bytes, mark in
            for number in [mark.node.rawValue, mark.until, mark.milliseconds] { bytes.appendLittleEndian(number) }
        }
        bytes.appendMap(
            drains, count: .bits16, key: { $0.appendLittleEndian($1.rawValue) }, value: { $0.appendLittleEndian($1) })
        bytes.appendMap(tenantWeights, count: .bits16, key: { $0.appendText($1) }, value: { $0.appendLittleEndian($1) })
        bytes.appendList(decisions, count: .bits16) { $0.appendDecision($1) }
        bytes.appendOptional(replacedAt)
        bytes.appendFlag(areVotersChosen)
        bytes.appendList(assigned, count: .bits16) { bytes, range in
            bytes.appendLittleEndian(range.lowerBound)
            bytes.appendLittleEndian(range.upperBound)
        }
        bytes.appendList(predecessors, count: .bits16) { bytes, predecessor in
            bytes.appendLittleEndian(predecessor.cluster.rawValue)
            bytes.append(predecessor.members)
            bytes.appendLittleEndian(predecessor.forkIndex.rawValue)
            bytes.appendLittleEndian(predecessor.forkTerm.rawValue)
            bytes.appendLittleEndian(predecessor.committedIndex.rawValue)
        }
        bytes.append(pendingVoters)
        bytes.appendList(abandoned, count: .bits16) { $0.appendLittleEndian($1.rawValue) }
        guard epoch != .zero else { return bytes }
        bytes.append(epoch: epoch)
        bytes.appendOptional(origin?.rawValue)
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
    mutating func appendText(_ text: String) { appendString(text.clipped) }

    mutating func append(_ profile: MemberProfile) {
        appendText(profile.site)
        appendText(profile.zone)
        appendCode(profile.role)
    }

    fileprivate mutating func appendPlan(_ plan: Plan) {
        appendMap(plan.voters, count: .bits16, key: { $0.appendText($1) }, value: { $0.append(UInt8(clamping: $1)) })
        appendList(plan.leaderSites, count: .bits16) { $0.appendText($1) }
        let times = [
            plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter, plan.stableAfter, plan.replaceEvery, plan.slowAfter,
        ]
        for time in times { appendLittleEndian(time) }
    }

    fileprivate mutating func appendToken(_ token: JoinToken) {
        append(contentsOf: token.hash)
        appendCode(token.role)
        appendOptional(token.site) { $0.appendText($1) }
        appendOptional(token.nodeCountMax) { $0.appendLittleEndian(UInt32(clamping: $1)) }
        appendLittleEndian(token.expiresAt)
        appendFlag(token.isRevoked)
        append(token.nodes)
    }

    fileprivate mutating func appendDecision(_ decision: Decision) {
        appendCode(decision.kind)
        appendText(decision.action)
        appendText(decision.reason)
        appendLittleEndian(decision.time)
    }

    mutating func append(_ update: TopologyUpdate) {
        appendLittleEndian(update.time)
        appendList(update.changes, count: .bits16) { $0.appendChange($1) }
    }

    mutating func appendChange(_ change: TopologyChange) {
        typealias Code = TopologyChangeCode
        switch change {
        case .setPlan(let plan):
            appendCode(Code.setPlan)
            appendOptional(plan) { $0.appendPlan($1) }
        case .amendPlan(let old, let new):
            appendCode(Code.amendPlan)
            for plan in [old, new] { appendOptional(plan) { $0.appendPlan($1) } }
        case .pause(let milliseconds): appendCode(Code.pause, milliseconds)
        case .resume: appendCode(Code.resume)
        case .addToken(let token, let milliseconds):
            appendCode(Code.addToken)
            appendToken(token)
            appendLittleEndian(milliseconds)
        case .revokeToken(let id):
            appendCode(Code.revokeToken)
            appendText(id)
        case .drain(let node, let start): appendCode(Code.drain, node.rawValue, start)
        case .undrain(let node): appendCode(Code.undrain, node.rawValue)
        case .setTenantWeight(let tenant, let weight):
            appendCode(Code.setTenantWeight)
            appendText(tenant)
            appendOptional(weight) { $0.appendLittleEndian($1) }
        case .setProfile(let node, let profile):
            appendCode(Code.setProfile, node.rawValue)
            append(profile)
        case .markSlow(let node, let milliseconds): appendCode(Code.markSlow, node.rawValue, milliseconds)
        case .record(let decision):
            appendCode(Code.record)
            appendDecision(decision)
        case .admit(let node, let profile, let hash, let isAssigned):
            appendCode(Code.admit, node.rawValue)
            append(profile)
            append(contentsOf: hash)
            appendFlag(isAssigned)
        case .chooseVoters: appendCode(Code.chooseVoters)
        case .claimForRemoved: appendCode(Code.claimForRemoved)
        case .abandon(let cluster): appendCode(Code.abandon, cluster.rawValue)
        case .raiseEpoch(let epoch):
            appendCode(Code.raiseEpoch)
            append(epoch: epoch)
        }
    }

    mutating func append(_ request: JoinRequest) {
        append(contentsOf: request.tokenHash)
        appendLittleEndian(request.incarnation.rawValue)
        appendBytes(request.address, length: .bits8)
        appendOptional(request.site) { $0.appendText($1) }
        appendText(request.zone)
        appendLittleEndian(request.version.rawValue)
        appendOptional(request.node?.rawValue)
        appendOptional(request.cluster?.rawValue)
    }

    mutating func append(_ grant: JoinGrant) {
        appendLittleEndian(grant.node.rawValue)
        appendLittleEndian(grant.cluster.rawValue)
        append(grant.profile)
        append(grant.members)
    }

    mutating func append(_ status: AutopilotStatus) {
        appendCode(status.state)
        appendText(status.next)
        appendText(status.reason)
        append(status.readySpares)
        appendList(status.silentSites, count: .bits16) { $0.appendText($1) }
    }
}
