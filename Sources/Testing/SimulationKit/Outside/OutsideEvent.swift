/// What must happen in runs with outside stores for their invariants to prove anything.
package enum OutsideEvent: String, Sendable, CaseIterable {
    case written = "bodies written outside"
    case lapsed = "reservations lapsed"
    case movedOut = "moves out"
    case movedOn = "moves between stores"
    case movedBack = "moves back"
    case deleted = "segments deleted"
    case aborted = "copies deleted by their writers"
    case withoutPuts = "rounds that deleted without a put"
    case adopted = "adopted segments deleted"
    case held = "rounds that kept claimed copies"
    case claimed = "claims accepted"
    case lateClaim = "claims too late"
    case restored = "restores with copies"
}
