import Raft
import ReplicaCore
import Replication

/// The layout that the autopilot maintains.
public struct ClusterPlan: Sendable, Hashable {
    /// The number of voters in each site that has any. A node without a configured site is in the site `default`.
    public var voters: [String: Int]
    /// The sites that should lead, in order of preference. If it is empty, any site may lead.
    public var leaderSites: [String]
    /// How long a voter must be silent before a spare replaces it. The default is 10 minutes.
    public var replaceAfter: Duration
    /// The minimum time between two replacements. The default is an hour.
    public var replaceEvery: Duration
    /// How long a spare must be healthy before it gets a vote. The default is a minute.
    public var stableAfter: Duration
    /// How long a spare must be silent before it is removed. The default is 72 hours.
    public var reapAfter: Duration
    /// How long a reader must be silent before it is removed. The default is 5 minutes.
    public var reapReadersAfter: Duration
    /// How long a leader must be slow before it steps aside. The default is 8 seconds.
    public var slowAfter: Duration

    public init(voters: [String: Int], leaderSites: [String] = []) { self.init(Plan(voters: voters, leaderSites: leaderSites)) }

    init(_ plan: Plan) {
        voters = plan.voters
        leaderSites = plan.leaderSites
        replaceAfter = .milliseconds(plan.replaceAfter)
        replaceEvery = .milliseconds(plan.replaceEvery)
        stableAfter = .milliseconds(plan.stableAfter)
        reapAfter = .milliseconds(plan.reapAfter)
        reapReadersAfter = .milliseconds(plan.reapReadersAfter)
        slowAfter = .milliseconds(plan.slowAfter)
    }

    fileprivate func checked() throws(MetadataError) -> Plan {
        var plan = Plan(voters: voters, leaderSites: leaderSites)
        plan.replaceAfter = try replaceAfter.checkedMilliseconds("replaceAfter")
        plan.replaceEvery = try replaceEvery.checkedMilliseconds("replaceEvery")
        plan.stableAfter = try stableAfter.checkedMilliseconds("stableAfter")
        plan.reapAfter = try reapAfter.checkedMilliseconds("reapAfter")
        plan.reapReadersAfter = try reapReadersAfter.checkedMilliseconds("reapReadersAfter")
        plan.slowAfter = try slowAfter.checkedMilliseconds("slowAfter")
        return plan
    }
}

/// What the autopilot will do next, and what it has done.
public struct ClusterPlanStatus: Sendable, Hashable {
    public struct Step: Sendable, Hashable {
        /// In milliseconds since 1970.
        public var timeMilliseconds: UInt64
        public var action: String
        public var reason: String
    }

    /// The plan, or `nil` if the autopilot is off.
    public var plan: ClusterPlan?
    /// One of `off`, `paused`, `steady`, `waiting`, `acting` and `blocked`, or `unknown` if no leader has reported lately.
    public var state: String
    /// The next step in words, or `nil` if there is none.
    public var next: String?
    public var reason: String
    /// The nodes that could be given a vote now.
    public var readySpareIDs: [UInt64]
    /// The most recent steps, oldest first.
    public var history: [Step]
}

extension ReplicatedMetadataEngine {
    /// Sets the autopilot's plan, or turns the autopilot off if the plan is `nil`.
    ///
    /// If you change the voters to fewer than the cluster has, the call makes the surplus ones learners before it returns.
    ///
    /// - Throws: ``MetadataError/Code/invalidArgument``, or ``MetadataError/Code/membershipRefused`` if the plan cannot be met.
    public func setPlan(_ plan: ClusterPlan?) async throws(MetadataError) { try await change(.setPlan(try plan?.checked())) }

    /// Sets the plan only if `old` is still in force. Use it to adjust a plan that you have read, so that you do not undo
    /// someone else's change or a switch of sites.
    ///
    /// - Throws: As ``setPlan(_:)``, and ``MetadataError/Code/membershipRefused`` if the plan has changed.
    public func setPlan(_ plan: ClusterPlan?, replacing old: ClusterPlan?) async throws(MetadataError) {
        let expected = try old?.checked()
        try await change(.amendPlan(from: expected, to: try plan?.checked()))
    }

    /// Returns what this node knows of the autopilot. It needs no quorum, and may be a moment behind the leader.
    public func autopilotStatus() async -> ClusterPlanStatus {
        let status = await replicated.node.status()
        let autopilot = status.autopilot ?? AutopilotStatus(.unknown, reason: status.obstacle ?? "no leader has reported")
        return ClusterPlanStatus(
            plan: status.topology.plan.map { ClusterPlan($0) }, state: autopilot.state.name,
            next: autopilot.next.isEmpty ? nil : autopilot.next, reason: autopilot.reason,
            readySpareIDs: autopilot.readySpares.map(\.rawValue),
            history: status.topology.decisions.map { .init(timeMilliseconds: $0.time, action: $0.action, reason: $0.reason) })
    }

    /// Stops the autopilot for the duration, or until ``resumeAutopilot()`` if that is `nil`.
    public func pauseAutopilot(for duration: Duration? = nil) async throws(MetadataError) {
        let milliseconds = try duration?.checkedMilliseconds("the duration")
        try await change(.pause(milliseconds: milliseconds ?? .max))
    }

    public func resumeAutopilot() async throws(MetadataError) { try await change(.resume) }

    /// Marks a node as draining until it restarts. A server then sends its clients elsewhere. Your own program can do the same
    /// when ``ReplicationStatus/Node/isDraining`` is set.
    public func drainNode(_ id: UInt64) async throws(MetadataError) { try await change(.drain(try NodeID(checking: id))) }

    public func undrainNode(_ id: UInt64) async throws(MetadataError) { try await change(.undrain(try NodeID(checking: id))) }

    /// Sets a tenant's share of the cluster's overloaded servers. Calls of the library belong to no tenant.
    ///
    /// - Parameters:
    ///   - weight: From 1 to 1,000, or `nil` for the default of 10.
    ///   - tenant: `user:NAME`, `role:NAME`, or `bucket:NAME` for a bucket's anonymous callers.
    /// - Throws: ``MetadataError/Code/invalidArgument`` or ``MetadataError/Code/noSuchBucket``. Only servers know the accounts,
    ///   so this call does not check that a user or role exists.
    public func setWeight(_ weight: Int?, ofTenant tenant: String) async throws(MetadataError) {
        let update = TopologyChange.setTenantWeight(tenant, weight.map { UInt32(clamping: $0) })
        if update.defect == nil, weight != nil, tenant.hasPrefix("bucket:") {
            _ = try await getBucket(String(tenant.dropFirst("bucket:".count)))
        }
        try await change(update)
    }

    /// Returns the weights that have been set, by tenant.
    public func tenantWeights() async throws(MetadataError) -> [String: Int] {
        try await currentStatus().topology.tenantWeights.mapValues { Int($0) }
    }

    func change(_ change: TopologyChange) async throws(MetadataError) {
        if let defect = change.defect { throw MetadataError(.invalidArgument, defect) }
        try await carryOut(.changeTopology(change))
    }
}

extension Duration {
    func checkedMilliseconds(_ name: String) throws(MetadataError) -> UInt64 {
        guard self >= .zero, self <= .seconds(3_153_600_000) else {
            throw MetadataError(.invalidArgument, "\(name) must be from 0 to 100 years")
        }
        return UInt64(milliseconds)
    }
}
