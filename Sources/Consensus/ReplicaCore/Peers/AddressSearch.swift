import Raft

/// Looks for a member that does not answer at its recorded address, the one in the replicated state, while this node's configuration
/// has another address for it. Without this a cluster whose addresses all change at once could never elect the leader that records
/// them.
///
/// ```
///   recorded ◄─ no answer ─► configured ─ answer ─► recorded again ─ no answer ─► configured again ─ answer ─► found
/// ```
///
/// The configuration may be the one that is out of date, and both addresses may lead to the member. So the recorded one gets a second
/// try once the member is known to run. Whoever answers has to prove who it is, at either address.
struct AddressSearch: Sendable {
    enum Step: Sendable {
        case recorded, configured, recordedAgain, configuredAgain, found
    }

    /// The search is over when the member is recorded at another address.
    let recorded: [UInt8]
    private(set) var step = Step.recorded
    private var since: ClockReading
    private var hasTriedBoth = false

    init(recorded: [UInt8], at now: ClockReading) {
        self.recorded = recorded
        since = now
    }

    var dialsConfigured: Bool { step != .recorded && step != .recordedAgain }

    /// - Parameter patience: in milliseconds, for each address. It is doubled after the first round, for names that resolve slowly.
    mutating func noConnection(patience: UInt64, at now: ClockReading) {
        let limit = hasTriedBoth && step != .recordedAgain ? 2 * patience : patience
        guard step == .found || now.milliseconds(since: since) >= limit else { return }
        since = now
        switch step {
        case .recorded: step = .configured
        case .recordedAgain: step = .configuredAgain
        case .configured, .configuredAgain: (step, hasTriedBoth) = (.recorded, true)
        case .found: (step, hasTriedBoth) = (.recorded, false)
        }
    }

    /// - Precondition: `dialsConfigured`.
    mutating func connected(at now: ClockReading) {
        since = now
        step = step == .configured ? .recordedAgain : .found
    }
}

extension LocalNode {
    /// Where the member is dialled now.
    package func dialledAddress(of member: Member) -> [UInt8] {
        guard search(for: member.node)?.dialsConfigured == true else { return member.address }
        return alternativeAddress(of: member.node) ?? member.address
    }

    private func search(for node: NodeID) -> AddressSearch? {
        peers.searches[node].flatMap { $0.recorded == members.member(node)?.address ? $0 : nil }
    }

    /// The member's address in this node's configuration, unless it is the recorded one or the member itself names another.
    ///
    /// An address that only the member names is never dialled: a copy of its data directory could then take its place unnoticed.
    private func alternativeAddress(of node: NodeID) -> [UInt8]? {
        guard let member = members.member(node), let address = configured.first(where: { $0.node == node })?.address,
            !address.isEmpty, address != member.address
        else { return nil }
        if let report = report(of: node, at: now), report.configuredAddress != address { return nil }
        return address
    }

    /// There is no connection to the node.
    mutating func searchAddress(of node: NodeID) {
        guard let member = members.member(node), alternativeAddress(of: node) != nil else { return }
        var search = search(for: node) ?? AddressSearch(recorded: member.address, at: now)
        search.noConnection(patience: settings.unreachableMilliseconds, at: now)
        setSearch(search, for: node)
    }

    /// A connection to the node is open.
    mutating func addressAnswered(of node: NodeID) {
        guard var search = search(for: node), search.dialsConfigured else { return setSearch(nil, for: node) }
        search.connected(at: now)
        setSearch(search, for: node)
    }

    /// The node has said what its address is.
    mutating func reviewAddressSearch(for node: NodeID) {
        if peers.searches[node] != nil, alternativeAddress(of: node) == nil { setSearch(nil, for: node) }
    }

    private mutating func setSearch(_ search: AddressSearch?, for node: NodeID) {
        let previous = peers.searches[node]
        peers.searches[node] = search
        if (previous?.dialsConfigured ?? false) != (search?.dialsConfigured ?? false) { emitContacts() }
    }

    /// The member answers only at the address that both its configuration and this node's have for it.
    func isReachedElsewhere(_ node: NodeID, at now: ClockReading) -> Bool {
        search(for: node)?.step == .found && report(of: node, at: now) != nil
    }

    /// A member whose new address the leader should record.
    ///
    /// Not one whose recorded address has changed since it started: an operator who moves a node tells the cluster first.
    var movedMember: ConfiguredNode? {
        for node in core.configuration.members {
            let report = report(of: node, at: now)
            let address = node == id ? peers.own.configuredAddress : report?.configuredAddress ?? []
            let recorded = node == id ? peers.own.recordedAddressAtStart : report?.recordedAddressAtStart
            guard !address.isEmpty, address != recorded, members.member(node)?.address == recorded else { continue }
            let problems = problems(of: node, at: now)
            if problems.contains(.addressDiffers), !problems.contains(.cloned), !problems.contains(.rolledBack) {
                return ConfiguredNode(node, address: address)
            }
        }
        return nil
    }
}
