package import MetadataState

/// What a watcher waits for, once it has reached the end of the feed.
package struct FeedWait: Sendable {
    fileprivate var position: CommitPosition
    fileprivate let history: UInt64
    /// With many changes at a time, nobody waits for a single one, and the processors are better left to the writers.
    fileprivate let isBusy: Bool
    fileprivate let deadline: ContinuousClock.Instant?
    fileprivate let access: WatchedAccess?

    /// - Parameter foundCount: how many changes the watcher found when it read up to the position.
    package init(
        after position: CommitPosition, history: UInt64, foundCount: Int = 0, until deadline: ContinuousClock.Instant? = nil,
        access: WatchedAccess? = nil
    ) {
        (self.position, self.history, self.deadline, self.access) = (position, history, deadline, access)
        isBusy = foundCount > 4
    }
}

/// What a watcher learns when its wait ends.
package struct FeedWake: Sendable, Equatable {
    /// Nothing up to here concerns the watcher. It goes on from here, because the feed may have been trimmed meanwhile.
    package let position: CommitPosition
    /// How far the node had read the log. It is the same for watchers that are woken together.
    package let index: UInt64
}

/// Decides which watchers a change wakes, and when. It is given the feed page by page, and the time.
///
/// Those of a quiet prefix are woken at once, because the next write may be waiting for one of them, as in the queue of a lock.
/// Crowds and busy watchers are woken together on a beat, so that each of their messages carries many changes.
package struct FeedRouter<Waiter: Sendable>: Sendable {
    package typealias ID = UInt64
    package typealias Instant = ContinuousClock.Instant

    private struct Watcher {
        let interest: FeedInterest
        /// The tail lacks its changes up to here.
        var start: CommitPosition
        /// No change between here and `end` concerns it.
        var lastConcern: CommitPosition
        /// It has read to the end of the feed for itself, so its position is a valid one.
        var hasWaited = false
        /// Its latest change concerned too many watchers to wake them all at once.
        var isInCrowd = false
        /// Its present or next wait ends even without a change.
        var isAlerted = false
        var waiting: (waiter: Waiter, wait: FeedWait, isHeld: Bool)?
    }

    /// The least time between two beats. After a quiet spell, the first one comes at once.
    private static var beat: Duration { .milliseconds(10) }
    /// How many watchers one page may wake ahead of the beat.
    private static var promptCountMax: Int { 32 }
    /// For so long after a new watcher or a prompt change, every view is read at once. Otherwise the reader keeps to the beat.
    private static var eagerness: Duration { .milliseconds(100) }
    /// If the node has not been confirmed as current for so long, it may have missed a revocation.
    private static var confirmationAgeMax: Duration { .seconds(3) }

    private var watchers: [ID: Watcher] = [:]
    private var index = WatcherIndex()
    private var lastID: ID = 0
    private var revocableCount = 0

    /// The changes up to here have been routed. It always ends a log entry. Nil: the reader has to find the feed's end first.
    private var end: CommitPosition?
    private var history: UInt64 = 0
    /// The beginning of an entry whose rest is in the next page. A watcher that got it might not be woken for the rest.
    private var unfinished: [ListedChange] = []
    private var tail = FeedTail()
    private var access: AccessVersions?

    /// Watchers that the next beat wakes.
    private var held: [ID] = []
    private var earliestBeat: Instant
    private var eagerUntil: Instant
    /// No later than the earliest deadline.
    private var nextDeadline: Instant?
    private var lastConfirmed: Instant
    private var lastAsked: Instant?
    private var isConfirming = false
    private var woken: [(waiter: Waiter, wake: FeedWake)] = []

    /// The earliest time for the next read of a new view.
    package private(set) var nextRead: Instant
    /// Rises whenever revocable watchers have to confirm their rights for themselves.
    package private(set) var doubtCount = 0
    package private(set) var wakeCount: UInt64 = 0

    package init(now: Instant) { (earliestBeat, eagerUntil, lastConfirmed, nextRead) = (now, now, now, now) }

    package var watcherCount: Int { watchers.count }
    /// When to call `beat`.
    package var nextBeat: Instant? { held.isEmpty ? nil : earliestBeat }
    /// Whether to call `tick` every few hundredths of a second.
    package var needsTicks: Bool { revocableCount > 0 || nextDeadline != nil }

    /// The waits that have ended since the last call.
    package mutating func takeWoken() -> [(waiter: Waiter, wake: FeedWake)] { exchange(&woken, with: []) }

    // MARK: Watchers

    /// Add a watcher before its first read.
    package mutating func add(_ interest: FeedInterest, now: Instant) -> ID {
        lastID += 1
        let start = end ?? CommitPosition(index: 0, offset: 0)
        watchers[lastID] = Watcher(interest: interest, start: start, lastConcern: start)
        index.insert(lastID, interest)
        eagerUntil = now + Self.eagerness
        if interest.isRevocable {
            if revocableCount == 0 { lastConfirmed = now }
            revocableCount += 1
        }
        return lastID
    }

    package mutating func remove(_ id: ID) {
        wake(id)
        guard let watcher = watchers.removeValue(forKey: id) else { return }
        index.remove(id, watcher.interest)
        if watcher.interest.isRevocable { revocableCount -= 1 }
        guard watchers.isEmpty else { return }
        (held, nextDeadline) = ([], nil)
        restart(at: nil)
    }

    /// - Returns: nil if the watcher has to read the feed for itself.
    package func changes(for id: ID, after position: CommitPosition, history: UInt64) -> TailPart? {
        guard let end, history == self.history, let place = watchers.index(forKey: id), watchers.values[place].hasWaited
        else { return nil }
        // It has read a part of an entry that has not been routed yet, and must not wait for the rest.
        if position > end, !position.endsEntry { return nil }
        var part = TailPart(
            interest: watchers.values[place].interest, history: history, start: position, end: max(position, end))
        if position >= watchers.values[place].lastConcern { return part }
        guard position >= watchers.values[place].start, let found = tail.stretches(after: position) else { return nil }
        (part.stretches, part.isLast) = found
        if !part.isLast, let last = part.stretches.last { part.end = last.end }
        return part
    }

    package mutating func wait(_ id: ID, _ wait: FeedWait, as waiter: Waiter, now: Instant) {
        guard let place = watchers.index(forKey: id), watchers.values[place].waiting == nil else {
            preconditionFailure("a subscription is used by one task at a time")
        }
        watchers.values[place].waiting = (waiter, wait, false)
        if let deadline = wait.deadline { nextDeadline = min(nextDeadline ?? deadline, deadline) }
        if watchers.values[place].isAlerted { return wake(place) }
        watchers.values[place].hasWaited = true
        wakeIfConcerned(place)
        if wait.access?.isOutdated(by: access) == true { hold(place) }
        beat(now: now)
    }

    /// Ends the watcher's wait, if it has one.
    package mutating func wake(_ id: ID) {
        if let place = watchers.index(forKey: id) { wake(place) }
    }

    private typealias Place = Dictionary<ID, Watcher>.Index

    private mutating func wake(_ place: Place) {
        skipQuietChanges(place)
        guard let (waiter, wait, _) = watchers.values[place].waiting.take() else { return }
        watchers.values[place].isAlerted = false
        wakeCount += 1
        woken.append((waiter, FeedWake(position: wait.position, index: max(wait.position.index, end?.index ?? 0))))
    }

    private mutating func hold(_ place: Place) {
        guard watchers.values[place].waiting?.isHeld == false else { return }
        watchers.values[place].waiting?.isHeld = true
        held.append(watchers.keys[place])
    }

    private mutating func wakeIfConcerned(_ place: Place) {
        guard let wait = watchers.values[place].waiting?.wait, wait.position < watchers.values[place].lastConcern else {
            return
        }
        if wait.isBusy || watchers.values[place].isInCrowd { hold(place) } else { wake(place) }
    }

    /// Moves a waiting watcher's position to `end`, unless it would pass one of its changes.
    private mutating func skipQuietChanges(_ place: Place) {
        guard let end, let wait = watchers.values[place].waiting?.wait, wait.history == history,
            wait.position >= watchers.values[place].lastConcern
        else { return }
        watchers.values[place].waiting?.wait.position = max(wait.position, end)
    }

    /// Changing a watcher leaves all places valid.
    private mutating func forEachWatcher(_ body: (inout Self, Place) -> Void) {
        var place = watchers.startIndex
        while place != watchers.endIndex {
            body(&self, place)
            watchers.formIndex(after: &place)
        }
    }

    // MARK: The feed

    /// What to read next, and to pass to `route`.
    package var request: ListChanges {
        guard let end else { return ListChanges(after: nil, maxChanges: 0) }
        return ListChanges(after: unfinished.last?.position ?? end, history: history)
    }

    /// - Parameter access: of the state that the page was read from.
    package mutating func route(_ page: ListChangesPage, access: AccessVersions?, now: Instant) {
        defer {
            beat(now: now)
            nextRead = now < eagerUntil ? now : now + Self.beat
        }
        if exchange(&self.access, with: access)?.latest != access?.latest {
            forEachWatcher { router, place in
                if router.watchers.values[place].waiting?.wait.access?.isOutdated(by: access) == true { router.hold(place) }
            }
        }
        // A history gets its id with its first change.
        guard let end, page.history == history else { return restart(at: page.isLast ? page : nil) }
        var (changes, newEnd) = (exchange(&unfinished, with: []) + page.changes, page.end)
        if !newEnd.endsEntry {
            let count = changes.reversed().prefix { $0.position.index == page.end.index }.count
            unfinished = changes.suffix(count)
            changes.removeLast(count)
            newEnd = max(end, CommitPosition(index: page.end.index - 1, offset: .max))
        }
        route(changes, upTo: newEnd, now: now)
    }

    private mutating func route(_ changes: [ListedChange], upTo newEnd: CommitPosition, now: Instant) {
        var topics: Set<WatcherIndex.Topic> = []
        let watched = changes.filter { index.collectTopics(of: $0.record, into: &topics) }
        var concerned: [Place] = []
        var promptCount = 0
        for topic in topics {
            let ids = index.watchers(of: topic)
            let isCrowd = promptCount + ids.count > Self.promptCountMax
            if !isCrowd { promptCount += ids.count }
            for id in ids {
                guard let place = watchers.index(forKey: id), watchers.values[place].lastConcern < newEnd else { continue }
                skipQuietChanges(place)
                watchers.values[place].lastConcern = newEnd
                watchers.values[place].isInCrowd = isCrowd
                if !isCrowd, watchers.values[place].waiting?.wait.isBusy != true { eagerUntil = now + Self.eagerness }
                concerned.append(place)
            }
        }
        if !watched.isEmpty { tail.append(FeedTail.Stretch(watched.map(FeedChange.init), end: newEnd)) }
        end = newEnd
        for place in concerned { wakeIfConcerned(place) }
    }

    /// The read has failed. Each watcher reads for itself, and so learns what that means for its own position.
    package mutating func readFailed() { restart(at: nil) }

    /// - Parameter page: ends where the feed does.
    private mutating func restart(at page: ListChangesPage?) {
        forEachWatcher { router, place in
            let isWaiting = router.watchers.values[place].waiting != nil
            router.wake(place)
            router.watchers.values[place].isAlerted = !isWaiting
            router.watchers.values[place].hasWaited = false
            guard let page else { return }
            router.watchers.values[place].start = page.end
            router.watchers.values[place].lastConcern = page.end
        }
        (end, history, unfinished, tail) = (page?.end, page?.history ?? 0, [], FeedTail())
    }

    // MARK: Time

    /// Wakes the watchers that wait for the beat, if it is due.
    package mutating func beat(now: Instant) {
        guard !held.isEmpty, now >= earliestBeat else { return }
        earliestBeat = now + Self.beat
        for id in exchange(&held, with: []) {
            if let place = watchers.index(forKey: id), watchers.values[place].waiting?.isHeld == true { wake(place) }
        }
    }

    /// Ends the waits whose deadlines have passed, and all revocable ones if the node may have missed a revocation.
    ///
    /// - Returns: whether to confirm with a quorum that the node is current, and then call `confirmationEnded`.
    package mutating func tick(now: Instant, isCutOff: Bool) -> Bool {
        if let deadline = nextDeadline, deadline <= now {
            nextDeadline = nil
            forEachWatcher { router, place in
                guard let deadline = router.watchers.values[place].waiting?.wait.deadline else { return }
                guard deadline > now else { return router.wake(place) }
                router.nextDeadline = min(router.nextDeadline ?? deadline, deadline)
            }
        }
        guard revocableCount > 0 else { return false }
        if isCutOff || now >= lastConfirmed + Self.confirmationAgeMax {
            lastConfirmed = now
            doubtCount += 1
            forEachWatcher { router, place in
                guard router.watchers.values[place].interest.isRevocable else { return }
                router.watchers.values[place].isAlerted = true
                router.wake(place)
            }
        }
        guard !isConfirming, now >= max(lastConfirmed, lastAsked ?? lastConfirmed) + Self.confirmationAgeMax / 2 else {
            return false
        }
        (isConfirming, lastAsked) = (true, now)
        return true
    }

    package mutating func confirmationEnded(isConfirmed: Bool) {
        isConfirming = false
        if isConfirmed, let lastAsked { lastConfirmed = max(lastConfirmed, lastAsked) }
    }
}
