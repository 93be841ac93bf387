/// What a run came to.
package struct SimulationResult: Sendable {
    package var settings: SimulationSettings
    /// Of all that happened: equal for two runs with the same settings.
    package var digest: UInt64
    package var violation: InvariantViolation?
    package var statistics: SimulationStatistics
    /// Of a failed run: the newest events of each node.
    package var lines: [String]

    package init(
        settings: SimulationSettings, digest: UInt64, violation: InvariantViolation?, statistics: SimulationStatistics,
        lines: [String]
    ) {
        self.settings = settings
        self.digest = digest
        self.violation = violation
        self.statistics = statistics
        self.lines = lines
    }
}

/// Figures of a run.
package struct SimulationStatistics: Hashable, Sendable {
    package var eventCount = 0
    package var virtualMicroseconds: UInt64 = 0
    package var committedCount = 0
    package var leaderCount = 0
    package var faultCount = 0
    package var restartCount = 0
    package var installCount = 0
    /// Installations that replaced a damaged store and kept the log.
    package var rebuildCount = 0
    package var acknowledgedCount = 0
    package var refusedCount = 0
    package var unknownCount = 0
    package var readCount = 0
    /// How often the states of all members were compared, and were equal.
    package var comparisonCount = 0
    /// Objects whose history the checker could not decide within its budget.
    package var undecidedCount = 0
    /// Bodies that clients began to upload, those that came to nothing, and those that the log refused to name.
    package var uploadCount = 0
    package var lostUploadCount = 0
    package var refusedBodyCount = 0
    /// Bodies that nodes fetched from others, and that were given up through the log.
    package var fetchCount = 0
    package var abandonCount = 0
    /// Restores that operators began, those that took effect, those that the log refused, and how often a replica put the state of a file in
    /// the place of its own.
    package var restoreCount = 0
    package var restoredCount = 0
    /// Those of them whose file came from a longer log.
    package var shiftCount = 0
    package var refusedRestoreCount = 0
    package var replacementCount = 0
    /// Turns in which a replica handled several events, and messages that waited until a tick.
    package var sharedTurnCount = 0
    package var deferredCount = 0
    /// Nodes that got the newest build, and writes that were not proposed because the cluster version was too low for them.
    package var upgradeCount = 0
    package var controlEvents: [ControlEvent: Int] = [:]
    package var coordinationEvents: [CoordinationEvent: Int] = [:]
    package var outsideEvents: [OutsideEvent: Int] = [:]
    package var siteEvents: [SiteEvent: Int] = [:]
    package var evaluations = InvariantCounts()

    package init() {}

    /// Of the bodies, for people; empty in runs without them.
    package var bodies: String {
        guard uploadCount > 0 else { return "" }
        return
            "; bodies uploaded \(uploadCount), lost \(lostUploadCount), not named \(refusedBodyCount), fetched \(fetchCount), given up "
            + "\(abandonCount)"
    }

    /// Of the restores, likewise.
    package var restores: String {
        guard restoreCount > 0 else { return "" }
        return
            "; restores begun \(restoreCount), in effect \(restoredCount) (\(shiftCount) from a longer log), refused \(refusedRestoreCount), states replaced \(replacementCount)"
    }

    /// Of a rolling upgrade, likewise.
    package var upgrades: String {
        upgradeCount > 0 ? "; nodes upgraded \(upgradeCount)" : ""
    }

    /// Of lifecycle rules, object lock and quotas, likewise.
    package var controls: String {
        guard !controlEvents.isEmpty else { return "" }
        return "; " + ControlEvent.allCases.map { "\($0.rawValue) \(controlEvents[$0] ?? 0)" }.joined(separator: ", ")
    }

    /// Of leases, locks, external bodies and request ids, likewise.
    package var coordination: String {
        guard !coordinationEvents.isEmpty else { return "" }
        return "; " + CoordinationEvent.allCases.map { "\($0.rawValue) \(coordinationEvents[$0] ?? 0)" }.joined(separator: ", ")
    }

    /// Of outside stores, likewise.
    package var outside: String {
        guard !outsideEvents.isEmpty else { return "" }
        return "; " + OutsideEvent.allCases.map { "\($0.rawValue) \(outsideEvents[$0] ?? 0)" }.joined(separator: ", ")
    }

    /// Of the autopilot, sites and promotions, likewise.
    package var sites: String {
        guard !siteEvents.isEmpty else { return "" }
        return "; " + SiteEvent.allCases.map { "\($0.rawValue) \(siteEvents[$0] ?? 0)" }.joined(separator: ", ")
    }

    package mutating func add(_ other: SimulationStatistics) {
        let counts: [WritableKeyPath<Self, Int>] = [
            \.eventCount, \.committedCount, \.leaderCount, \.faultCount, \.restartCount, \.installCount, \.rebuildCount,
            \.acknowledgedCount, \.refusedCount, \.unknownCount, \.readCount, \.comparisonCount, \.undecidedCount,
            \.uploadCount, \.lostUploadCount, \.refusedBodyCount, \.fetchCount, \.abandonCount, \.restoreCount, \.restoredCount,
            \.shiftCount,
            \.refusedRestoreCount, \.replacementCount, \.sharedTurnCount, \.deferredCount, \.upgradeCount,
        ]
        for count in counts { self[keyPath: count] += other[keyPath: count] }
        virtualMicroseconds += other.virtualMicroseconds
        evaluations.add(other.evaluations)
        coordinationEvents.merge(other.coordinationEvents, uniquingKeysWith: +)
        outsideEvents.merge(other.outsideEvents, uniquingKeysWith: +)
        siteEvents.merge(other.siteEvents, uniquingKeysWith: +)
        controlEvents.merge(other.controlEvents, uniquingKeysWith: +)
    }
}
