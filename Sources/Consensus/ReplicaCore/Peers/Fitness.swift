package import Raft

/// How well a member's disks let it serve, from best to worst. Leadership, campaigns, readiness and the status all go by it
/// (docs/reference/balance.md). It always counts relative to the others, so one of them leads even if none is fit.
package enum Fitness: String, Comparable, Sendable, CaseIterable {
    case fit
    /// It refuses large objects, or soon will.
    case shortOfSpace = "short_of_space"
    case withoutBodies = "without_bodies"
    /// It is into its reserve, and refuses ordinary writes.
    case full
    /// It cannot write its log, apply it, or read or trust its store.
    case stalled

    private static let stalling: NodeProblems = [.logStalled, .applyStalled, .storeDiskFailing, .storeDamaged]

    /// - Parameter problems: with the bits of its `Lacks`.
    init(_ problems: NodeProblems) {
        if problems.rawValue & Self.stalling.rawValue != 0 {
            self = .stalled
        } else if Lacks(rawValue: problems.rawValue).contains(.diskSpace) {
            self = .full
        } else if problems.contains(.bodyDiskFailing) {
            self = .withoutBodies
        } else {
            self = problems.contains(.diskFull) ? .shortOfSpace : .fit
        }
    }

    var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    package static func < (left: Fitness, right: Fitness) -> Bool { left.rank < right.rank }
}

extension LocalNode {
    /// As the member judges itself.
    package func fitness(of node: NodeID) -> Fitness { Fitness(problems(of: node, at: now)) }

    /// Within the reserve, ever more kinds of writes are refused, so there much more free space makes a node fitter too.
    func isFitter(_ node: NodeID, than other: NodeID) -> Bool {
        let (own, theirs) = (fitness(of: node), fitness(of: other))
        guard own == .full, theirs == .full else { return own < theirs }
        return (freeByteCount(of: node) ?? 0) / 2 > freeByteCount(of: other) ?? .max
    }

    /// While this node's log is stalled, a successor is of use only if it needs that log neither for its votes nor for its commits.
    var canBeSucceeded: Bool {
        guard peers.own.reported.contains(.logStalled) else { return true }
        let others = core.configuration.members.filter { voter in
            voter != id && core.configuration.hasVoter(voter) && status(of: voter, at: now).isAlive
                && !problems(of: voter, at: now).contains(.logStalled)
        }
        return core.configuration.isQuorum(holders: others)
    }

    /// Whether a voter that could take the leader's place is running, and is fitter than this node.
    var hasFitterRival: Bool {
        core.configuration.voters.contains { voter in
            voter != id && voter != core.leader && status(of: voter, at: now).isAlive
                && !problems(of: voter, at: now).contains(.stopped) && isFitter(voter, than: id)
        }
    }
}
