/// Decides whether a failed request is tried again, and when.
package struct Backoff: Sendable {
    /// For `rustfs-admin migrate`. Three seconds are enough for a cluster to elect a leader. Throttling lasts longer, and is no fault.
    package static let patient = Backoff(afterFault: .seconds(3), whileThrottled: .seconds(120), countsAttempts: false)
    /// For a node while its client waits. That client has retries of its own.
    package static let brief = Backoff(afterFault: .milliseconds(500), whileThrottled: .seconds(5), countsAttempts: true)

    /// Hours of work must survive a restart of the server.
    static var longTransfer: Backoff {
        var backoff = Backoff(afterFault: .seconds(60), whileThrottled: .seconds(120), countsAttempts: false)
        backoff.attemptTimeLeft = .seconds(300)
        return backoff
    }

    /// All of an upload is at stake, and one attempt to complete it can take many minutes.
    package static var completion: Backoff {
        var backoff = Backoff(afterFault: .seconds(600), whileThrottled: .seconds(600), countsAttempts: false)
        backoff.attemptTimeLeft = .seconds(3 * 3600)
        return backoff
    }

    /// For a request within an attempt that is repeated as a whole.
    static let never = Backoff(afterFault: .zero, whileThrottled: .zero, countsAttempts: false)

    /// A segment that fails after a long transfer is sent again, but a request that has timed out is not.
    package static func outsideStore(timeout: Duration) -> Backoff {
        var backoff = Backoff(afterFault: .seconds(2), whileThrottled: .seconds(5), countsAttempts: false)
        backoff.stepMax = .seconds(1)
        backoff.attemptTimeLeft = timeout
        return backoff
    }

    /// No new attempt is planned once this much time is spent.
    private let afterFault: Duration
    private let whileThrottled: Duration
    /// Whether the attempts themselves count as time spent, or only the pauses. The copy of a large object may fail after an hour.
    private let countsAttempts: Bool
    /// For the failed attempts together; nil: no limit of their own.
    private var attemptTimeLeft: Duration?
    private var stepMax = Duration.seconds(20)
    private var step = Duration.milliseconds(100)
    /// Apart, so that one fault in a long time of throttling does not end it.
    private var spent = (onFaults: Duration.zero, throttled: Duration.zero)

    private init(afterFault: Duration, whileThrottled: Duration, countsAttempts: Bool) {
        (self.afterFault, self.whileThrottled, self.countsAttempts) = (afterFault, whileThrottled, countsAttempts)
    }

    /// The pause before the next attempt; nil: give up.
    /// - Parameter jitter: random, from 0 to 1, so that requests that failed together do not come back together.
    package mutating func pause(after error: S3Failure, attempt: Duration, jitter: Double) -> Duration? {
        let asked = error.retryAfter ?? .zero
        guard error.isTransient, asked <= whileThrottled else { return nil }
        attemptTimeLeft? -= attempt
        if let attemptTimeLeft, attemptTimeLeft <= .zero { return nil }
        let pause = max(asked, step / 2) + step / 2 * jitter
        step = min(step * 2, stepMax)
        let used = (error.isThrottled ? spent.throttled : spent.onFaults) + (countsAttempts ? attempt : .zero)
        guard used < (error.isThrottled ? whileThrottled : afterFault) else { return nil }
        if error.isThrottled { spent.throttled = used + pause } else { spent.onFaults = used + pause }
        return pause
    }
}

/// Tries again after a transient error.
package func retrying<Value>(with backoff: Backoff = .patient, _ body: () async throws -> Value) async throws -> Value {
    var backoff = backoff
    while true {
        let start = ContinuousClock.now
        do { return try await body() } catch let error as S3Failure where !error.isGivenUp {
            guard let pause = backoff.pause(after: error, attempt: start.duration(to: .now), jitter: .random(in: 0...1)) else {
                var last = error
                last.isGivenUp = true
                throw last
            }
            try await Task.sleep(for: pause)
        }
    }
}
