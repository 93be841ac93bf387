import Engines
import MetadataState
import RandomTestKit
import Testing

/// A router, with a feed in memory and a clock that the test moves. A waiter is its watcher's id.
private struct Node {
    typealias ID = UInt64

    var now = ContinuousClock.now
    var router: FeedRouter<ID>
    var feed: [ListedChange] = []
    var index: UInt64 = 1
    var history: UInt64 = 7
    var access: AccessVersions?

    init() { router = FeedRouter(now: now) }

    var end: CommitPosition { CommitPosition(index: index, offset: .max) }

    /// One log entry.
    mutating func write(_ keys: [String], in bucket: String = "data") {
        index += 1
        for (offset, key) in keys.enumerated() {
            let record = ChangeRecord(
                key.isEmpty ? .bucketChanged : .objectCreated, timestamp: 0, precedingByteCount: 0,
                cause: ChangeCause(actor: "a"), bucket: bucket, bucketID: BucketID(1), key: Array(key.utf8))
            feed.append(ListedChange(position: CommitPosition(index: index, offset: UInt32(offset)), record: record))
        }
    }

    func page(after position: CommitPosition?, countMax: Int = 1000) -> ListChangesPage {
        let rest = position.map { position in feed.filter { $0.position > position } } ?? []
        let isLast = rest.count <= countMax
        return ListChangesPage(
            changes: Array(rest.prefix(countMax)), history: history, end: isLast ? end : rest[countMax - 1].position,
            isLast: isLast)
    }

    mutating func read(countMax: Int = 1000) {
        router.route(page(after: router.request.after, countMax: countMax), access: access, now: now)
    }

    /// Adds a watcher that waits at the end of the feed.
    mutating func watch(
        _ prefixes: [String], in buckets: Set<String> = ["data"], isRevocable: Bool = false, foundCount: Int = 0,
        for duration: Duration? = nil, access: WatchedAccess? = nil
    ) -> ID {
        let interest = FeedInterest(buckets: buckets, prefixes: prefixes.map { Array($0.utf8) }, isRevocable: isRevocable)
        let id = router.add(interest, now: now)
        let wait = FeedWait(
            after: end, history: history, foundCount: foundCount, until: duration.map { now + $0 }, access: access)
        if router.request.after == nil {
            read()
            router.wait(id, wait, as: id, now: now)
            #expect(woken() == [id], "the reader began after the watcher")
        }
        router.wait(id, wait, as: id, now: now)
        return id
    }

    mutating func wait(_ id: ID) { router.wait(id, FeedWait(after: end, history: history), as: id, now: now) }

    mutating func woken() -> Set<ID> { Set(router.takeWoken().map(\.waiter)) }

    mutating func woken(by keys: [String], in bucket: String = "data") -> Set<ID> {
        write(keys, in: bucket)
        read()
        return woken()
    }

    /// - Returns: whether the router asks for a confirmation.
    @discardableResult
    mutating func pass(_ duration: Duration, isCutOff: Bool = false) -> Bool {
        now += duration
        router.beat(now: now)
        return router.tick(now: now, isCutOff: isCutOff)
    }

    func keys(for id: ID, after position: CommitPosition) -> [String]? {
        router.changes(for: id, after: position, history: history)?.page.changes.map {
            String(decoding: $0.listed.record.key, as: UTF8.self)
        }
    }
}

@Suite("Which watchers a change wakes, and when")
struct FeedRouterTests {
    @Test(
        "A change wakes the watchers of its bucket and prefix, and no others",
        arguments: [
            ("data", "a/b/c", ["all", "bucket", "a/", "a/b", "two"]), ("data", "a/", ["all", "bucket", "a/"]),
            ("data", "a", ["all", "bucket"]), ("data", "z1", ["all", "bucket", "two", "revocable"]),
            ("data", "", ["all", "bucket", "revocable"]), ("other", "a/b", ["all", "two"]), ("third", "", ["all"]),
        ])
    func selection(bucket: String, key: String, expected: [String]) {
        var node = Node()
        let ids = [
            "all": node.watch([], in: []), "bucket": node.watch([]), "a/": node.watch(["a/"]), "a/b": node.watch(["a/b"]),
            "two": node.watch(["a/b", "z", "z"], in: ["data", "other"]), "revocable": node.watch(["z"], isRevocable: true),
            "too long": node.watch([String(repeating: "a", count: 2000)]),
        ]
        let start = node.end
        let woken = node.woken(by: [key], in: bucket)
        for (name, id) in ids {
            #expect(woken.contains(id) == expected.contains(name), "\(name)")
            #expect(node.keys(for: id, after: start) == (expected.contains(name) ? [key] : []), "\(name)")
        }
    }

