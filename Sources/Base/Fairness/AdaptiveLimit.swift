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
    /// Finding out that a delay is not queueing costs throughput, so the finding is kept even if the delay comes and goes.
    private static let excuseMilliseconds: UInt64 = 30_000
    /// For each `windowMilliseconds`.
    private static let growthMax = 0.25
    /// Bounds how many nodes an autoscaler adds at once.
    private static let utilizationMax = 4.0

    /// Of one kind of `TimedWork`.
    private struct Latency: Sendable {
        var sum: UInt64 = 0
        var count: UInt64 = 0
        var recent: [(mean: Double, isLight: Bool)] = []
        var measuredAt: UInt64 = 0
        var usual = Double.infinity
        /// A latency that remained although the gate held back all that it could.
        var excused: (mean: Double, until: UInt64) = (0, 0)

        var lasting: Double { recent.reduce(.infinity) { min($0, $1.mean) } }

        mutating func add(_ milliseconds: UInt64) {
            sum += milliseconds
            count += 1
            // A node that starts under a flood must not take that for usual.
            if measuredAt == 0 { usual = min(usual, Double(milliseconds)) }
        }

        mutating func closeWindow(at now: UInt64, lightSince: UInt64, isHoldingBack: Bool) {
            if now - measuredAt >= AdaptiveLimit.silenceMilliseconds { recent.removeAll() }
            if now >= excused.until { excused.mean = 0 }
            guard count > 0 else { return }
            let mean = Double(sum) / Double(count)
            (sum, count, measuredAt) = (0, 0, now)
            if recent.count == AdaptiveLimit.lastingWindowCount { recent.removeFirst() }
            // The first requests of a light load still queue behind the heavy one.
            recent.append((mean, 2 * mean < Double(now - lightSince)))
            usual = min(usual, mean)
            // What remains under a light load is not queueing: the disk has become slower, or the leader is farther away.
            guard recent.count == AdaptiveLimit.lastingWindowCount, recent.allSatisfy({ $0.isLight }) else { return }
            // A latency that is still falling shows that a backlog is clearing.
            guard mean >= 0.9 * recent[0].mean else { return }
            usual = lasting
            if isHoldingBack, usual > excused.mean { excused = (usual, now + AdaptiveLimit.excuseMilliseconds) }
        }
    }

    private let settings: GateSettings
    private(set) var value: Int
    private(set) var utilization = 0.0
    private var latencies = [Latency(), Latency()]
    private var windowStart: UInt64 = 0
    private var lightSince: UInt64 = 0
    private var shrunkAt: UInt64 = 0
    private var peak: GateLoad = (0, 0)

    init(_ settings: GateSettings) {
        self.settings = settings
        value = settings.limitMax
    }

    /// Sizes matter only under overload: a node can take thousands of uploads if their clients are slow.
    func hasRoom(beside load: Load) -> Bool { (value == settings.limitMax ? load.count : load.cost) < value }

    mutating func observe(_ load: GateLoad) {
        (peak.cost, peak.excessCount) = (max(peak.cost, load.cost), max(peak.excessCount, load.excessCount))
    }

    mutating func record(_ work: TimedWork, milliseconds: UInt64) {
        latencies[work.rawValue].add(milliseconds)
    }

    mutating func advance(to now: UInt64, load: GateLoad, waitingCount: Int) {
        let elapsed = now - windowStart
        guard elapsed >= Self.windowMilliseconds else { return }
        let isSilent = elapsed >= Self.silenceMilliseconds
        guard isSilent || latencies.contains(where: { $0.count > 0 }) else { return }
        defer { (windowStart, peak) = (now, load) }

        // A load is light if the gate could not lower it.
        let isAtMinimum = value == settings.limitMin && waitingCount > 0
        if !isAtMinimum, peak.excessCount > settings.limitMin { lightSince = now }
        var growth = 1 + Self.growthMax * Double(elapsed / Self.windowMilliseconds)
        var (shrinkage, demand) = (1.0, 0.0)
        for index in latencies.indices {
            latencies[index].closeWindow(at: now, lightSince: lightSince, isHoldingBack: waitingCount > 0)
            let latency = latencies[index]
            guard let latest = latency.recent.last?.mean else { continue }
            let usual = max(latency.usual, latency.excused.mean)
            // Reads queue for the event loop, and the wait in the socket before that is not measured.
            let delay = Double(settings.delayMilliseconds) / (index == TimedWork.read.rawValue ? 2 : 1)
            // A request that just misses a batch waits for two fsyncs or round trips, however light the load.
            let tolerance = max(delay, usual)
            growth = min(growth, (usual + tolerance) / latest)
            guard latency.recent.count == Self.lastingWindowCount else { continue }
            demand = max(demand, (latency.lasting - usual) / tolerance)
            // Requests that began before the last cut cannot show its effect.
            guard latency.measuredAt == now, latest <= Double(windowStart - shrunkAt) else { continue }
            shrinkage = min(shrinkage, (usual + tolerance) / latency.lasting)
        }
        guard !isSilent else {
            (value, utilization) = (settings.limitMax, 0)
            return
        }
        if shrinkage < 1 {
            value = max(settings.limitMin, min(value, Int(Double(peak.cost) * shrinkage)))
            shrunkAt = now
        } else if growth > 1 {
            value = min(settings.limitMax, Int(Double(value) * growth) + 1)
        }
        demand += Double(waitingCount) / Double(value)
        utilization += (min(demand, Self.utilizationMax) - utilization) / 16
    }
}

/// The cost of the requests in flight, and how many of them exceed what their tenants are guaranteed.
typealias GateLoad = (cost: Int, excessCount: Int)
