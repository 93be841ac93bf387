package import BodyIdentity
package import MetadataState
package import Raft

/// One restore of a snapshot file, as a value: what follows on what, for the node that was asked.
///
/// ```
///   begin ─► prepare ─► replace ─► over
///     └─────────┴──────────┴─────► cancel, until it is in the log ─► discard what was sent ─► over
/// ```
package struct RestoreAttempt: Sendable {
    package enum Step: Sendable, Hashable {
        /// `proposed` takes the outcome. Where the same step comes next, it is tried again after a while.
        case propose(RestoreStep)
        /// Ask the members which bodies they have, send them the others and the state, and ask for those again. `prepared` or `failed` ends it.
        case prepare
        /// Delete these everywhere: nothing will refer to them. `discarded` ends it.
        case discard([BodyID])
    }

    package let id: RestoreID
    /// Of the beginning. The log refuses a replacement whose holders are no quorum of the members by then.
    private let configuration: Configuration
    /// Nil: it is over.
    package private(set) var step: Step?
    /// Members that have said what they have, as often as they were asked.
    package private(set) var members: [NodeID]
    /// Distinct lists of members that are a quorum: each body is on the members of one of them.
    private var holders: Set<[NodeID]> = []
    /// Bodies that were sent, the file of the state among them.
    package var sent: [BodyID] = []
    private var isInDoubt = false
    /// How often it is still prepared again because access has changed. Only the state has to be sent again then.
    private var repeatsLeft = 8

    package init(_ id: RestoreID, in configuration: Configuration) {
        self.id = id
        self.configuration = configuration
        members = configuration.members
        step = .propose(.begin(id))
    }

    package mutating func proposed(_ outcome: ProposalOutcome) {
        guard case .propose(let change)? = step else { preconditionFailure("nothing was proposed") }
        var isDone = false
        if case .committed(_, .change(.success)) = outcome { isDone = true }
        switch change {
        case .begin: step = isDone ? .prepare : .propose(.cancel(id))
        case .replace:
            // It may be in effect, on replicas that do not know it yet: what it needs is left. If nothing needs it, a pass finds it.
            if case .unknown = outcome { isInDoubt = true }
            step = isDone ? nil : .propose(.cancel(id))
            if case .committed(_, .change(.failure(let error))) = outcome, error.code == .accessChanged, repeatsLeft > 0 {
                repeatsLeft -= 1
                step = .prepare
            }
        case .cancel:
            // A preparation that stays open keeps every replica from deleting anything, and every node from restoring. If the replacement is
            // in the log before, this does nothing; else it will be refused.
            if case .committed = outcome { step = isInDoubt || sent.isEmpty ? nil : .discard(sent) }
        }
    }

    /// What the members have said.
    ///
    /// - Returns: those of the bodies that no quorum has.
    package mutating func heard(_ answers: [(node: NodeID, holds: [Bool])], about ids: [BodyID]) -> [BodyID] {
        members.removeAll { member in !answers.contains { $0.node == member } }
        var missing: [BodyID] = []
        for (place, id) in ids.enumerated() {
            let nodes = answers.filter { $0.holds[place] }.map(\.node)
            if configuration.isQuorum(holders: nodes) { holders.insert(nodes) } else { missing.append(id) }
        }
        return missing
    }

    package var hasTooManyHolders: Bool { holders.count > StateReplacement.holderListCountMax }

    /// A quorum holds the file, and each body that the state in it refers to.
    package mutating func prepared(
        _ file: StoredBody, snapshot: UInt128, index: LogIndex, digest: StateDigest, accessIndex: LogIndex = .zero
    ) {
        step = .propose(
            .replace(
                StateReplacement(
                    restore: id, file: file, holders: holders.sorted { $0.lexicographicallyPrecedes($1) }, snapshot: snapshot,
                    index: index, digest: digest, accessIndex: accessIndex)))
    }

    /// A single node has the state at hand, so its step names no file.
    package mutating func preparedAlone() {
        prepared(StoredBody(id: BodyID(origin: 0, sequence: 0), length: 0), snapshot: 0, index: .zero, digest: .zero)
    }

    package mutating func failed() { step = .propose(.cancel(id)) }

    package mutating func discarded() { step = nil }
}
