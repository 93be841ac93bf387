import MetadataState
import Raft

/// What the first byte of a command says.
package enum CommandCode: UInt8, Sendable, CaseIterable {
    case add = 1
    case remove = 2
    case replace = 3
    case transferLeadership = 4
    case changeAddress = 5
    case verify = 6
    case changeTopology = 7
    case setVoters = 8
    case switchSite = 9
    case join = 10
    case leave = 11
}

/// What the first byte of an outcome says.
package enum CommandOutcomeCode: UInt8, Sendable, CaseIterable {
    case done = 0
    case refused = 1
    case unknown = 2
    case verified = 3
    case joined = 4
}

package enum CommandRefusalCode: UInt8, Sendable, CaseIterable {
    case notLeader = 1
    case busy = 2
    case alreadyVoter = 3
    case notMember = 4
    case identityTaken = 5
    case notEmpty = 6
    case unreachable = 7
    case unsupportedVersion = 8
    case didNotCatchUp = 9
    case bodiesLacking = 10
    case losesQuorum = 11
    case notVoter = 12
    case inactive = 13
    case notTakenOver = 14
    case tooManyMembers = 15
    case invalidAddress = 16
    case other = 17
    case outdated = 18
    case topology = 19
}

package enum CommandDoubtCode: UInt8, Sendable, CaseIterable {
    case leadershipLost = 1
    case timedOut = 2
}

extension [UInt8] {
    mutating func append(_ request: CommandRequest) {
        appendCode(PeerMessage.Kind.command, request.term.rawValue, request.start, request.number)
        switch request.command {
        case .add(let node, let address):
            appendCode(CommandCode.add, node.rawValue)
            appendBytes(address, length: .bits8)
        case .remove(let node, let isForced):
            appendCode(CommandCode.remove, node.rawValue)
            appendFlag(isForced)
        case .replace(let old, let new, let address):
            appendCode(CommandCode.replace, old.rawValue, new.rawValue)
            appendBytes(address, length: .bits8)
        case .transferLeadership(let node): appendCode(CommandCode.transferLeadership, node.rawValue)
        case .changeAddress(let node, let address):
            appendCode(CommandCode.changeAddress, node.rawValue)
            appendBytes(address, length: .bits8)
        case .verify: appendCode(CommandCode.verify)
        case .changeTopology(let change):
            appendCode(CommandCode.changeTopology)
            appendChange(change)
        case .setVoters(let voters):
            appendCode(CommandCode.setVoters)
            append(voters.sorted())
        case .switchSite(let site):
            appendCode(CommandCode.switchSite)
            appendText(site)
        case .join(let request):
            appendCode(CommandCode.join)
            append(request)
        case .leave(let node): appendCode(CommandCode.leave, node.rawValue)
        case .takeSnapshot: preconditionFailure("a snapshot is taken where it is asked for")
        }
    }

    mutating func append(_ answer: CommandAnswer) {
        appendCode(PeerMessage.Kind.commandAnswer, answer.start, answer.number)
        switch answer.outcome {
        case .done: appendCode(CommandOutcomeCode.done)
        case .refused(let refusal):
            appendCode(CommandOutcomeCode.refused)
            append(refusal)
        case .unknown(let doubt):
            appendCode(CommandOutcomeCode.unknown)
            appendCode(doubt == .timedOut ? CommandDoubtCode.timedOut : CommandDoubtCode.leadershipLost)
        case .verified(let comparison):
            appendCode(CommandOutcomeCode.verified, comparison.index.rawValue)
            appendList(comparison.rows, count: .bits16) { bytes, row in
                bytes.appendLittleEndian(row.node.rawValue)
                bytes.append(row.digest)
            }
        case .joined(let grant):
            appendCode(CommandOutcomeCode.joined)
            append(grant)
        case .snapshot: preconditionFailure("a snapshot is taken where it is asked for")
        }
    }

    private mutating func append(_ refusal: CommandRefusal) {
        typealias Code = CommandRefusalCode
        switch refusal {
        case .notLeader(let leader): appendCode(Code.notLeader, leader?.rawValue ?? 0)
        case .busy: appendCode(Code.busy)
        case .alreadyVoter(let node): appendCode(Code.alreadyVoter, node.rawValue)
        case .notMember(let node): appendCode(Code.notMember, node.rawValue)
        case .identityTaken(let node, let incarnation):
            appendCode(Code.identityTaken)
            append(NodeIdentity(node, incarnation))
        case .notEmpty(let node): appendCode(Code.notEmpty, node.rawValue)
        case .outdated(let node): appendCode(Code.outdated, node.rawValue)
        case .unreachable(let node): appendCode(Code.unreachable, node.rawValue)
        case .unsupportedVersion(let node, let version):
            appendCode(Code.unsupportedVersion, node.rawValue)
            appendLittleEndian(version.rawValue)
        case .didNotCatchUp(let node, let behind): appendCode(Code.didNotCatchUp, node.rawValue, UInt64(clamping: behind))
        case .bodiesLacking(let count): appendCode(Code.bodiesLacking, count ?? .max)
        case .change(.losesQuorum(let active, let needed)):
            appendCode(Code.losesQuorum)
            appendLittleEndian(UInt32(clamping: active))
            appendLittleEndian(UInt32(clamping: needed))
        case .transfer(.notVoter(let node)): appendCode(Code.notVoter, node.rawValue)
        case .transfer(.inactive(let node)): appendCode(Code.inactive, node.rawValue)
        case .notTakenOver: appendCode(Code.notTakenOver)
        case .tooManyMembers: appendCode(Code.tooManyMembers)
        case .invalidAddress: appendCode(Code.invalidAddress)
        case .other(let text):
            appendCode(Code.other)
            appendText(text)
        case .topology(let refusal):
            appendCode(Code.topology)
            appendCode(refusal.kind)
            appendText(refusal.description)
        case .change, .transfer, .snapshotFailed, .stopped: preconditionFailure("a refusal that is not for peers")
        }
    }

