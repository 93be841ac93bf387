import Fairness
import Testing

/// A resource with a fixed capacity, and the work in flight there, oldest first.
private struct Resource {
    typealias Queue = FairQueue<String, Int>

    let capacity: Int
    var queue = Queue()
    var running: [Queue.Started] = []
    var expired: [Int] = []

    /// - Returns: false if it is refused.
    @discardableResult
    mutating func enter(_ number: Int, _ claim: Claim, of account: String = "a", deadline: UInt64 = .max) -> Bool {
        switch queue.enter(number, claim, of: account, capacity: capacity, deadline: deadline, byteCountMax: 256) {
        case .started(let ticket): running.append((number, ticket))
        case .waiting: break
        case .refused: return false
        }
        return true
    }

    /// - Returns: what starts in its place.
    mutating func finish(_ place: Int = 0, at time: UInt64 = 0) -> [Int] {
        let result = queue.leave(running.remove(at: place).ticket, capacity: capacity, at: time)
        running += result.started
        expired += result.expired
        return result.started.map { $0.waiter }
    }

    mutating func finish(count: Int) -> [Int] { (0..<count).flatMap { _ in finish() } }
}

@Suite("The queue that shares a resource")
struct FairQueueTests {
    @Test("A flood fills only the capacity, and leaves half of it once another account is busy")
    func accounts() {
        var log = Resource(capacity: 40)
        for number in 0..<1000 { log.enter(number, Claim(cost: 10)) }
        #expect(log.queue.waiting.count == 996)
        log.enter(-1, Claim(cost: 500), of: "b")
        #expect(log.running.map { $0.waiter } == [0, 1, 2, 3, -1])
        let next = [0, 0, 0, 1, 0].map { log.finish($0) }
        #expect(next == [[], [], [4], [], [5, 6, 7]])
    }

    @Test("Waiters expire although nothing leaves")
    func expiry() {
        var log = Resource(capacity: 10)
        for number in 0..<4 { log.enter(number, Claim(tenant: "\(number % 2)", cost: 10), deadline: UInt64(number)) }
        let (expired, started) = (log.queue.expire(at: 2), log.finish(at: 2))
        #expect(expired == [1, 2] && started == [3] && log.queue.waiting.count == 0)
    }

    @Test("The tenants of an account take turns")
    func tenants() {
        var log = Resource(capacity: 10)
        for number in 0..<4 { log.enter(number, Claim(cost: 10)) }
        log.enter(9, Claim(tenant: "other", cost: 10))
        let order = log.finish(count: 5)
        #expect(order == [1, 9, 2, 3] && log.queue.waiting.count == 0 && log.queue.load.count == 0)
    }

    @Test("A full line refuses only its own tenant, and late work never starts")
    func refusals() {
        var log = Resource(capacity: 10)
        var (large, other) = (Claim(cost: 10), Claim(tenant: "other", cost: 10))
        (large.byteCount, other.byteCount) = (200, 200)
        let accepted = (0..<3).map { log.enter($0, large, deadline: 5) } + [log.enter(3, other, deadline: 6)]
        #expect(accepted == [true, true, false, true] && log.running.count == 1)
        let started = log.finish(at: 5)
        #expect(started == [3] && log.expired == [1])
    }

    @Test("Costly work is served by weight, within an account and between accounts", arguments: ["a", "b"])
    func weights(accountOfHeavy: String) {
        var log = Resource(capacity: 80)
        for number in 1...1000 {
            log.enter(-number, Claim(tenant: "light", cost: 10))
            log.enter(number, Claim(tenant: "heavy", weight: 30, cost: 10), of: accountOfHeavy)
        }
        _ = log.finish(count: 20)
        let heavyCount = log.finish(count: 400).count { $0 > 0 }
        #expect((298...302).contains(heavyCount))
    }

    @Test("An account gains nothing from more tenants, or from a heavy one that no longer waits")
    func manyTenants() {
        var log = Resource(capacity: 80)
        for number in 1...1000 {
            log.enter(-number, Claim(tenant: "\(number % 50)", cost: 10))
            log.enter(number, Claim(cost: 10), of: "b")
        }
        log.enter(0, Claim(tenant: "heavy", weight: 1000, cost: 10))
        _ = log.finish(count: 100)
        let count = log.finish(count: 400).count { $0 > 0 }
        #expect(count == 200)
    }

    @Test("Small work that keeps arriving does not hold up another tenant's large work")
    func largeWork() {
        var log = Resource(capacity: 100)
        log.enter(0, Claim(cost: 1))
        log.enter(-1, Claim(tenant: "large", cost: 1000))
        log.enter(1, Claim(cost: 1))
        let started = log.finish()
        #expect(started == [-1])
    }

    @Test("An account that fills its backlog delays another's keep-alives by one question at most")
    func batches() {
        var queue = FairQueue<String, String>()
        for _ in 0..<300 { queue.add("greedy", Claim(cost: 1000), of: "greedy", costMax: 256_000) }
        #expect(queue.waiting.cost == 256_000)
        for name in ["modest", "second"] { queue.add(name, Claim(), of: name, costMax: 256_000) }
        var questions = [queue.takeBatch(capacity: 1000)]
        // The large request that did not fit is not overtaken again.
        queue.add("later", Claim(), of: "modest")
        questions += (0..<3).map { _ in queue.takeBatch(capacity: 1000) }
        #expect(questions == [["modest", "second"], ["greedy"], ["later"], ["greedy"]])
        let rest = queue.takeBatch(capacity: .max)
        #expect(rest.count == 254 && queue.waiting.count == 0)
    }
}
