/// What a worker has done since this node started.
package struct WorkerStatus: Sendable {
    package enum State: String, Sendable {
        case idle, working, standby, failing, stuck, finished, failed
    }

    package var name: String
    package var state: State
    /// What `doneCount` counts. Nil if the worker counts nothing.
    package var unit: String?
    package var doneCount: UInt64
    /// The completed share of the current pass, from 0 to 1, if the worker knows its size.
    package var passRatio: Double?
    package var failureCount: UInt64
    package var sinceSuccess: Duration?
    /// Kept after the worker recovers.
    package var lastError: String?
    package var sinceError: Duration?
}

/// The history from which a worker's status is derived.
struct WorkerRecord {
    /// A pass may start well and fail at the same page every time. So its steps end a streak only after succeeding for this long.
    private static let probation = Duration.seconds(60)

    var activity = WorkerStatus.State.idle
    /// The start of the running step, or its last progress. Nil between steps.
    var aliveAt: ContinuousClock.Instant?
    var hasStepFailed = false
    var doneCount: UInt64 = 0
    var passRatio: Double?
    /// The failures since the last success.
    var streak: (since: ContinuousClock.Instant, count: Int)?
    private var recoveringSince: ContinuousClock.Instant?
    private var failureCount: UInt64 = 0
    private var succeededAt: ContinuousClock.Instant?
    private var lastError: (text: String, time: ContinuousClock.Instant)?

    mutating func succeed(at now: ContinuousClock.Instant) { (succeededAt, streak, hasStepFailed) = (now, nil, false) }

    mutating func fail(_ text: String, at now: ContinuousClock.Instant) {
        failureCount += 1
        (lastError, hasStepFailed, recoveringSince) = ((text, now), true, nil)
        streak = (streak?.since ?? now, (streak?.count ?? 0) + 1)
    }

    mutating func endStep(_ next: Worker.Next, at now: ContinuousClock.Instant) {
        (aliveAt, activity) = (nil, .idle)
        switch next {
        case .notDue, .retry: return
        case .again, .rest:
            activity = .working
            if streak != nil, !hasStepFailed {
                let since = recoveringSince ?? now
                recoveringSince = since
                if now - since < Self.probation { return }
            }
        case .idle, .wait, .finished: break
        }
        if !hasStepFailed { succeed(at: now) }
    }

    func status(name: String, unit: String?, patience: Duration, at now: ContinuousClock.Instant) -> WorkerStatus {
        // A retry can take hours, which count as failing only if it fails too.
        let isRetrying = aliveAt != nil && !hasStepFailed
        let failingUntil = isRetrying ? lastError?.time ?? now : now
        let failingTime = streak?.since.duration(to: failingUntil) ?? .zero
        let isStuck = max(failingTime, aliveAt?.duration(to: now) ?? .zero) >= patience
        return WorkerStatus(
            name: name, state: isStuck ? .stuck : streak != nil ? .failing : activity, unit: unit, doneCount: doneCount,
            passRatio: passRatio, failureCount: failureCount, sinceSuccess: succeededAt.map { now - $0 },
            lastError: lastError?.text, sinceError: lastError.map { now - $0.time })
    }
}
