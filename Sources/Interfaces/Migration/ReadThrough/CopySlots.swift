/// The copies that a node has under way. They go on without their clients, so slow ones could keep all others out for good.
///
/// Therefore only the oldest three quarters are sure of their slots. When none is free, one of the others that has had its turn gives
/// way to the newcomer. Old copies always finish, and quick ones always get through.
package struct CopySlots<Name: Hashable & Sendable, Copy: Sendable>: Sendable {
    package enum Admission: Sendable {
        case free
        /// The slot was this copy's, which must be stopped.
        case taken(from: Copy)
        case refused
    }

    /// Enough for a small object from a source that works.
    private static var turn: Duration { .seconds(5) }

    private let countMax: Int
    /// Oldest first.
    private var slots: [(name: Name, ticket: UInt64, since: Duration, copy: Copy)] = []
    private var ticketCount: UInt64 = 0

    package init(countMax: Int) { self.countMax = countMax }

    package subscript(name: Name) -> Copy? { slots.first { $0.name == name }?.copy }

    /// - Parameter now: since any fixed moment, by a clock that never goes back.
    /// - Parameter start: is called unless the copy is refused, with the ticket that gives its slot back.
    package mutating func admit(_ name: Name, now: Duration, start: (_ ticket: UInt64) -> Copy) -> Admission {
        var admission = Admission.free
        if slots.count >= countMax {
            // The youngest one loses the least work.
            guard let index = slots.dropFirst(countMax * 3 / 4).lastIndex(where: { now - $0.since >= Self.turn }) else {
                return .refused
            }
            admission = .taken(from: slots.remove(at: index).copy)
        }
        ticketCount += 1
        slots.append((name, ticketCount, now, start(ticketCount)))
        return admission
    }

    /// By ticket, because a copy that has lost its slot may end after another one of the same name has begun.
    package mutating func release(_ ticket: UInt64) { slots.removeAll { $0.ticket == ticket } }
}
