/// What must happen in runs with a plan for their invariants to prove anything.
package enum SiteEvent: String, Sendable, CaseIterable {
    case joined = "members joined"
    case readerJoined = "readers joined"
    case left = "readers left"
    case denied = "tokens denied"
    case replaced = "voters replaced"
    case reaped = "nodes reaped"
    case steppedAside = "slow leaders moved"
    case switched = "switches"
    case throttled = "requests throttled"
    case promoted = "promotions"
    case interrupted = "crashes in promotions"
    case thawed = "promotions given up"
    case recalled = "survivors recalled"
    case lostWrites = "promotions that lost writes"
    case lostBodies = "promotions that lost bodies"
    case rejoined = "nodes rejoined"
}
