package import Raft

/// How far the leader is with an operation on the members.
package struct MembershipProgress: Sendable, Hashable {
    package enum Kind: String, Sendable {
        case add, remove, replace
        case changeAddress = "change_address"
        case setVoters = "set_voters"
    }

    package enum Step: String, Sendable {
        case contacting, adding
        case catchingUp = "catching_up"
        case changing
        case takingBack = "taking_back"
    }

    package var kind: Kind
    /// The node that is added, that leaves, or whose address changes. Of `setVoters`: the first of them.
    package var node: NodeID
    /// Of `replace`: the node that takes its place.
    package var newNode: NodeID?
    package var step: Step
    /// For how long the step has lasted.
    package var stepMilliseconds: UInt64
    /// The size of the snapshot that the new node is receiving or unpacking, and how much of it has been sent.
    package var snapshotByteCount: UInt64?
    package var sentByteCount: UInt64?
}

extension MembershipOperation {
    func progress(at now: ClockReading, _ transfers: SnapshotTransfers) -> MembershipProgress {
        let (kind, node, newNode): (MembershipProgress.Kind, NodeID, NodeID?) =
            switch goal {
            case .add(let node): (.add, node, nil)
            case .remove(let node): (.remove, node, nil)
            case .replace(let old, let new): (.replace, old, new)
            case .changeAddress(let member): (.changeAddress, member.node, nil)
            case .voters(let voters): (.setVoters, voters[0], nil)
            }
        let step: MembershipProgress.Step =
            switch self.step {
            case .contacting: .contacting
            case .adding: .adding
            case .catchingUp: .catchingUp
            case .changing: .changing
            case .takingBack: .takingBack
            }
        let transfer = newcomer.flatMap { transfers.transfer(to: $0.node) }
        return MembershipProgress(
            kind: kind, node: node, newNode: newNode, step: step, stepMilliseconds: now.milliseconds(since: stepBeganAt),
            snapshotByteCount: transfer?.offer.byteCount,
            sentByteCount: transfer.map { UInt64($0.requestedShare * Double($0.offer.byteCount)) })
    }
}