    @Test("A quiet watcher goes on from behind the changes of others, but never from behind its own")
    func quietPosition() {
        var node = Node()
        let (first, second) = (node.watch(["a"], for: .seconds(10)), node.watch(["b"], foundCount: 5))
        #expect(node.woken(by: ["x"]) == [])
        let quietEnd = node.end
        node.write(["b"])
        node.read()
        #expect(node.router.takeWoken().map(\.wake.position) == [quietEnd])
        // This time it is held for the beat, while the reader goes on.
        node.router.wait(second, FeedWait(after: node.end, history: 7, foundCount: 5), as: second, now: node.now)
        let heldAt = node.end
        #expect(node.woken(by: ["b"]).union(node.woken(by: ["x"])) == [])
        node.pass(.seconds(10))
        let positions = Dictionary(uniqueKeysWithValues: node.router.takeWoken().map { ($0.waiter, $0.wake.position) })
        #expect(positions == [first: node.end, second: heldAt])
    }

    @Test("A crowd keeps to the beat, and does not delay the queue of a lock")
    func crowd() {
        var node = Node()
        let (crowd, contender) = (Set((0..<100).map { _ in node.watch(["busy/"]) }), node.watch(["lock/"]))
        #expect(node.woken(by: ["busy/1"]) == crowd)
        for id in crowd { node.wait(id) }
        #expect(node.woken(by: ["busy/2", "lock/1"]) == [contender])
        #expect(node.router.nextBeat == node.now + .milliseconds(10))
        node.pass(.milliseconds(10))
        #expect(node.woken() == crowd)
    }

    @Test("The reader keeps to the beat while nobody is waiting for single changes")
    func readerPace() {
        var node = Node()
        _ = node.watch(["lock/"])
        node.pass(.seconds(1))
        _ = node.woken(by: ["x"])
        #expect(node.router.nextRead == node.now + .milliseconds(10))
        _ = node.woken(by: ["lock/1"])
        #expect(node.router.nextRead == node.now)
    }

    @Test("A watcher that has fallen behind the tail reads for itself, and a quiet one does not")
    func boundedTail() {
        var node = Node()
        let (slow, quiet, start) = (node.watch(["a"]), node.watch(["b"]), node.end)
        let keys = Array(repeating: String(repeating: "a", count: 1000), count: 500)
        for _ in 0..<2 { _ = node.woken(by: keys) }
        let page = node.router.changes(for: slow, after: start, history: 7)?.page
        #expect(page?.changes.count == 500 && page?.isLast == false && page?.end.index == start.index + 1)
        for _ in 0..<6 { _ = node.woken(by: keys) }
        #expect(node.keys(for: slow, after: start) == nil)
        #expect(node.keys(for: quiet, after: start) == [])
    }

