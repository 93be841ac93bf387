import FeedDelivery
import MetadataState
import Testing

@Suite("The queue of a target keeps each key's order, and lets no key hold back another")
struct DeliveryQueueTests {
    /// Plays the feed, the target and the clock. An event is its place in `lanes`.
    private struct World {
        var lanes: [UInt64]
        let limits: DeliveryLimits
        var queue: DeliveryQueue<Int>
        var saved = DeliveryProgress(position: CommitPosition(index: 0, offset: .max))
        var rejects: (Int) -> Bool = { _ in false }
        var accepted: [Int] = []
        var messages: [[Int]] = []
        var inFlightMax = 0
        var areLanesApart = true

        init(lanes: [UInt64], batchSize: Int = 1) {
            self.lanes = lanes
            limits = DeliveryLimits(batchSize: batchSize, concurrency: 8, timeout: .seconds(10))
            queue = DeliveryQueue(from: saved, limits: limits)
        }

        var isInOrder: Bool {
            areLanesApart && Dictionary(grouping: accepted) { lanes[$0] }.values.allSatisfy { $0 == $0.sorted() }
        }

        mutating func run(ticks: Int) {
            for _ in 0..<ticks {
                while read() || send() {}
                queue.tick()
            }
        }

        mutating func changeLeader() {
            saved = queue.progress(since: saved.position)
            queue = DeliveryQueue(from: saved, limits: limits)
        }

        private mutating func read() -> Bool {
            let start = Int(queue.readPosition.index)
            guard queue.hasRoom, start < lanes.count else { return false }
            let places = start..<min(start + 1000, lanes.count)
            let items = places.map { place in
                DeliveryQueue<Int>.Item(
                    place, lane: lanes[place], position: CommitPosition(index: UInt64(place + 1), offset: 0), timestamp: 0)
            }
            queue.add(items, upTo: CommitPosition(index: UInt64(places.upperBound), offset: .max))
            return true
        }

        private mutating func send() -> Bool {
            var inFlight: [DeliveryQueue<Int>.Message] = []
            while let message = queue.next() { inFlight.append(message) }
            inFlightMax = max(inFlightMax, inFlight.count)
            var busy: Set<UInt64> = []
            for message in inFlight.reversed() {
                let own = Set(message.events.map { lanes[$0] })
                areLanesApart = areLanesApart && busy.isDisjoint(with: own)
                busy.formUnion(own)
                messages.append(message.events)
                if message.events.contains(where: rejects) {
                    queue.fail(message)
                } else {
                    accepted += message.events
                    queue.accept(message, isSlow: false)
                }
            }
            return !inFlight.isEmpty
        }
    }

    @Test("Each event is sent once, within the limits", arguments: [1, 7])
    func healthy(batchSize: Int) {
        var world = World(lanes: (0..<600).map { UInt64($0 * $0 % 101) }, batchSize: batchSize)
        world.run(ticks: 1)
        #expect(world.accepted.sorted() == Array(0..<600))
        #expect(world.isInOrder && world.queue.isEmpty)
        #expect(world.inFlightMax == 8 && world.messages.map(\.count).max() == batchSize)
    }

    @Test("A rejected event waits with its key, also across leaders, which repeat no other", arguments: [1, 100])
    func rejected(batchSize: Int) {
        var world = World(lanes: (0..<300).map { UInt64($0 % 100) }, batchSize: batchSize)
        world.rejects = { $0 == 142 }
        for _ in 0..<3 {
            world.run(ticks: 200)
            #expect(world.accepted.sorted() == (0..<300).filter { $0 != 142 && $0 != 242 })
            world.changeLeader()
        }
        world.rejects = { _ in false }
        world.run(ticks: 1)
        #expect(world.accepted.sorted() == Array(0..<300) && world.isInOrder)
        world.changeLeader()
        #expect(world.saved.held.isEmpty && world.saved.position.index == 300)
    }

    @Test("More events behind a rejected one than fit in memory stay in the feed, and are read again")
    func busyKey() {
        var world = World(lanes: (0..<8000).map { $0 % 100 == 99 ? UInt64($0) : 0 })
        world.rejects = { $0 == 0 }
        world.run(ticks: 2)
        #expect(world.accepted.count < 80)
        world.run(ticks: 20)
        #expect(world.accepted.count == 80)
        world.rejects = { _ in false }
        world.run(ticks: 100)
        #expect(world.accepted.sorted() == Array(0..<8000))
        #expect(world.isInOrder && world.queue.isEmpty)
    }

    @Test(
        "After an outage the oldest events go first, but rejected ones delay a new one by only seconds",
        arguments: [true, false])
    func newEvent(isBack: Bool) {
        var world = World(lanes: Array(0..<5))
        world.rejects = { _ in true }
        world.run(ticks: 400)
        world.lanes.append(5)
        world.rejects = { !isBack && $0 < 5 }
        world.run(ticks: isBack ? 2 : 13)
        #expect(world.accepted == (isBack ? Array(0...5) : [5]))
    }

    @Test("A target that is down gets each event once, and then one retry for each tick")
    func outage() {
        var world = World(lanes: Array(0..<200))
        world.rejects = { _ in true }
        world.run(ticks: 51)
        #expect(world.messages.count == 200 + 50)
        world.changeLeader()
        world.rejects = { _ in false }
        world.run(ticks: 1)
        #expect(world.accepted.sorted() == Array(0..<200))
    }
}
