import Engines
import MetadataState

/// Identifies a lease. When a lease ends, the objects attached to it are deleted atomically.
public struct LeaseID: Sendable, Hashable, RawRepresentable {
    /// The id as a number, which is valid on every node, after restarts, and in gRPC calls.
    public let rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    init?(stored: UInt64) {
        if stored == 0 { return nil }
        rawValue = stored
    }
}

/// How long a lease lasts.
public struct LeaseStatus: Sendable, Hashable {
    /// The time to live with which the lease was granted.
    public var granted: Duration
    /// The time until the lease expires, unless it is renewed.
    public var remaining: Duration

    fileprivate init(_ times: [LeaseTime]) throws(EngineError) {
        guard let time = times.first, time.ttlMilliseconds > 0 else { throw EngineError(.noSuchLease) }
        granted = .milliseconds(time.ttlMilliseconds)
        remaining = .milliseconds(time.remainingMilliseconds)
    }
}

extension MetadataEngine {
    /// Creates a lease that you renew yourself. ``withLease(timeToLive:_:)`` creates one that is renewed for you.
    ///
    /// The lease belongs to ``EngineConfiguration/owner``, survives restarts, and can have up to 1,000 objects.
    ///
    /// - Parameter timeToLive: How long the lease lasts without a renewal, from 1 second to 30 days.
    /// - Throws: ``MetadataError/Code/invalidArgument``, or ``MetadataError/Code/quotaExceeded`` at 200,000 leases.
    public func grantLease(timeToLive: Duration) async throws(MetadataError) -> LeaseID {
        let limits = LeaseLimits.ttlMilliseconds
        guard timeToLive >= .milliseconds(limits.lowerBound), timeToLive <= .milliseconds(limits.upperBound) else {
            throw MetadataError(.invalidArgument, "timeToLive must be from 1 second to 30 days")
        }
        let owner = core.owner.canonicalID
        let request = GrantLease(account: owner, holder: owner, ttlMilliseconds: UInt64(timeToLive.milliseconds))
        return try await answering { () async throws(EngineError) in
            LeaseID(rawValue: try await engine.write(request))
        }
    }

    /// Renews a lease.
    ///
    /// - Returns: The time to live. The lease lasts at least this long from the start of the call.
    /// - Throws: ``MetadataError/Code/noSuchLease``, or ``MetadataError/Code/timeout`` if no leader responds.
    @discardableResult
    public func keepAlive(_ lease: LeaseID) async throws(MetadataError) -> Duration {
        try await answering { () async throws(EngineError) in
            try LeaseStatus(await core.coordinator.leases.keepAlive([core.reference(to: lease)])).granted
        }
    }

    /// Returns how long a lease lasts, without renewing it.
    ///
    /// - Throws: ``MetadataError/Code/noSuchLease``, or ``MetadataError/Code/timeout`` if no leader responds.
    public func timeToLive(of lease: LeaseID) async throws(MetadataError) -> LeaseStatus {
        try await answering { () async throws(EngineError) in
            try LeaseStatus(await core.coordinator.leases.timeToLive([core.reference(to: lease)]))
        }
    }

    /// Ends a lease now, and deletes its objects. In a versioned bucket, delete markers hide them.
    ///
    /// - Returns: The number of objects deleted.
    /// - Throws: ``MetadataError/Code/noSuchLease``.
    @discardableResult
    public func revokeLease(_ lease: LeaseID) async throws(MetadataError) -> Int {
        try await answering { () async throws(EngineError) in
            var revocation = RevokeLease(lease: core.reference(to: lease))
            revocation.cause = core.cause
            return Int(try await engine.write(revocation))
        }
    }
}

extension EngineCore {
    /// The library acts as the root of the owner's account.
    func reference(to lease: LeaseID) -> LeaseReference {
        LeaseReference(lease.rawValue, account: owner.canonicalID, holder: "")
    }
}
