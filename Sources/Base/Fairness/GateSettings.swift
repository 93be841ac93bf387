/// The bounds and times of a `FairGate`. Load is counted in small requests.
package struct GateSettings: Sendable {
    /// The node is overloaded while writes take this much longer than usual, or reads half as much. Positive.
    package var delayMilliseconds: UInt64 = 25
    /// A request beyond its tenant's share is refused after waiting this long. By default it would wait as long for a quorum.
    package var waitMilliseconds: UInt64 = 10_000
    /// Enough to keep group commits efficient.
    package var limitMin = 32
    /// Half of the writes that a replica lets wait, so that a tenant within its share finds room there too.
    package var limitMax = 4096
    /// Every tenant may have this many requests in flight, whatever their size.
    package var guaranteedRequestCount = 8
    /// The table is scanned twice a second on an event loop.
    package var tenantCountMax = 1024
    /// Anyone can make up bucket names, so anonymous tenants get a place only while the table is smaller than this.
    package var anonymousTenantCountMax = 64
    /// For each tenant. More would hardly be served before their wait ends.
    package var waitingCountMax = 16_384
    /// Tenants whose refusals are counted by name.
    package var labelCountMax = 100

    package init() {}
}

/// Requests whose duration depends on this node's load, and not on a client's network or an outside store.
package enum TimedWork: Int, Sendable {
    case read, write
}

/// What a gate shows to operators and autoscalers.
package struct GateFigures: Sendable, Equatable {
    package var limit = 0
    package var load = 0
    package var waitingCount = 0
    package var tenantCount = 0
    /// The recent queueing delay as a fraction of the tolerated one: 0 on an idle node, 1 or more on an overloaded one.
    package var utilization = 0.0
    /// Requests that had to wait, since the start.
    package var delayedCount: UInt64 = 0
    /// Requests in flight of each active tenant, by `Tenant.label`.
    package var requestCounts: [String: Int] = [:]
    /// Refused requests since the start, by `Tenant.label`.
    package var throttledCounts: [String: UInt64] = [:]

    package init() {}
}
