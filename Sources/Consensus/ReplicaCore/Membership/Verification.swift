import MetadataState
import Raft

/// Whether all replicas have the same state: an entry without effect is put into the log, every replica remembers the digest of
/// its state right behind it (`DigestMarks`), and the leader asks all members for that.
struct Verification: Sendable {
    /// On the leader.
    private struct Comparison: Sendable {
        let caller: CommandCaller
        /// The entry at which all are compared: it was proposed for the purpose.
        let index: LogIndex
        let since: ClockReading
        var askedAt: ClockReading?
        /// Of the members that have answered; sorted by node.
        var rows: [DigestComparison.Row] = []

        mutating func take(_ node: NodeID, _ digest: StateDigest?) {
            let place = rows.firstIndex { $0.node >= node } ?? rows.count
            if place < rows.count, rows[place].node == node { return }
            rows.insert(DigestComparison.Row(node: node, digest: digest), at: place)
        }
    }

    private var current: Comparison?
    var digests = DigestMarks()

    mutating func begin(_ caller: CommandCaller, _ local: inout LocalNode) {
        guard local.isLeader, current == nil else {
            local.tell(caller, .refused(local.isLeader ? .busy : .notLeader(local.core.leader)))
            return
        }
        do throws(ProposalRefusal) {
            let place = try local.core.propose([UInt8]())
            current = Comparison(caller: caller, index: place.index, since: local.now)
        } catch { local.tell(caller, .refused(.change(.proposal(error)))) }
    }

    /// Asks the members that have not answered, and ends the comparison when all have, or when it takes too long.
    mutating func advance(_ local: inout LocalNode) {
        guard var comparison = current, local.isLeader else { return }
        let isLate = local.now.milliseconds(since: comparison.since) >= local.settings.membership.stepMilliseconds
        guard local.applied >= comparison.index else {
            if isLate { end(.unknown(.timedOut), &local) }
            return
        }
        comparison.take(local.id, digests[comparison.index])
        let members = local.core.configuration.members
        let missing = members.filter { member in !comparison.rows.contains { $0.node == member } }
        if missing.isEmpty || isLate {
            for member in missing { comparison.take(member, nil) }
            let rows = comparison.rows.filter { members.hasSorted($0.node) }
            end(.verified(DigestComparison(index: comparison.index, rows: rows)), &local)
            return
        }
        if comparison.askedAt.map({ local.now.milliseconds(since: $0) >= local.settings.reportMilliseconds }) ?? true {
            comparison.askedAt = local.now
            for member in missing { local.send(.digestRequest(DigestRequest(index: comparison.index)), to: member) }
        }
        current = comparison
    }

    private mutating func end(_ outcome: CommandOutcome, _ local: inout LocalNode) {
        local.tell(current?.caller, outcome)
        current = nil
    }

    /// A member that has not applied the entry yet is asked again.
    func receive(_ request: DigestRequest, from sender: NodeID, _ local: inout LocalNode) {
        guard local.applied >= request.index else { return }
        local.send(.digestAnswer(DigestAnswer(index: request.index, digest: digests[request.index])), to: sender)
    }

    mutating func receive(_ answer: DigestAnswer, from sender: NodeID, _ local: inout LocalNode) {
        guard current?.index == answer.index else { return }
        current?.take(sender, answer.digest)
        advance(&local)
    }

    /// It has changed nothing: the next leader can be asked.
    mutating func leadershipLost(_ local: inout LocalNode) { end(.refused(.notLeader(local.core.leader)), &local) }
}
