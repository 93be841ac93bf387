/// Limits how fast secret keys can be guessed at the console. It has no clock of its own.
///
/// Failures are never counted against an access key alone: anybody could lock its owner out then.
package struct SignInThrottle<Address: Hashable & Sendable>: Sendable {
    /// Who tries to sign in. `key` is a hash of the access key, whose length the client chooses.
    package enum Client: Hashable, Sendable {
        case stranger(Address, key: Int)
        /// It has signed in with this key before. It is counted apart, because behind a proxy it has the address of every stranger.
        case knownBrowser(key: Int)
    }

    private enum Budget: Hashable {
        case client(Client)
        /// For whoever tries many access keys.
        case address(Address)

        /// So many failures may come at once, and then one after each pause.
        var limit: (burstCount: Int, pause: Duration) {
            switch self {
            case .client: (5, .seconds(30))
            case .address: (50, .seconds(3))
            }
        }
    }

    package static var entryCountMax: Int { 4096 }

    /// When each budget will be whole again.
    private var wholeAt: [Budget: ContinuousClock.Instant] = [:]

    package init() {}

    package var entryCount: Int { wholeAt.count }

    /// Counts the attempt as a failure until it has `succeeded`, so that many at once gain nothing. One that is refused counts nothing.
    ///
    /// - Returns: how long the client has to wait; nil: it may try now.
    package mutating func attempt(by client: Client, now: ContinuousClock.Instant) -> Duration? {
        let budgets = Self.budgets(of: client)
        let waits = budgets.map { now.duration(to: wholeAt[$0] ?? now) - $0.limit.pause * ($0.limit.burstCount - 1) }
        if let wait = waits.max(), wait > .zero { return wait }
        if wholeAt.count + budgets.count > Self.entryCountMax {
            // Those with the fewest failures go, so that a flood of newcomers does not free who is being held back.
            let kept = wholeAt.sorted { $0.value > $1.value }.prefix(Self.entryCountMax / 2)
            wholeAt = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
        }
        for budget in budgets { wholeAt[budget] = max(wholeAt[budget] ?? now, now) + budget.limit.pause }
        return nil
    }

    /// Takes back this one attempt. Earlier failures stay: they may be those of somebody else at the same address.
    package mutating func succeeded(_ client: Client) {
        for budget in Self.budgets(of: client) { wholeAt[budget] = wholeAt[budget].map { $0 - budget.limit.pause } }
    }

    private static func budgets(of client: Client) -> [Budget] {
        switch client {
        case .stranger(let address, _): [.client(client), .address(address)]
        case .knownBrowser: [.client(client)]
        }
    }
}
