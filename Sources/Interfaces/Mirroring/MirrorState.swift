package import FeedDelivery
package import MetadataState

/// Decides when a mirror compares listings, how far its copy is known to be complete, and what it reports. It has no clock or I/O.
///
/// Listings show neither metadata nor tags. The *mark* is a revision up to which those are known to be copied, so that a comparison
/// has to ask the target only about newer versions.
package struct MirrorState: Sendable {
    /// A comparison of the listings.
    package struct Pass: Sendable {
        fileprivate let number: Int
        /// How often the feed had been interrupted when it began.
        fileprivate let breakCount: Int
        /// As this node knows it, which also remembers the keys that were left out below it.
        package let mark: UInt64?
    }

    private static let namedCountMax = 100
    /// So many skipped keys are remembered, to be struck out when they are copied. Others count until the next pass.
    private static let skippedCountMax = 10_000
    private static let minute: UInt64 = 60_000
    /// A pass also repairs what others have changed at the target.
    private static let passPause = 24 * 60 * minute
    /// The operator may have removed the obstacle at the target, which no change here shows.
    private static let passPauseWithSkipped = 60 * minute
    /// A request that was given up may still take effect, after that of a later change. By then it has.
    private static let passPauseAfterDoubt = 5 * minute
    /// It doubles while keys keep failing.
    private static let passPauseAfterFailure: UInt64 = 10_000

    private var figures = MirrorStatus()
    private var isInCharge = false
    private var isFeedFailing = false
    private var isPassFailing = false
    private var feedBehindSince: UInt64?
    /// Since when a pass is known to have something to copy.
    private var passBehindSince: UInt64?
    private var passCount = 0
    private var isPassing = false
    private var breakCount = 0
    /// On the clock of `now`.
    private var passDueAt: UInt64?
    private var failedPassCount = 0
    /// The former leader's last writes may still arrive, so the first pass is followed by a second one.
    private var isFirstPass = false
    /// Where the last pass has brought the mark, if the feed has been followed without a break since before it began.
    private var passedRevision: UInt64?
    private var readRevision: UInt64 = 0
    private var deliveredRevision: UInt64 = 0
    private var skipped: [ObjectKey: (reason: String, pass: Int, hiddenFrom: UInt64?, isHeld: Bool)] = [:]
    /// The lowest `hiddenFrom` of the keys that are only counted.
    private var unnamedHiddenFrom = (now: UInt64.max, before: UInt64.max)
    private var unnamedCounts = (now: 0, before: 0)

    package init() {}

    package var status: MirrorStatus {
        var status = figures
        guard isInCharge else { return status }
        let isComparing = isPassing || passDueAt == 0
        status.state = isFailing ? .failing : isComparing ? .comparing : .following
        status.behindSince = [feedBehindSince, passBehindSince].compactMap { $0 }.min()
        status.skippedCount = skipped.count + max(unnamedCounts.now, unnamedCounts.before)
        status.skipped = skipped.sorted { $0.key < $1.key }.prefix(Self.namedCountMax)
            .map { MirrorStatus.Skipped(key: $0.key, reason: $0.value.reason) }
        return status
    }

    package var isFailing: Bool { isFeedFailing || isPassFailing || failedPassCount > 0 }

    /// How far the feed has brought the mark; nil: only a pass can tell.
    private var followedMark: UInt64? { passedRevision.map { max($0, deliveredRevision) } }

    package var markToSave: UInt64? { followedMark.map(limiting) }

    /// Another node does not know which keys were left out, so its mark must stay below them.
    package func limiting(_ mark: UInt64) -> UInt64 {
        let lowest = skipped.values.reduce(min(unnamedHiddenFrom.now, unnamedHiddenFrom.before)) {
            min($0, $1.hiddenFrom ?? .max)
        }
        return min(mark, max(lowest, 1) - 1)
    }

    // MARK: The feed

    package mutating func read(revision: UInt64) { readRevision = max(readRevision, revision) }

    package mutating func note(_ news: DeliveryNews, now: UInt64) {
        switch news {
        case .began:
            (isInCharge, isFirstPass, failedPassCount, readRevision, deliveredRevision) = (true, true, 0, 0, 0)
            noteBreak()
        case .ended:
            (isInCharge, isFeedFailing, feedBehindSince, passBehindSince, passedRevision) = (false, false, nil, nil, nil)
        case .gap:
            passBehindSince = passBehindSince ?? feedBehindSince ?? now
            noteBreak()
        case .waiting(let since, _): feedBehindSince = since
        case .idle: (feedBehindSince, deliveredRevision) = (nil, readRevision)
        case .failed(let problem, _, _):
            isFeedFailing = true
            fail(problem.description, now: now)
        case .recovered: isFeedFailing = false
        case .delivered: break
        }
    }

    private mutating func noteBreak() { (breakCount, passedRevision, passDueAt) = (breakCount + 1, nil, 0) }

    // MARK: Keys

    package mutating func count(copied: UInt64 = 0, bytes: UInt64 = 0, deleted: UInt64 = 0) {
        figures.copiedCount += copied
        figures.copiedByteCount += bytes
        figures.deletedCount += deleted
    }

    /// - Parameters:
    ///   - obstacle: nil: the key's copy is whole.
    ///   - hiddenFrom: the lowest revision of what the copy lacks, if listings might not show that.
    ///   - isHeld: the target keeps a newer object.
    package mutating func settle(
        _ key: ObjectKey, obstacle: String?, hiddenFrom: UInt64? = nil, isHeld: Bool = false, now: UInt64
    ) {
        guard let obstacle else { return skipped[key] = nil }
        if skipped.count < Self.skippedCountMax || skipped[key] != nil {
            skipped[key] = (obstacle, passCount, hiddenFrom, isHeld)
        } else {
            unnamedCounts.now += 1
            unnamedHiddenFrom.now = min(unnamedHiddenFrom.now, hiddenFrom ?? .max)
        }
        planPass(at: now + Self.passPauseWithSkipped)
    }

    package func obstacle(of key: ObjectKey) -> String? { skipped[key]?.reason }

    /// Whether the target keeps a newer object of the key. Nil: no pass has told yet, or it has found too many to remember.
    package func isHeld(_ key: ObjectKey) -> Bool? {
        if skipped[key]?.isHeld == true { return true }
        return passedRevision != nil && unnamedCounts == (0, 0) ? false : nil
    }

    package func isInDoubt(_ key: ObjectKey) -> Bool { skipped[key]?.hiddenFrom != nil }

    /// A write has failed in a way that leaves its outcome open.
    package mutating func doubt(now: UInt64) { planPass(at: now + Self.passPauseAfterDoubt) }

    private mutating func planPass(at time: UInt64) { passDueAt = min(passDueAt ?? .max, time) }

    private mutating func fail(_ reason: String, now: UInt64) {
        figures.failureCount += 1
        figures.lastError = (reason, now)
    }

    // MARK: Passes

    /// Nil: none is due.
    package mutating func beginPass(now: UInt64) -> Pass? {
        // A time that is further away than any pause comes from a clock that was set back since.
        guard isInCharge, let due = passDueAt, due <= now || due > now + Self.passPause else { return nil }
        (passDueAt, isPassing, figures.comparedCount) = (nil, true, 0)
        unnamedCounts = (0, max(unnamedCounts.now, unnamedCounts.before))
        unnamedHiddenFrom = (.max, min(unnamedHiddenFrom.now, unnamedHiddenFrom.before))
        passCount += 1
        let mark = followedMark.map { min($0, max(unnamedHiddenFrom.before, 1) - 1) }
        return Pass(number: passCount, breakCount: breakCount, mark: mark)
    }

    /// The pass has no mark to go by, or has found something to copy.
    package mutating func passIsBehind(now: UInt64) { passBehindSince = passBehindSince ?? now }

    package mutating func passAdvances() { (isPassFailing, figures.comparedCount) = (false, figures.comparedCount + 1) }

    package mutating func passFails(_ reason: String, now: UInt64) {
        isPassFailing = true
        fail(reason, now: now)
    }

    /// The pass was given up, and begins anew.
    package mutating func abandonPass() { (isPassing, passDueAt) = (false, 0) }

    /// - Parameters:
    ///   - revision: the last one from before it began.
    ///   - hasFailed: a key has failed for a reason that can pass.
    package mutating func end(_ pass: Pass, upTo revision: UInt64, extraCount: UInt64, hasFailed: Bool, now: UInt64) {
        let isUnbroken = pass.breakCount == breakCount && isInCharge
        (isPassing, isPassFailing, passedRevision) = (false, false, isUnbroken ? revision : nil)
        if hasFailed { passIsBehind(now: now) } else if isUnbroken { passBehindSince = nil }
        skipped = skipped.filter { $0.value.pass == pass.number }
        (unnamedCounts.before, unnamedHiddenFrom.before) = (0, .max)
        figures.lastComparison = (now, extraCount)
        if hasFailed { planPass(at: now + Self.passPauseAfterFailure << min(failedPassCount, 10)) }
        failedPassCount = hasFailed ? failedPassCount + 1 : 0
        planPass(at: now + (isFirstPass ? Self.passPauseAfterDoubt : Self.passPause))
        if isUnbroken { isFirstPass = false }
    }
}
