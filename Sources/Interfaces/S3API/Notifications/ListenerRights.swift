import AccessPolicy
import Authorization
import Engines
import MetadataState
import TextFormats

/// Which buckets a listener may hear of. A listener stays for days, so this is decided again and again.
struct ListenerRights<Engine: ObjectEngine>: Sendable {
    /// Rights that end by the clock, as those of a session, are noticed within this time. So is the loss of the quorum.
    private static var decisionPause: Duration { .seconds(3) }
    /// Each listener has its own table. Buckets beyond this number are looked up when they change, if they still exist.
    private static var bucketCountMax: Int { 1000 }

    private let access: AccessDecider<Engine>
    private let clock: @Sendable () -> UInt64
    private var request: ClientRequest
    /// When its presigned URL expires, in seconds since 1970.
    private let endSeconds: Int64?
    /// As each bucket was last seen. One that has been deleted stays until the feed says so: its last changes are still told.
    private var buckets: [BucketID: (info: BucketInfo, rules: BucketRules)] = [:]
    // What the last decision rests on.
    private var accessVersions: AccessVersions?
    private var bucket: BucketInfo?
    private var decided: ContinuousClock.Instant?

    private var engine: Engine { access.engine }

    /// - Parameter request: for one bucket, or without one for all buckets of the caller's account.
    init(
        _ request: S3Request, access: AccessDecider<Engine>, clock: @escaping @Sendable () -> UInt64
    ) async throws(S3Error) {
        (self.request, self.access, self.clock) = (request.facts, access, clock)
        endSeconds = request.query.presignedEndSeconds
        try await decide()
        guard request.bucket.isEmpty else {
            try await lookUp(request.bucket)
            return
        }
        let listing = ListBuckets(owner: request.identity.owner.canonicalID, startAfter: "", maxBuckets: Self.bucketCountMax)
        let page = try await request.answering { () async throws(EngineError) in
            try await access.engine.listBuckets(listing, read: .eventual)
        }
        for info in page.buckets { try await lookUp(info.name) }
    }

    /// The one bucket that it listened to is gone, and that has been told.
    var isOver: Bool { !request.bucket.isEmpty && buckets.isEmpty }

    /// To be called after changes were read, so that nobody hears of one that was made after the right to it had gone.
    ///
    /// - Returns: those of the changes that the caller may hear of.
    /// - Throws: when the caller may not listen any more, or that cannot be found out.
    mutating func permitted(_ changes: [ListedChange]) async throws(S3Error) -> [(change: ListedChange, bucket: BucketInfo)] {
        try await access.credentials.requireValid(request.identity)
        if !isDecisionCurrent {
            do throws(S3Error) { try await decide() } catch {
                guard error.code == "NoSuchBucket" else { throw error }
                request = try await access.renewed(request)
            }
        }
        for name in Set(changes.map(\.record.bucket)) { try await lookUp(name) }
        var verdicts: [BucketID: Bool] = [:]
        var permitted: [(change: ListedChange, bucket: BucketInfo)] = []
        for change in changes {
            let id = change.record.bucketID
            guard let (info, rules) = buckets[id] else { continue }
            let isPermitted =
                verdicts[id] ?? rules.admits(request, .listenBucketNotification, in: info.name, of: info.owner)
            verdicts[id] = isPermitted
            if isPermitted { permitted.append((change, info)) }
            if change.record.kind == .bucketDeleted { buckets[id] = nil }
        }
        let excess = max(0, buckets.count - Self.bucketCountMax)
        for id in Array(buckets.keys.lazy.filter { [verdicts] in verdicts[$0] == nil }.prefix(excess)) { buckets[id] = nil }
        return permitted
    }

    private var isDecisionCurrent: Bool {
        guard let decided, decided.duration(to: .now) < Self.decisionPause else { return false }
        return access.areUnchanged(since: accessVersions, for: [request])
            && (request.bucket.isEmpty || engine.bucketAtHand(request.bucket) == bucket)
    }

    /// By the newest state of the cluster, and by the time of now.
    private mutating func decide() async throws(S3Error) {
        request.nowMilliseconds = clock()
        if let end = endSeconds, end < request.nowMilliseconds / 1000 { throw .accessDenied() }
        accessVersions = engine.accessRecords.versions
        bucket = request.bucket.isEmpty ? nil : engine.bucketAtHand(request.bucket)
        request = try await access.repeating(request) { [access] request async throws(S3Error) in
            try await access.decidedAgain(request)
        }
        decided = .now
    }

    /// Takes note of the bucket as this node has it now, if it is still there.
    private mutating func lookUp(_ name: String) async throws(S3Error) {
        while true {
            do throws(EngineError) {
                let info = try await engine.getBucket(BucketReference(name: name, requiredOwner: nil), read: .eventual)
                guard !request.bucket.isEmpty || info.owner.canonicalID == request.identity.owner.canonicalID else { return }
                let rules = try await access.rules(of: info)
                buckets[info.id] = (info, rules.essentials)
                return
            } catch {
                let failure = S3Error(error, for: request)
                if failure.code == "NoSuchBucket" { return }
                guard failure == .accessChanged else { throw failure }
            }
        }
    }
}

extension S3Query {
    /// When the presigned URL expires, in seconds since 1970; nil: it is none.
    fileprivate var presignedEndSeconds: Int64? {
        guard contains("X-Amz-Signature"), let start = S3Timestamp.seconds(string("X-Amz-Date")),
            let seconds = string("X-Amz-Expires").flatMap({ Int32($0) })
        else { return nil }
        return start + Int64(seconds)
    }
}
