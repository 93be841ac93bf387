import Fairness
import Testing

@Suite("A strict pool of bytes")
struct BytePoolTests {
    private let pool = BytePool(byteCountMax: 96 << 20, isStrict: true)

    private func fill(_ account: String, mebibytes: Int) -> [MemoryPermit] {
        (0..<100).compactMap { _ in pool.share(of: account).permitAtOnce(mebibytes << 20) }
    }

    @Test("An account leaves an eighth for its small requests and a twelfth for others, and the pool is never overdrawn")
    func shares() {
        var permits = [fill("greedy", mebibytes: 4), fill("greedy", mebibytes: 1), fill("other", mebibytes: 8)]
        permits.append(fill("third", mebibytes: 1))
        #expect(permits.map(\.count) == [21, 4, 1, 0])
        permits = []
        #expect(pool.heldByteCount == 0)
    }

    @Test("Parts leave room for one whole request")
    func parts() {
        let share = pool.share(of: "one")
        let parts = (0..<100).compactMap { _ in share.permit(part: 1 << 20, ofAtMost: 20 << 20) }
        #expect(share.permitAtOnce(20 << 20) != nil)
        #expect(parts.count == 64)
    }

    @Test("Freed room goes to a waiter before a running stream can take it back", arguments: ["one", "other"])
    func handOver(account: String) async {
        var held = pool.share(of: "one").permitAtOnce(96 << 20)
        let waiter = Task { await pool.share(of: account).permit(95 << 20, within: .seconds(600)) }
        while pool.waitingCount == 0 { await Task.yield() }
        #expect(exchange(&held, with: nil) != nil)
        #expect(pool.share(of: "one").permitAtOnce(2 << 20) == nil)
        #expect(await waiter.value != nil)
    }

    @Test("A large request waits for room, a small one passes it, and one whose time runs out holds nothing")
    func waiting() async {
        let share = pool.share(of: "one")
        var held = fill("one", mebibytes: 4)
        let large = Task { await share.permit(8 << 20, within: .seconds(600)) != nil }
        while pool.waitingCount == 0 { await Task.yield() }
        #expect(share.permitAtOnce(1 << 20) != nil)
        held.removeLast()
        #expect(await share.permit(4 << 20, within: .milliseconds(20)) == nil)
        #expect(pool.waitingCount == 1 && pool.heldByteCount == 80 << 20)
        held.removeAll()
        #expect(await large.value)
    }
}
