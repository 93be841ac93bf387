import Crypto
package import MetadataState

/// Decides which of a target's pending events are sent when, without a clock or any I/O.
///
/// The events of one key form a *lane*, which is in at most one message at a time. A lane that fails waits alone, so it holds back
/// no other. The queue is only a window on the change feed: whatever it has no room for is read from there later.
package struct DeliveryQueue<Event: Sendable>: Sendable {
    package struct Item: Sendable {
        let lane: UInt64
        let position: CommitPosition
        /// When the change was made, in milliseconds UTC.
        let timestamp: UInt64
        let event: Event

        package init(_ event: Event, lane: UInt64, position: CommitPosition, timestamp: UInt64) {
            (self.event, self.lane, self.position, self.timestamp) = (event, lane, position, timestamp)
        }

        /// In the lane of the change's key.
        package init(_ event: Event, for change: ListedChange) {
            // Lanes are stored, and nobody should be able to choose a key that shares the lane of somebody else's.
            let hash = SHA256.hash(data: Array("\(change.record.bucket)/".utf8) + change.record.key)
            let lane = hash.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            self.init(event, lane: lane, position: change.position, timestamp: change.record.timestamp)
        }
    }

    package struct Message: Sendable {
        fileprivate var items: [Item] = []
        fileprivate let isRetry: Bool

        package var events: [Event] { items.map(\.event) }
        var position: CommitPosition { items[0].position }
    }

    private struct Lane: Sendable {
        var items: [Item] = []
        /// Its events up to here are in `items` or done.
        var seen: CommitPosition
        /// Its events after `seen` stay in the feed until `items` is empty.
        var isSkipping = false
        var isSending = false
        /// How often its first event has failed in a message of its own.
        var failureCount = 0
        /// Until it may be retried.
        var tickCount = 0
        var batchSizeMax = Int.max

        var done: CommitPosition { items.first?.position.previous ?? seen }
        var keepsFailing: Bool { failureCount >= 3 }
    }

    /// How often `tick` is called.
    static var tickPause: Duration { .milliseconds(250) }
    /// A minute.
    private static var retryTickCountMax: Int { 240 }
    /// Exceeded by at most one page of the feed. An event takes 4 KiB at worst.
    private static var countMax: Int { 5000 }
    /// What a lane that keeps failing may keep of a full queue.
    private static var failingLaneCountMax: Int { 10 }
    /// Each takes one of the cluster's `CursorLimits.countMax` cursors.
    private static var heldCountMax: Int { 32 }
    /// How long new events let the older ones go first while the target seems down. It may only be rejecting those.
    private static var yieldTickCountMax: Int { 12 }
    /// A target that has just come back gets so many messages one at a time.
    private static var warmUpCountMax: Int { 10 }

    private let limits: DeliveryLimits
    private var lanes: [UInt64: Lane] = [:]
    private var count = 0
    /// The lanes that can be sent, the oldest event first.
    private var ready: [(position: CommitPosition, lane: UInt64)] = []
    /// The lanes that have failed and waited.
    private var retries: [UInt64] = []
    /// The lanes for which the feed is being read again.
    private var behind: Set<UInt64> = []
    /// The furthest that the feed has been read.
    private var frontier: CommitPosition
    /// The next page begins after it.
    package private(set) var readPosition: CommitPosition
    /// How many messages may be in flight now. A receiver that works on one at a time must not get so many that they time out.
    private var concurrency: Double
    private var sendingCount = 0
    private var retryingCount = 0
    /// While the last message has failed, the target may be down, and gets only one retry for each tick.
    private var isFailing = false
    private var hasRetryTurn = false
    /// Since the last success.
    private var failedFirstTryCount = 0
    private var hasSucceededInTick = false
    /// Several messages have failed at their first try, and none has succeeded for a tick.
    private var isDown = false
    private var yieldTickCount = 0
    private var warmUpCount = 0

    package init(from progress: DeliveryProgress, limits: DeliveryLimits) {
        self.limits = limits
        concurrency = limits.concurrencyMin
        frontier = progress.position
        readPosition = min(progress.position, progress.held.values.min() ?? progress.position)
        lanes = progress.held.mapValues { Lane(seen: $0) }
        behind = Set(progress.held.keys)
    }

    package var isEmpty: Bool { lanes.isEmpty }
    package var hasRoom: Bool { count < Self.countMax }
    private var isYielding: Bool { isDown && yieldTickCount < Self.yieldTickCountMax }
    var hasFailures: Bool { lanes.values.contains { $0.batchSizeMax != .max } }

    /// A loop, because lazy sequences of a generic type take most of a tick's time when the queue is full.
    var oldestTimestamp: UInt64? {
        var oldest = UInt64.max
        for lane in lanes.values where !lane.items.isEmpty { oldest = min(oldest, lane.items[0].timestamp) }
        return oldest == .max ? nil : oldest
    }

    // MARK: From the feed

    /// - Parameter items: all events after `readPosition` and up to `end`.
    package mutating func add(_ items: [Item], upTo end: CommitPosition) {
        for item in items {
            let isNew = lanes[item.lane].map { !$0.isSkipping && item.position > $0.seen } ?? (item.position > frontier)
            guard isNew else { continue }
            if lanes[item.lane]?.items.isEmpty ?? true { makeReady(item.lane, at: item.position) }
            lanes[item.lane, default: Lane(seen: item.position)].items.append(item)
            lanes[item.lane]?.seen = item.position
            count += 1
        }
        readPosition = end
        guard end >= frontier else { return }
        frontier = end
        for id in behind where lanes[id]?.items.isEmpty == true { lanes[id] = nil }
        behind = []
    }

    /// Gives up the events that the feed no longer has. - Returns: how many.
    package mutating func expire(upTo end: CommitPosition) -> Int {
        let expired = Set(lanes.filter { !$0.value.isSending && $0.value.items.first.map { $0.position <= end } == true }.keys)
        ready.removeAll { expired.contains($0.lane) }
        retries.removeAll { expired.contains($0) }
        let before = count
        for id in expired { remove(lanes[id]?.items.prefix { $0.position <= end }.count ?? 0, from: id) }
        return before - count
    }

    // MARK: To the target

    /// - Returns: nil: nothing more can be sent now.
    package mutating func next() -> Message? {
        guard sendingCount < (warmUpCount > 0 ? 1 : Int(concurrency)) else { return nil }
        // Retries may all hang, so they get only half of the places.
        let isRetry = !retries.isEmpty && (hasRetryTurn || !isFailing) && retryingCount < max(1, Int(concurrency) / 2)
        guard isRetry || !isYielding else { return nil }
        var message = Message(isRetry: isRetry)
        var sizeMax = limits.batchSize
        while let id = isRetry ? retries.first : ready.first?.lane, let lane = lanes[id] {
            sizeMax = min(sizeMax, lane.batchSizeMax)
            guard message.items.count < sizeMax else { break }
            message.items += lane.items.prefix(sizeMax - message.items.count)
            lanes[id]?.isSending = true
            if isRetry { retries.removeFirst() } else { ready.removeFirst() }
        }
        guard !message.items.isEmpty else { return nil }
        message.items.sort { $0.position < $1.position }
        sendingCount += 1
        if isRetry { (retryingCount, hasRetryTurn) = (retryingCount + 1, false) }
        return message
    }

    /// - Parameter isSlow: the answer took so long that many more messages at once might time out.
    package mutating func accept(_ message: Message, isSlow: Bool) {
        for (id, count) in end(message) { remove(count, from: id) }
        concurrency = min(concurrency + (isSlow ? 1 / concurrency : 1), Double(limits.concurrency))
        warmUpCount = isDown ? Self.warmUpCountMax : max(0, warmUpCount - 1)
        if isDown { endPauses() }
        (isFailing, isDown, failedFirstTryCount, hasSucceededInTick) = (false, false, 0, true)
    }

    /// A batch is halved, so that an event which the target rejects ends up alone.
    package mutating func fail(_ message: Message) {
        for id in end(message).keys {
            guard var lane = lanes[id] else { continue }
            lane.tickCount = min(1 << min(lane.failureCount, 8), Self.retryTickCountMax)
            lane.batchSizeMax = max(1, message.items.count / 2)
            if message.items.count == 1 { lane.failureCount += 1 }
            lanes[id] = lane
        }
        concurrency = max(concurrency / 2, limits.concurrencyMin)
        (isFailing, hasRetryTurn, warmUpCount) = (true, false, 0)
        if !message.isRetry { failedFirstTryCount += 1 }
    }

    package mutating func tick() {
        hasRetryTurn = true
        var due: [(position: CommitPosition, lane: UInt64)] = []
        for (id, lane) in lanes where lane.tickCount > 0 {
            lanes[id]?.tickCount -= 1
            if lane.tickCount == 1 { due.append((lane.done, id)) }
            guard !hasRoom, lane.keepsFailing, lane.items.count > Self.failingLaneCountMax else { continue }
            count -= lane.items.count - Self.failingLaneCountMax
            lanes[id]?.items = Array(lane.items.prefix(Self.failingLaneCountMax))
            lanes[id]?.seen = lane.items[Self.failingLaneCountMax - 1].position
            lanes[id]?.isSkipping = true
            behind.remove(id)
        }
        retries += due.sorted { $0.position < $1.position }.map(\.lane)
        isDown = failedFirstTryCount > 1 && !hasSucceededInTick
        hasSucceededInTick = false
        yieldTickCount = isDown && !ready.isEmpty ? yieldTickCount + 1 : 0
        if isYielding, !ready.isEmpty, retries.isEmpty { endPauses() }
    }

    /// What the next leader needs to go on from here.
    /// - Parameter saved: the position that is stored now. A lane that is behind it must not pull all others back.
    package func progress(since saved: CommitPosition) -> DeliveryProgress {
        let lagging = lanes.filter { $0.value.keepsFailing || $0.value.done < saved }.map { ($0.key, $0.value.done) }
        let held = Dictionary(uniqueKeysWithValues: lagging.sorted { $0.1 < $1.1 }.prefix(Self.heldCountMax))
        let position = lanes.reduce(frontier) { held[$1.key] == nil ? min($0, $1.value.done) : $0 }
        return DeliveryProgress(position: position, held: held)
    }

    // MARK: Lanes

    private mutating func endPauses() {
        for (id, lane) in lanes where lane.tickCount > 0 {
            lanes[id]?.tickCount = 0
            retries.append(id)
        }
        retries = retries.compactMap { id in lanes[id].map { ($0.done, id) } }.sorted { $0.0 < $1.0 }.map { $0.1 }
    }

    /// - Returns: how many events each lane has in the message.
    private mutating func end(_ message: Message) -> [UInt64: Int] {
        sendingCount -= 1
        if message.isRetry { retryingCount -= 1 }
        var counts: [UInt64: Int] = [:]
        for item in message.items { counts[item.lane, default: 0] += 1 }
        for id in counts.keys { lanes[id]?.isSending = false }
        return counts
    }

    private mutating func remove(_ doneCount: Int, from id: UInt64) {
        guard var lane = lanes.removeValue(forKey: id) else { return }
        lane.items.removeFirst(doneCount)
        count -= doneCount
        (lane.failureCount, lane.tickCount, lane.batchSizeMax) = (0, 0, .max)
        if let first = lane.items.first {
            makeReady(id, at: first.position)
        } else if lane.isSkipping {
            lane.isSkipping = false
            behind.insert(id)
            readPosition = min(readPosition, lane.seen)
        }
        if !lane.items.isEmpty || behind.contains(id) { lanes[id] = lane }
    }

    private mutating func makeReady(_ id: UInt64, at position: CommitPosition) {
        var (low, high) = (0, ready.count)
        while low < high {
            let middle = (low + high) / 2
            if ready[middle].position < position { low = middle + 1 } else { high = middle }
        }
        ready.insert((position, id), at: low)
    }
}

extension CommitPosition {
    /// Nothing is between the two.
    package var previous: CommitPosition {
        offset == 0 ? CommitPosition(index: index - 1, offset: .max) : CommitPosition(index: index, offset: offset - 1)
    }
}
