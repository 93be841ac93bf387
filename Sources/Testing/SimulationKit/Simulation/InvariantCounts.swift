/// How often each invariant was evaluated. A check counts when it has something to compare, not when it returns early, so an invariant
/// with a count of zero could not have failed.
package struct InvariantCounts: Hashable, Sendable {
    /// By the invariant's number, from 1 on.
    private var counts = [Int](repeating: 0, count: Invariant.allCases.count)

    package init() {}

    package subscript(invariant: Invariant) -> Int {
        get { counts[invariant.rawValue - 1] }
        set { counts[invariant.rawValue - 1] = newValue }
    }

    package var neverEvaluated: [Invariant] { Invariant.allCases.filter { self[$0] == 0 } }

    package mutating func add(_ other: InvariantCounts) {
        for invariant in Invariant.allCases { self[invariant] += other[invariant] }
    }

    /// Whether these runs are enough to expect that every invariant is evaluated. Other scenarios leave some out on purpose.
    package static func mustBeComplete(scenario: String, seedCount: UInt64, eventCount: Int) -> Bool {
        scenario == Scenario.standard.name && seedCount >= 100 && eventCount >= SimulationSettings.eventCountStandard
    }
}

/// The counts of one run, shared by all of its checks.
final class InvariantTally {
    private(set) var counts = InvariantCounts()

    func count(_ invariant: Invariant) { counts[invariant] += 1 }

    /// Counts one evaluation of the invariant, and ends the run unless it holds.
    func ensure(_ invariant: Invariant, _ holds: Bool, _ message: @autoclosure () -> String) throws(InvariantViolation) {
        count(invariant)
        guard holds else { throw InvariantViolation(invariant, message()) }
    }
}
