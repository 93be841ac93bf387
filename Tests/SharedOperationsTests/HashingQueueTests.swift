import SharedOperations
import Testing

@Suite("Uploads share a hashing thread where that costs them little")
struct HashingQueueTests {
    @Test("A lone job starts at once, and its worker ends with it")
    func lone() {
        var queue = HashingQueue<String>(threadCount: 4)
        let starts = queue.enter("a", interleaves: true)
        let taken = [queue.takeFirst(), queue.takeSecond(beside: true)]
        queue.finish(next: nil, interleaves: true)
        let last = queue.takeFirst()
        #expect(starts && taken == ["a", nil] && last == nil && queue.workerCount == 0)
    }

    @Test("Every second upload starts a worker, and they are served in turn")
    func pairs() {
        var queue = HashingQueue<String>(threadCount: 4)
        let starts = ["a", "b", "c"].map { queue.enter($0, interleaves: true) }
        var taken = [queue.takeFirst(), queue.takeSecond(beside: true)]
        queue.finish(next: "a2", interleaves: true)
        queue.putBack("b", interleaves: true)
        taken += [queue.takeFirst(), queue.takeSecond(beside: true), queue.takeFirst()]
        #expect(starts == [true, false, true])
        #expect(taken == ["a", "b", "b", "c", "a2"])
    }

    @Test("Two workers with one upload each become one")
    func merging() {
        var queue = HashingQueue<String>(threadCount: 4)
        for job in ["a", "b", "c"] { _ = queue.enter(job, interleaves: true) }
        _ = [queue.takeFirst(), queue.takeSecond(beside: true), queue.takeFirst()]
        queue.finish(next: nil, interleaves: true)
        queue.finish(next: "c2", interleaves: true)
        let taken = [queue.takeFirst(), queue.takeSecond(beside: true)]
        #expect(taken == [nil, "c2"] && queue.workerCount == 1)
    }

    @Test("An upload with other costly hashes shares only when threads are short", arguments: [(2, false), (1, true)])
    func costly(threadCount: Int, shares: Bool) {
        var queue = HashingQueue<String>(threadCount: threadCount)
        let starts = [queue.enter("a", interleaves: true), queue.enter("b", interleaves: false)]
        let taken = [queue.takeFirst(), queue.takeSecond(beside: true)]
        #expect(starts == [true, true] && taken == ["a", shares ? "b" : nil])
    }
}
