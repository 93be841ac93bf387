import Synchronization

extension MetadataEngine {
    /// Runs `body` with a new lease, renews the lease meanwhile, and revokes it afterwards.
    ///
    /// ```swift
    /// try await engine.withLease(timeToLive: .seconds(10)) { lease in
    ///     try await engine.putObject("web/1", in: "services", .bytes(address), lease: lease)
    ///     try await serve()
    /// }
    /// ```
    ///
    /// `body` is cancelled if a renewal finds that the lease has ended, or if none has succeeded for nine tenths of the time
    /// to live. Cancelling the caller also cancels `body`, and the lease is then renewed until `body` has returned.
    ///
    /// - Parameters:
    ///   - timeToLive: From 1 second to 30 days. The lease is renewed after each third of it.
    ///   - body: The work that depends on the lease.
    /// - Throws: ``MetadataError/Code/leaseLost`` if the lease was lost, whatever the result of `body`. Otherwise the errors of
    ///   `body` and of ``grantLease(timeToLive:)``.
    public func withLease<Value: Sendable>(
        timeToLive: Duration, _ body: @escaping @Sendable (LeaseID) async throws -> Value
    ) async throws -> Value {
        try Task.checkCancellation()
        var start = ContinuousClock.now
        let lease = try await grantLease(timeToLive: timeToLive)
        // The grant may have waited for a leader, and that time counts against the lease.
        if .now - start > timeToLive / 3 {
            start = .now
            try await keepAlive(lease)
        }
        let term = LeaseTerm(timeToLive, from: start)
        guard term.isCertain else { throw LeaseTerm.lost }

        // These are not child tasks: renewals must outlast the caller's cancellation, and one that hangs must delay nothing.
        let work = Task { try await body(lease) }
        let watchdog = Task {
            while term.isCertain, !Task.isCancelled { try? await Task.sleep(until: term.end) }
            work.cancel()
        }
        let renewals = Task { [start] in
            await renew(lease, term, from: start)
            work.cancel()
        }
        let result = await withTaskCancellationHandler {
            await work.result
        } onCancel: {
            work.cancel()
        }
        watchdog.cancel()
        renewals.cancel()

        let wasCertain = term.isCertain
        // After a loss there may be no quorum to wait for.
        let revocation = Task { () -> Bool in
            do throws(MetadataError) { try await revokeLease(lease) } catch {
                if error.code == .noSuchLease { return false }
                Task<Void, Never> { await revokeAfterOutage(lease, term) }
            }
            return true
        }
        guard wasCertain else { throw LeaseTerm.lost }
        // A lease that is gone within its term was revoked by someone else after the last renewal.
        if await !revocation.value, term.isCertain { throw LeaseTerm.lost }
        return try result.get()
    }

    /// Otherwise a brief outage would keep a lock for its whole time to live. After the term, the lease is left to expire.
    private func revokeAfterOutage(_ lease: LeaseID, _ term: LeaseTerm) async {
        while (try? await Task.sleep(for: .milliseconds(250))) != nil, term.isCertain {
            do throws(MetadataError) {
                try await revokeLease(lease)
                return
            } catch {
                guard error.code == .timeout || error.isOutcomeUnknown else { return }
            }
        }
    }

    /// Returns when the lease is lost, or when cancelled.
    private func renew(_ lease: LeaseID, _ term: LeaseTerm, from start: ContinuousClock.Instant) async {
        var next = start + term.timeToLive / 3
        while (try? await Task.sleep(until: next)) != nil, term.isCertain {
            let sent = ContinuousClock.now
            do throws(MetadataError) {
                try await keepAlive(lease)
                term.extend(from: sent)
                next = sent + term.timeToLive / 3
            } catch {
                if error.code == .noSuchLease { return term.lose() }
                next = .now + .milliseconds(100)
            }
        }
    }
}

/// The time during which a lease certainly has not expired. Once over, it stays over.
private final class LeaseTerm: Sendable {
    static let lost = MetadataError(.leaseLost, "the lease has ended, or could not be renewed in time")

    let timeToLive: Duration
    /// The last tenth of the time to live is left for the work to stop, and for clocks that run at different rates.
    private let length: Duration
    private let deadline: Mutex<ContinuousClock.Instant>

    init(_ timeToLive: Duration, from start: ContinuousClock.Instant) {
        self.timeToLive = timeToLive
        length = timeToLive * 9 / 10
        deadline = Mutex(start + length)
    }

    var end: ContinuousClock.Instant { deadline.withLock { $0 } }
    var isCertain: Bool { deadline.withLock { .now < $0 } }

    func extend(from sent: ContinuousClock.Instant) { deadline.withLock { if .now < $0 { $0 = sent + length } } }
    func lose() { deadline.withLock { $0 = .now } }
}
