import FeedDelivery
import MetadataState
import Mirroring
import Testing

@Suite("A mirror compares listings whenever the feed may have missed something")
struct MirrorStateTests {
    private static let hour: UInt64 = 3_600_000
    private static let position = CommitPosition(index: 1, offset: 0)

    private func key(_ number: Int) -> ObjectKey { ObjectKey(validated: Array("k\(number)".utf8)) }

    private func begin(_ state: inout MirrorState, at now: UInt64) throws -> MirrorState.Pass {
        let pass = state.beginPass(now: now)
        return try #require(pass)
    }

    private func following() throws -> MirrorState {
        var state = MirrorState()
        state.note(.began, now: 1)
        state.end(try begin(&state, at: 1), upTo: 3, extraCount: 0, hasFailed: false, now: 2)
        return state
    }

    @Test("Only an unbroken pass shows that the target keeps no newer object of a key")
    func held() throws {
        var state = try following()
        state.settle(key(1), obstacle: "newer", isHeld: true, now: 3)
        state.settle(key(2), obstacle: "tags", now: 3)
        #expect((1...3).map { state.isHeld(key($0)) } == [true, false, false])
        state.note(.began, now: 4)
        #expect((1...3).map { state.isHeld(key($0)) } == [true, nil, nil])
    }

    @Test("A pass runs at the start and once more soon after, after a day, and when the clock was set far back")
    func schedule() throws {
        var state = MirrorState()
        #expect(state.beginPass(now: 1) == nil)
        state = try following()
        #expect(state.status.state == .following)
        state.end(try begin(&state, at: Self.hour / 10), upTo: 3, extraCount: 0, hasFailed: false, now: Self.hour / 10)
        #expect(state.beginPass(now: 23 * Self.hour) == nil)
        state.end(try begin(&state, at: 25 * Self.hour), upTo: 3, extraCount: 0, hasFailed: false, now: 25 * Self.hour)
        #expect(state.beginPass(now: Self.hour) != nil)
    }

    @Test("The feed moves the mark only past what it has delivered, and not after a gap")
    func mark() throws {
        var state = try following()
        state.read(revision: 7)
        #expect(state.markToSave == 3)
        state.note(.idle, now: 3)
        #expect(state.markToSave == 7)
        state.note(.gap(after: Self.position), now: 4)
        #expect(state.markToSave == nil)
    }

    @Test("A gap during a pass needs another one, and the mirror is behind until that ends")
    func gapInPass() throws {
        var state = MirrorState()
        state.note(.began, now: 1)
        let first = try begin(&state, at: 1)
        state.note(.waiting(since: 5, keptSince: 5), now: 9)
        state.note(.gap(after: Self.position), now: 10)
        state.note(.idle, now: 11)
        state.end(first, upTo: 3, extraCount: 0, hasFailed: false, now: 12)
        #expect(state.markToSave == nil && state.status.behindSince == 5 && state.status.state == .comparing)
        state.end(try begin(&state, at: 12), upTo: 3, extraCount: 0, hasFailed: false, now: 13)
        #expect(state.markToSave != nil && state.status.behindSince == nil)
    }

    @Test("Skipped keys are counted beyond those that are named, retried within the hour, and forgotten when they are gone")
    func skipped() throws {
        var state = try following()
        for number in 0..<10_050 { state.settle(key(number), obstacle: "no", now: 3) }
        state.settle(key(0), obstacle: nil, now: 3)
        #expect(state.status.skippedCount == 10_049 && state.status.skipped.count == 100)
        let pass = try begin(&state, at: Self.hour + 3)
        state.settle(key(5), obstacle: "still", now: Self.hour + 3)
        state.end(pass, upTo: 3, extraCount: 0, hasFailed: false, now: Self.hour + 4)
        #expect(state.status.skippedCount == 1 && state.status.skipped.map(\.reason) == ["still"])
    }

    @Test("The saved mark stays below a refused version, while this node's own goes on")
    func refused() throws {
        var state = try following()
        state.read(revision: 9)
        state.settle(key(1), obstacle: "tags", hiddenFrom: 6, now: 3)
        state.note(.idle, now: 3)
        #expect(state.markToSave == 5 && state.isInDoubt(key(1)))
        #expect(try begin(&state, at: 2 * Self.hour).mark == 9)
        state.settle(key(1), obstacle: nil, now: 4)
        #expect(state.markToSave == 9)
    }

    @Test("A pass in which keys have failed leaves the mirror failing and behind, and is soon repeated")
    func failedKeys() throws {
        var state = MirrorState()
        state.note(.began, now: 1)
        state.end(try begin(&state, at: 1), upTo: 3, extraCount: 0, hasFailed: true, now: 2)
        #expect(state.status.state == .failing && state.status.behindSince == 2)
        state.end(try begin(&state, at: 10_002), upTo: 3, extraCount: 0, hasFailed: false, now: 10_003)
        #expect(state.status.state == .following && state.status.behindSince == nil)
    }

    @Test("A node that is no longer the leader reports no lag, and keeps its last error")
    func standby() throws {
        var state = try following()
        state.note(.waiting(since: 3, keptSince: 1), now: 4)
        state.note(.failed(DeliveryProblem("down"), at: Self.position, isFirst: true), now: 4)
        #expect(state.status.state == .failing && state.status.behindSince == 3)
        state.note(.ended, now: 5)
        #expect(state.status.state == .standby && state.status.behindSince == nil && state.status.lastError?.text == "down")
    }
}
