import MetadataState
package import Raft

/// Could a member take over now? The status, the switch, the autopilot and the preview of a promotion all ask here.
extension LocalNode {
    /// - Parameter index: for a leader that is about to give the member a vote. It must have the bodies up to this entry, and
    ///   nearly the whole log. Otherwise it only has to keep up with both.
    package func lacks(of node: NodeID, upTo index: LogIndex? = nil, at now: ClockReading) -> Lacks {
        guard status(of: node, at: now).isAlive else { return .contact }
        let problems = problems(of: node, at: now)
        var lacks = node == id ? peers.own.lacks : Lacks(rawValue: problems.rawValue).intersection(.observed)
        if node != id, report(of: node, at: now) == nil { lacks.insert(.check) }
        if [.storeDamaged, .cloned, .rolledBack].contains(where: problems.contains) { lacks.insert(.soundStore) }
        if problems.contains(.masterKeyMissing) { lacks.insert(.masterKey) }
        if problems.contains(.outsideStoreMissing) { lacks.insert(.storeSettings) }
        if let supported = supportedVersion(of: node), supported < version { lacks.insert(.version) }
        if let index {
            if !hasLog(node) { lacks.insert(.log) }
            if bodyReport(of: node)?.holdsAll(upTo: index) != true { lacks.insert(.bodies) }
        } else {
            let isBehind = problems.contains(.behind) || vitals(of: node)?.isReady != true
            // Without a leader there is nothing to keep up with.
            if isBehind, core.leader != nil { lacks.insert(.log) }
            if !keepsUpWithBodies(node) { lacks.insert(.bodies) }
        }
        return lacks
    }

    /// The lacks that count against a vote. If all voters that respond share one, as when Vault is down, a change loses nothing.
    package func obstacles(for node: NodeID, upTo index: LogIndex? = nil, at now: ClockReading) -> Lacks {
        let own = lacks(of: node, upTo: index, at: now)
        guard !own.isDisjoint(with: .supplies), let leader = core.leader, hears(leader, at: now) else { return own }
        let voters = core.configuration.voters.map { lacks(of: $0, at: now) }.filter { $0 != .contact }
        return own.subtracting(voters.reduce(Lacks.supplies) { $0.intersection($1) })
    }

    /// Whether the member has answered a question that was sent at or after that moment. Any other message may have been on its
    /// way while the member died.
    func hasAnswered(_ node: NodeID, since moment: ClockReading) -> Bool {
        let latest = hasWallClock ? clocks.askedAt(of: node) : peers[node]?.heardAt
        return latest.map { $0 >= moment } ?? false
    }
}
