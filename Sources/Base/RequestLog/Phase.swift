/// What a request can wait for (docs/troubleshooting/slow-requests.md).
package enum Phase: Int, Sendable, CaseIterable {
    case share, body, keyService, disk, replication, outsideStore, quorum, applying, sending

    /// Stands for the time that belongs to no phase.
    package static let otherName = "other"

    package var name: String {
        switch self {
        case .share: "share"
        case .body: "body"
        case .keyService: "key_service"
        case .disk: "disk"
        case .replication: "replication"
        case .outsideStore: "outside_store"
        case .quorum: "quorum"
        case .applying: "applying"
        case .sending: "sending"
        }
    }

    /// Charges the current task's request with this phase until the wait ends. Outside a request it does nothing.
    package func enter() -> Wait { PhaseClock.current?.enter(self) ?? Wait(clock: nil, id: 0) }

    package struct Wait: Sendable {
        let clock: PhaseClock?
        let id: Int

        /// Any thread may call it. Only the first call counts.
        package func end() { clock?.end(id) }
    }
}

/// A part of a request's duration.
package struct PhaseTime: Sendable, Equatable {
    package var name: String
    package var nanoseconds: UInt64

    package init(name: String, nanoseconds: UInt64) {
        self.name = name
        self.nanoseconds = nanoseconds
    }
}
