import Migration
import S3Requests
import Testing

@Suite("A slow source")
struct SlowSourceTests {
    /// Each copy is its ticket, and they are numbered from 1.
    private func admit(_ name: Int, to slots: inout CopySlots<Int, UInt64>, second: Int) -> String {
        switch slots.admit(name, now: .seconds(second), start: { $0 }) {
        case .free: "free"
        case .taken(let copy): "from \(copy)"
        case .refused: "refused"
        }
    }

    @Test("Young copies give way after their turn, and the oldest three quarters never")
    func givingWay() {
        var slots = CopySlots<Int, UInt64>(countMax: 8)
        let first = (1...9).map { admit($0, to: &slots, second: 0) }
        #expect(first == Array(repeating: "free", count: 8) + ["refused"])
        let later = (9...11).map { admit($0, to: &slots, second: 1000) }
        #expect(later == ["from 8", "from 7", "refused"])
        #expect(slots[6] == 6 && slots[7] == nil)
    }

    @Test("A copy that has lost its slot does not free that of its successor")
    func lateEnd() {
        var slots = CopySlots<Int, UInt64>(countMax: 1)
        let outcomes = [(1, 0), (2, 10), (1, 20)].map { admit($0.0, to: &slots, second: $0.1) }
        #expect(outcomes == ["free", "from 1", "from 2"])
        slots.release(1)
        #expect(slots[1] == 3)
        slots.release(3)
        #expect(slots[1] == nil)
    }

    @Test(
        "An answer that drips is given up after a minute, and a slow one is not",
        arguments: [(1, 59), (1000, 59), (2000, 1000)])
    func pace(bytesPerSecond: Int, seconds: Int) {
        var (pace, count) = (Pace(), 0)
        while count < 1000, pace.admits(bytesPerSecond, after: .seconds(1)) { count += 1 }
        #expect(count == seconds)
    }
}
