/// Why a membership change is not proposed. Nothing has been appended.
package enum ChangeRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case proposal(ProposalRefusal)
    /// Another one, up to this index, may not be applied yet.
    case underWay(LogIndex)
    case impossible(ConfigurationError)
    /// So many of the new voters are heard from, and so many would be needed.
    case losesQuorum(active: Int, needed: Int)

    package var description: String {
        switch self {
        case .proposal(let refusal): refusal.description
        case .underWay(let index): "another change of members, at or before index \(index), is not applied yet"
        case .impossible(let error): error.description
        case .losesQuorum(let active, let needed):
            "only \(active) of the voters after the change are alive, and \(needed) would be needed"
        }
    }
}

extension RaftCore {
    /// Proposes a membership change (thesis, chapter 4). It is in force on a node once its entry is applied there; one that goes
    /// through a joint configuration is over when `configuration` is joint no more.
    ///
    /// - Parameter isForced: even if too few of the new voters are heard from.
    package mutating func proposeChange(
        _ change: ConfigurationChange, isForced: Bool = false
    ) throws(ChangeRefusal) -> (index: LogIndex, term: Term) {
        let payload = change.encoded()
        do throws(ProposalRefusal) {
            try checkProposal(payload.count, count: 1, largest: payload.count)
        } catch { throw .proposal(error) }
        let pending = leadership.pendingChangeIndex
        guard pending <= log.applied else { throw .underWay(pending) }
        let next: Configuration
        do throws(ConfigurationError) {
            next = try ConfigurationChanger(restoring: configuration).changed(by: change)
        } catch { throw .impossible(error) }
        if !isForced { try checkLivingQuorum(of: next) }
        append(change)
        return (log.lastIndex, term)
    }

    /// Appends a change that was checked. - Precondition: this node leads.
    package mutating func append(_ change: ConfigurationChange) {
        appendOwnEntry(.configurationChange, Payload(change.encoded()))
        leadership.pendingChangeIndex = log.lastIndex
        noteLeaving()
    }

    /// Looks whether the changes in the log leave this node without a vote.
    mutating func noteLeaving() {
        guard settings.departure == .handsOver else { return }
        leadership.leavingIndex = (configurationsToCome.last ?? configuration).hasVoter(id) ? nil : log.lastIndex
    }

    /// What the changes in the log that are not applied would make of the configuration, one after the other.
    var configurationsToCome: [Configuration] {
        var all: [Configuration] = []
        for change in log.changes[log.positionsOfChanges(after: log.applied)] {
            if let next = (all.last ?? configuration).changed(by: change) { all.append(next) }
        }
        return all
    }

    /// A change that is not applied makes the node a member again.
    func isReturning(_ node: NodeID) -> Bool {
        configurationsToCome.contains { $0.members.hasSorted(node) }
    }

    private func checkLivingQuorum(of next: Configuration) throws(ChangeRefusal) {
        let active = next.voters.count { node in
            node == id || peers.contains { $0.node == node && $0.isActive && $0.match > .zero }
        }
        let needed = next.voters.count / 2 + 1
        guard active >= needed else { throw .losesQuorum(active: active, needed: needed) }
    }

    // MARK: In force

    /// Readers come and go without end. A node that is forgotten here is still turned away when it connects.
    private static var removedCountMax: Int { 1024 }

    mutating func apply(_ entry: Entry) {
        guard let next = configuration.changed(by: entry) else { return }
        let gone = configuration.members.filter { !next.members.hasSorted($0) }
        adopt(next)
        removedMembers.removeAll { configuration.members.hasSorted($0.node) }
        for node in gone where node != id {
            removedMembers.append((node, entry.index))
            if role == .leader { send(.removed(since: entry.index), to: node) }
        }
        removedMembers.removeFirst(max(0, removedMembers.count - Self.removedCountMax))
    }

    mutating func adopt(_ next: Configuration) {
        configuration = next
        guard role == .leader else { return }
        leadership.adopt(next, lastIndex: log.lastIndex)
        let canLead = configuration.hasVoter(id)
        if !canLead {
            if settings.departure != .leadsOn { stepDownAfterRemoval() }
            return
        }
        if let transferTarget, !configuration.hasVoter(transferTarget) { leadership.transferTarget = nil }
        // A smaller quorum may have what a larger one had not.
        _ = advanceCommit()
        leadership.hasUnsentAppends = true
        flushAppends()
        confirmReads()
    }

    /// The voter that has most of the log need not wait until it misses its leader.
    private mutating func stepDownAfterRemoval() {
        // Once in each election timeout, nobody counts as active for a moment.
        let successor = peers.filter { $0.node != id && configuration.hasVoter($0.node) }
            .max { ($0.match, $0.isActive ? 1 : 0) < ($1.match, $1.isActive ? 1 : 0) }
        if let successor, settings.departure == .handsOver { send(.timeoutNow, to: successor.node) }
        becomeFollower(term: term, leader: nil)
    }

    /// A transition that ends by itself does so as soon as it is in force, but not while leadership is handed over: the target
    /// would have more to catch up with, and the end could take its vote away. Then the next leader ends it, or this one when it
    /// stays.
    mutating func leaveJointIfDue() { if settings.leavesJointAtOnce { leaveJoint() } }

    /// As by itself, for a driver that has more to wait for. Without effect where there is nothing to leave, or it is not time
    /// yet.
    package mutating func leaveJoint() {
        guard role == .leader, transferTarget == nil, configuration.isJoint, configuration.autoLeave,
            log.applied >= leadership.pendingChangeIndex
        else { return }
        append(.leaveJoint)
    }

    /// Another member says that this node was removed. One that has been added again since then knows better.
    mutating func learnRemoval(since index: LogIndex) {
        guard index > log.applied || !configuration.members.hasSorted(id) else { return }
        isRemoved = true
        becomeFollower(term: term, leader: nil)
    }
}
