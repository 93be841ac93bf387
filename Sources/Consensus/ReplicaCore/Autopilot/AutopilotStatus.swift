package import Raft

/// What the autopilot will do next, and why. The leader works it out and tells the other members.
package struct AutopilotStatus: Hashable, Sendable {
    package enum State: UInt8, Hashable, Sendable, CaseIterable {
        /// There is no plan.
        case off = 0
        case paused = 1
        /// The plan is met.
        case steady = 2
        /// The next step needs only time.
        case waiting = 3
        case acting = 4
        /// The plan is not met, and time alone will not help.
        case blocked = 5
        /// No leader has reported lately.
        case unknown = 6

        package var name: String {
            switch self {
            case .off: "off"
            case .paused: "paused"
            case .steady: "steady"
            case .waiting: "waiting"
            case .acting: "acting"
            case .blocked: "blocked"
            case .unknown: "unknown"
            }
        }
    }

    package static let off = AutopilotStatus(.off, reason: "no plan is set")

    package var state: State
    /// For example "replace node 2 with node 4 in 9m 30s". Empty: nothing.
    package var next: String
    package var reason: String
    /// The learners that could be given a vote now, sorted.
    package var readySpares: [NodeID] = []
    /// The sites whose members are all silent, sorted. They are never reaped.
    package var silentSites: [String] = []

    package init(_ state: State, next: String = "", reason: String) {
        self.state = state
        self.next = next
        self.reason = reason
    }
}
