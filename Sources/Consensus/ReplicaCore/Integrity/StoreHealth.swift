/// What a node has found out about its own store, and what follows from that.
package struct StoreHealth: Hashable, Sendable {
    /// What the check found; nil: nothing is known to be wrong.
    package var damage: String?
    /// The store is damaged and another voter's may be sound, so this one is shown to no client and given to no peer. Where no better
    /// copy exists the node goes on serving: to stop would only add an outage to the damage.
    package var isWithheld = false

    package init() {}
}

/// How a member's store is, as far as a check at or after some entry tells.
package enum StoreVerdict: Hashable, Sendable {
    case sound
    case damaged
    case checking
    /// The member is not heard from.
    case silent
}

/// What an earlier start of the node has found and written down.
package enum StoreFinding: Hashable, Sendable {
    case damaged(String)
    case diverged(String)
}
