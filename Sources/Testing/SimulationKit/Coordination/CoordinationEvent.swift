/// What must happen in runs with leases, locks, external bodies and request ids for their invariants to prove anything.
package enum CoordinationEvent: String, Sendable, CaseIterable {
    case renewedInMemory = "keep-alives in memory"
    case renewedInLog = "keep-alives logged"
    case lateKeepAlive = "keep-alives too late"
    case expired = "leases expired"
    case revoked = "leases revoked"
    case endedWithObjects = "leases ended with several objects"
    case deposedKeeper = "old keepers refused"
    case acquired = "locks acquired"
    case fenced = "old holders refused"
    case delivered = "released bodies delivered"
    case withdrawn = "released bodies used again"
    case tidied = "steps of part tasks"
    case replayed = "replies replayed"
    case lateAttempt = "late attempts refused"
}
