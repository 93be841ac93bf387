import BodyIdentity
import Engines
import MetadataState
import Synchronization
import Testing

@Suite("When the file of a stored body may go")
struct BodyLifetimesTests {
    /// What `BodyLifetimes` asked to be removed, in order.
    private final class Removed: Sendable {
        let ids = Mutex<[UInt64]>([])

        func makeLifetimes() -> BodyLifetimes {
            BodyLifetimes { [self] bodies in ids.withLock { $0 += bodies.map(\.sequence) } }
        }

        var all: [UInt64] { ids.withLock { $0 } }
    }

    private func body(_ sequence: UInt64) -> BodyID { BodyID(origin: 1, sequence: sequence) }

    @Test("With no reader anywhere, it goes at once")
    func idle() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        lifetimes.release([body(1), body(2)])
        #expect(removed.all == [1, 2])
    }

    @Test("A lookup that began before the release holds it until it ends, though it found something else")
    func lookupBefore() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let lookup = lifetimes.beginLookup()
        lifetimes.release([body(1)])
        #expect(removed.all == [])
        lifetimes.endLookup(lookup, pinning: [body(9)])
        #expect(removed.all == [1])
    }

    @Test("A lookup that began after the release holds nothing of it")
    func lookupAfter() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let before = lifetimes.beginLookup()
        lifetimes.release([body(1)])
        let after = lifetimes.beginLookup()
        lifetimes.endLookup(before, pinning: [])
        #expect(removed.all == [1])
        lifetimes.release([body(2)])
        #expect(removed.all == [1])
        lifetimes.endLookup(after, pinning: [])
        #expect(removed.all == [1, 2])
    }

    @Test(
        "A pinned set holds its released bodies until its last reader ends, however many sets are pinned", arguments: [0, 100])
    func sets(otherCount: UInt64) {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let others = (0..<otherCount).map { BodySet([body(100 + $0)]) }
        let set = BodySet([body(1), body(2), body(3)])
        for other in others { lifetimes.pin(other) }
        lifetimes.pin(set)
        for other in others { lifetimes.unpin(other) }
        lifetimes.pin(set)
        lifetimes.release([body(1), body(2), body(4)])
        lifetimes.unpin(set)
        #expect(removed.all == [4])
        lifetimes.unpin(set)
        #expect(removed.all.sorted() == [1, 2, 4])
    }

    @Test("A body that a set lets go stays for another set or pin, and a hold forgets its release")
    func overlappingSets() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let (first, second) = (BodySet([body(1), body(2), body(3)]), BodySet([body(2)]))
        lifetimes.pin(first)
        lifetimes.pin(second)
        lifetimes.endLookup(lifetimes.beginLookup(), pinning: [body(3)])
        lifetimes.release([body(1), body(2), body(3)])
        lifetimes.unpin(first)
        #expect(removed.all == [1])
        lifetimes.unpin([body(3)])
        #expect(removed.all == [1, 3])
        lifetimes.hold()
        lifetimes.resume()
        lifetimes.unpin(second)
        #expect(removed.all == [1, 3])
    }

    @Test("A lookup that found it holds it until its last pin goes")
    func pins() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let first = lifetimes.beginLookup()
        let second = lifetimes.beginLookup()
        lifetimes.endLookup(first, pinning: [body(1)])
        lifetimes.release([body(1)])
        lifetimes.endLookup(second, pinning: [body(1)])
        #expect(removed.all == [])
        lifetimes.unpin([body(1)])
        #expect(removed.all == [])
        lifetimes.unpin([body(1)])
        #expect(removed.all == [1])
    }

    @Test("A pin that goes before the release removes nothing")
    func unpinnedFirst() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        lifetimes.endLookup(lifetimes.beginLookup(), pinning: [body(1)])
        lifetimes.unpin([body(1)])
        #expect(removed.all == [])
        lifetimes.release([body(1)])
        #expect(removed.all == [1])
    }

    @Test("Releases behind an old lookup wait for it, in order, and only for it")
    func oldLookup() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let old = lifetimes.beginLookup()
        for number in 1...5 as ClosedRange<UInt64> {
            lifetimes.release([body(number)])
            lifetimes.endLookup(lifetimes.beginLookup(), pinning: [])
        }
        #expect(removed.all == [])
        lifetimes.endLookup(old, pinning: [body(3)])
        #expect(removed.all == [1, 2, 4, 5])
        lifetimes.unpin([body(3)])
        #expect(removed.all == [1, 2, 4, 5, 3])
    }

    @Test(
        "While all are held nothing goes: not what waits for a lookup or a pin, not what is released meanwhile; later releases do"
    )
    func held() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let reader = lifetimes.beginLookup()
        lifetimes.endLookup(reader, pinning: [body(1)])
        let lookup = lifetimes.beginLookup()
        lifetimes.release([body(1), body(2)])
        lifetimes.hold()
        lifetimes.endLookup(lookup, pinning: [body(3)])
        lifetimes.unpin([body(1)])
        lifetimes.release([body(3), body(4)])
        #expect(removed.all == [])
        lifetimes.resume()
        lifetimes.unpin([body(3)])
        #expect(removed.all == [])
        lifetimes.release([body(5)])
        #expect(removed.all == [5])
        let later = lifetimes.beginLookup()
        lifetimes.release([body(4)])
        #expect(removed.all == [5])
        lifetimes.endLookup(later, pinning: [])
        #expect(removed.all == [5, 4])
    }

    private func reservation(_ sequences: [UInt64]) -> BodyReservation {
        var reservation = BodyReservation(runBodyCountMax: 2)
        for sequence in sequences { reservation.append(body(sequence)) }
        return reservation
    }

    @Test("A reserved body stays until its range is let go, and until no other reservation or pin needs it")
    func reserved() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let lookup = lifetimes.beginLookup()
        lifetimes.release((1...8).map(body))
        let (first, second) = (lifetimes.reserve(reservation([2, 3, 5, 6, 7])), lifetimes.reserve(reservation([3])))
        lifetimes.endLookup(lookup, pinning: [body(6)])
        #expect(removed.all == [1, 4, 8])
        lifetimes.unreserve(first, through: body(5))
        #expect(removed.all == [1, 4, 8, 2])
        lifetimes.unreserve(first, through: nil)
        #expect(removed.all == [1, 4, 8, 2, 5, 7])
        lifetimes.unreserve(second, through: nil)
        lifetimes.unpin([body(6)])
        #expect(removed.all == [1, 4, 8, 2, 5, 7, 3, 6])
    }

    @Test("A hold forgets that reserved bodies were released, because the restored state may name them")
    func reservedAndHeld() {
        let removed = Removed()
        let lifetimes = removed.makeLifetimes()
        let number = lifetimes.reserve(reservation([1, 2]))
        lifetimes.release([body(1)])
        lifetimes.hold()
        lifetimes.resume()
        lifetimes.release([body(2)])
        #expect(removed.all == [])
        lifetimes.unreserve(number, through: nil)
        #expect(removed.all == [2])
    }
}
