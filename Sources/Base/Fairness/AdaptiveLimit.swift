/// Estimates how much load a node can carry before requests queue, from how long they take. Times are in milliseconds.
///
/// On a saturated node, latency is proportional to the load in flight (Little's law). Scaling the load by the ratio of acceptable
/// to measured latency therefore gives the limit, whether or not it is being enforced.
struct AdaptiveLimit: Sendable {
    private static let windowMilliseconds: UInt64 = 100
    /// A delay counts when it lasts for this many windows. An election or one slow fsync spoils at most two.
    private static let lastingWindowCount = 3
    /// If no timed request ends for this long, the node is idle or has no leader. Holding requests back helps in neither case.
    private static let silenceMilliseconds: UInt64 = 1000
    private static let growthMax = 1.25
    /// Bounds how many nodes an autoscaler adds at once.
    private static let utilizationMax = 4.0

    /// Of one kind of `TimedWork`.
    private struct Latency: Sendable {
        var sum: UInt64 = 0
        var count: UInt64 = 0
        var recent: [(mean: Double, isLight: Bool)] = []
        var usual = Double.infinity

        mutating func add(_ milliseconds: UInt64) {
            sum += milliseconds
            count += 1
            // A node that starts under a flood must not take that for usual.
            if recent.isEmpty { usual = min(usual, Double(milliseconds)) }
        }

        /// - Returns: nil: no request ended in this window.
        mutating func closeWindow(isLight: Bool) -> (latest: Double, lasting: Double)? {
            guard count > 0 else { return nil }
            let latest = Double(sum) / Double(count)
            (sum, count) = (0, 0)
            if recent.count == AdaptiveLimit.lastingWindowCount { recent.removeFirst() }
            recent.append((latest, isLight))
            let lasting = recent.reduce(latest) { min($0, $1.mean) }
            // What remains under a light load is not queueing: the disk has become slower, or the leader is farther away.
            usual = recent.allSatisfy { $0.isLight } ? lasting : min(usual, lasting)
            return (latest, lasting)
        }
    }

    private let settings: GateSettings
    private(set) var value: Int
    private(set) var utilization = 0.0
    private var latencies = [Latency(), Latency()]
    private var windowStart: UInt64 = 0
    private var peak = GateLoad()

    init(_ settings: GateSettings) {
        self.settings = settings
        value = settings.limitMax
    }

    mutating func observe(_ load: GateLoad) {
        peak = GateLoad(count: max(peak.count, load.count), cost: max(peak.cost, load.cost))
    }

    mutating func record(_ work: TimedWork, milliseconds: UInt64) {
        latencies[work.rawValue].add(milliseconds)
    }

    mutating func advance(to now: UInt64, load: GateLoad, waitingCount: Int, tenantCount: Int) {
        let elapsed = now - windowStart
        guard elapsed >= Self.windowMilliseconds else { return }
        let isSilent = elapsed >= Self.silenceMilliseconds
        guard isSilent || latencies.contains(where: { $0.count > 0 }) else { return }
        defer { (windowStart, peak) = (now, load) }

        // The gate could not bring the load below this.
        let isLight = peak.count <= settings.limitMin + settings.guaranteedRequestCount * tenantCount
        let tolerance = Double(settings.delayMilliseconds)
        var (growth, shrinkage, delay) = (Self.growthMax, 1.0, 0.0)
        for index in latencies.indices {
            guard let (latest, lasting) = latencies[index].closeWindow(isLight: isLight) else { continue }
            let usual = latencies[index].usual
            growth = min(growth, (usual + tolerance) / max(latest, 1))
            shrinkage = min(shrinkage, (usual + tolerance) / max(lasting, 1))
            delay = max(delay, lasting - usual)
        }
        guard !isSilent else {
            (value, utilization) = (settings.limitMax, 0)
            return
        }
        if shrinkage < 1 {
            value = max(settings.limitMin, min(value, Int(Double(peak.cost) * shrinkage)))
        } else if growth > 1 {
            value = min(settings.limitMax, Int(Double(value) * growth) + 1)
        }
        let demand = delay / tolerance + Double(waitingCount) / Double(value)
        utilization += (min(demand, Self.utilizationMax) - utilization) / 16
    }
}

/// Requests in flight, and the sum of their costs.
struct GateLoad: Sendable {
    var count = 0
    var cost = 0

    mutating func add(cost: Int) { self = GateLoad(count: count + 1, cost: self.cost + cost) }
    mutating func remove(cost: Int) { self = GateLoad(count: count - 1, cost: self.cost - cost) }
}