    @Test("After a failed read or a change of history, every watcher reads for itself", arguments: [false, true])
    func restart(fails: Bool) {
        var node = Node()
        let (waiting, working) = (node.watch(["a"]), node.watch(["b"]))
        #expect(node.woken(by: ["b"]) == [working])
        node.history = 8
        if fails { node.router.readFailed() } else { node.read() }
        #expect(node.woken() == [waiting])
        node.wait(working)
        #expect(node.woken() == [working])
        for history: UInt64 in [7, 8] { #expect(node.router.changes(for: waiting, after: node.end, history: history) == nil) }
    }

    @Test("A change to the access records wakes those whose rights rest on them, even if it came before the wait")
    func revocation() {
        var node = Node()
        node.access = AccessVersions(node.end)
        let access = WatchedAccess(versions: node.access, scopes: [.all])
        let (user, _) = (node.watch(["a"], access: access), node.watch(["a"]))
        node.write([])
        node.access = AccessVersions(node.end)
        node.read()
        #expect(node.woken() == [user])
        node.pass(.seconds(1))
        node.router.wait(user, FeedWait(after: node.end, history: 7, access: access), as: user, now: node.now)
        #expect(node.woken() == [user])
    }

    @Test("Idle watchers sleep while the node is confirmed as current, and revocable ones are woken when it is not")
    func confirmation() {
        var node = Node()
        let (revocable, _) = (node.watch(["a"], isRevocable: true), node.watch(["a"]))
        var askedCount = 0
        for _ in 0..<60 where node.pass(.milliseconds(500)) {
            askedCount += 1
            node.router.confirmationEnded(isConfirmed: true)
        }
        #expect(askedCount == 20 && node.woken() == [] && node.router.doubtCount == 0)
        for _ in 0..<6 { node.pass(.milliseconds(500)) }
        #expect(node.woken() == [revocable] && node.router.doubtCount == 1)
        node.wait(revocable)
        node.pass(.milliseconds(50), isCutOff: true)
        #expect(node.woken() == [revocable] && node.router.doubtCount == 2)
    }

    private struct Follower {
        let id: UInt64
        let prefix: [UInt8]
        let start: CommitPosition
        var position: CommitPosition
        var told: [CommitPosition] = []
        var isWaiting = false

        mutating func step(on node: inout Node, countMax: Int) {
            guard !isWaiting else { return }
            let page =
                node.router.changes(for: id, after: position, history: node.history)?.page
                ?? FeedPage(node.page(after: position, countMax: countMax))
            let own = page.changes.filter { $0.listed.record.key.starts(with: prefix) }
            told += own.map(\.listed.position)
            position = page.end
            guard page.isLast else { return }
            #expect(position.endsEntry, "a watcher never waits within a transaction")
            isWaiting = true
            node.router.wait(id, FeedWait(after: position, history: node.history, foundCount: own.count), as: id, now: node.now)
        }
    }

    @Test("In any order of writes, reads and waits, each watcher gets its changes once and in order", arguments: 0..<40)
    func anyOrder(seed: UInt64) {
        var (random, node, followers) = (SplitMix64(seed: seed), Node(), [Follower]())
        func text(_ countMax: Int) -> String { String((0..<random.below(countMax + 1)).map { _ in random.pick(["a", "b"]) }) }
        func deliver() {
            for (id, wake) in node.router.takeWoken() {
                guard let place = followers.firstIndex(where: { $0.id == id }) else { continue }
                (followers[place].position, followers[place].isWaiting) = (wake.position, false)
            }
        }
        for _ in 0..<600 {
            switch random.below(20) {
            case 0:
                let prefix = Array(text(3).utf8)
                let start = CommitPosition(index: UInt64(random.below(Int(node.index))) + 1, offset: .max)
                let id = node.router.add(FeedInterest(buckets: ["data"], prefixes: [prefix]), now: node.now)
                followers.append(Follower(id: id, prefix: prefix, start: start, position: start))
            case 1 where !followers.isEmpty && random.chance(40):
                node.router.remove(followers.remove(at: random.below(followers.count)).id)
            case 2 where random.chance(10): node.router.readFailed()
            case 3...5: node.write((0..<random.below(7)).map { _ in text(4) })
            case 6...9: node.read(countMax: 1 + random.below(12))
            case 10: node.pass(.milliseconds(4))
            default:
                if !followers.isEmpty {
                    followers[random.below(followers.count)].step(on: &node, countMax: 1 + random.below(30))
                }
            }
            deliver()
        }
        for _ in 0..<6 {
            node.read()
            node.pass(.milliseconds(10))
            deliver()
            for place in followers.indices { followers[place].step(on: &node, countMax: 1000) }
        }
        #expect(node.woken() == [], "seed \(seed): nobody is woken without a cause")
        for follower in followers {
            let expected = node.feed.filter { $0.position > follower.start && $0.record.key.starts(with: follower.prefix) }
            #expect(follower.told == expected.map(\.position), "seed \(seed)")
        }
    }
}