    mutating func append(_ request: DigestRequest) {
        appendCode(PeerMessage.Kind.digestRequest, request.index.rawValue)
    }

    mutating func append(_ answer: DigestAnswer) {
        appendCode(PeerMessage.Kind.digestAnswer, answer.index.rawValue)
        append(answer.digest)
    }

    private mutating func append(_ digest: StateDigest?) {
        appendOptional(digest) { bytes, digest in
            bytes.appendLittleEndian(digest.low)
            bytes.appendLittleEndian(digest.high)
        }
    }
}

extension BytesReader {
    mutating func readCommandRequest() throws(DecodingFault) -> CommandRequest {
        CommandRequest(
            term: try readTerm(), start: try readUInt64(), number: try readUInt64(), command: try readOperatorCommand())
    }

    private mutating func readOperatorCommand() throws(DecodingFault) -> OperatorCommand {
        let code: CommandCode = try readCode("command")
        switch code {
        case .add: return .add(try readNode("node"), address: try readBytes(length: .bits8))
        case .remove: return .remove(try readNode("node"), isForced: try readBool("force"))
        case .replace:
            return .replace(try readNode("node"), with: try readNode("new node"), address: try readBytes(length: .bits8))
        case .transferLeadership: return .transferLeadership(to: try readNode("node"))
        case .changeAddress: return .changeAddress(try readNode("node"), address: try readBytes(length: .bits8))
        case .verify: return .verify
        case .changeTopology: return .changeTopology(try readTopologyChange())
        case .setVoters: return .setVoters(try readNodes("voters", max: Plan.voterCountMax))
        case .switchSite: return .switchSite(try readText("site"))
        case .join: return .join(try readJoinRequest())
        case .leave: return .leave(try readNode("node"))
        }
    }

    mutating func readCommandAnswer() throws(DecodingFault) -> CommandAnswer {
        CommandAnswer(start: try readUInt64(), number: try readUInt64(), outcome: try readCommandOutcome())
    }

    private mutating func readCommandOutcome() throws(DecodingFault) -> CommandOutcome {
        let code: CommandOutcomeCode = try readCode("outcome")
        switch code {
        case .done: return .done
        case .joined: return .joined(try readJoinGrant())
        case .refused: return .refused(try readCommandRefusal())
        case .unknown:
            let doubt: CommandDoubtCode = try readCode("doubt")
            return .unknown(doubt == .timedOut ? .timedOut : .leadershipLost)
        case .verified:
            var comparison = DigestComparison(index: try readIndex("index"), rows: [])
            for _ in 0..<(try readCount16("digests", max: MembershipLimits.listCountMax)) {
                let row = DigestComparison.Row(node: try readNode("node"), digest: try readDigest())
                if let last = comparison.rows.last, last.node >= row.node { throw .invalid(field: "digests") }
                comparison.rows.append(row)
            }
            return .verified(comparison)
        }
    }

    private mutating func readCommandRefusal() throws(DecodingFault) -> CommandRefusal {
        let code: CommandRefusalCode = try readCode("refusal of a command")
        switch code {
        case .notLeader:
            let leader = try readUInt64()
            return .notLeader(leader == 0 ? nil : NodeID(leader))
        case .busy: return .busy
        case .alreadyVoter: return .alreadyVoter(try readNode("node"))
        case .notMember: return .notMember(try readNode("node"))
        case .identityTaken:
            let identity = try readIdentity("node")
            return .identityTaken(identity.node, identity.incarnation)
        case .notEmpty: return .notEmpty(try readNode("node"))
        case .outdated: return .outdated(try readNode("node"))
        case .unreachable: return .unreachable(try readNode("node"))
        case .unsupportedVersion: return .unsupportedVersion(try readNode("node"), ClusterVersion(try readUInt32()))
        case .didNotCatchUp:
            let node = try readNode("node")
            guard let behind = Int(exactly: try readUInt64()) else { throw .invalid(field: "behind") }
            return .didNotCatchUp(node, behind: behind)
        case .bodiesLacking:
            let count = try readUInt64()
            return .bodiesLacking(count == .max ? nil : count)
        case .losesQuorum:
            return .change(.losesQuorum(active: Int(try readUInt32()), needed: Int(try readUInt32())))
        case .notVoter: return .transfer(.notVoter(try readNode("node")))
        case .inactive: return .transfer(.inactive(try readNode("node")))
        case .notTakenOver: return .notTakenOver
        case .tooManyMembers: return .tooManyMembers
        case .invalidAddress: return .invalidAddress
        case .other: return .other(try readText("words"))
        case .topology: return .topology(TopologyRefusal(try readCode("kind of refusal"), try readText("words")))
        }
    }

    mutating func readDigestAnswer() throws(DecodingFault) -> DigestAnswer {
        DigestAnswer(index: try readIndex("index"), digest: try readDigest())
    }

    private mutating func readDigest() throws(DecodingFault) -> StateDigest? {
        try readOptional("digest is there") { try StateDigest(low: $0.readUInt64(), high: $0.readUInt64()) }
    }
}
