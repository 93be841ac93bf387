/// The decisions about the `bootstrap` section. As with `perform`, their changes must be refused if the records have changed.
extension IAMDirectory {
    /// Lists the nodes that have yet to read their section for the first time after release 1.0.0. A newer state has it, empty,
    /// from its first sealing key on.
    package static let bootstrapUpgradeKey = "bootstrap/upgrade"
    /// Of the records of items that no member lists. Each takes a few hundred bytes, and keeps a stale file from creating its item.
    package static let unlistedBootstrapCountMax = 1000
    /// Of those that one pass deletes: they must fit into one change of the access records.
    private static let prunedCountMax = 200

    package func bootstrap(_ item: BootstrapItem, _ context: BootstrapContext) -> BootstrapOutcome {
        var plan = BootstrapPlan(item, context, in: self)
        do throws(IAMError) { try plan.decide() } catch {
            var outcome = BootstrapOutcome()
            outcome.refusal = error
            if let call = plan.refusedCall { outcome.calls = [call] }
            return outcome
        }
        return plan.outcome
    }

    /// The items that the node's section had at some time or that no member has, and that are not among `listed`.
    package func bootstrapItems(besides listed: [BootstrapItem], of node: BootstrapNode, account: String) -> [BootstrapItem] {
        let titles = Set(listed.map { $0.title.lowercased() })
        return BootstrapRecord.all(in: records).filter { owner, item, record in
            guard owner == account, !titles.contains(item.title) else { return false }
            if record[.presence].vote(of: node.id) != nil { return true }
            // A single node may lose its section as it becomes a member.
            if !node.hasSection { return record[.presence].vote(of: BootstrapNode.singleID) != nil }
            return node.isSettled && record.isOrphan(among: node.members)
        }.map(\.item)
    }

    /// What follows when a node has been through all of its items.
    package func bootstrapEnd(of node: BootstrapNode, hasHadKeys: Bool) -> [IAMChange] {
        let unlisted = BootstrapRecord.all(in: records).filter { entry in
            !entry.record[.presence].votes.contains { node.members.contains($0.node) && !$0.mark.isEmpty }
        }
        let oldest = unlisted.sorted { $0.record.changedAt < $1.record.changedAt }.dropLast(Self.unlistedBootstrapCountMax)
        var changes = oldest.prefix(Self.prunedCountMax).map {
            IAMChange(key: BootstrapRecord.key(of: $0.item, account: $0.account), value: nil)
        }
        let waiting = bootstrapUpgrade(node, hasHadKeys: hasHadKeys)
        if waiting.contains(node.id) {
            let rest = waiting.intersection(node.members).subtracting([node.id]).sorted().joined(separator: " ")
            changes.append(IAMChange(key: Self.bootstrapUpgradeKey, value: Array(rest.utf8)))
        }
        return changes
    }

    func bootstrapUpgrade(_ node: BootstrapNode, hasHadKeys: Bool) -> Set<String> {
        guard let bytes = records[Self.bootstrapUpgradeKey] else { return hasHadKeys ? node.members : [] }
        return Set(String(decoding: bytes, as: UTF8.self).split(separator: " ").map { String($0) })
    }
}
