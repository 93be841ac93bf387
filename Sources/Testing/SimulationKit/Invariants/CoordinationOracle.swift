import KeyValueStore
import MetadataState
import Raft

/// Judges leases, revisions, locks, released bodies and request ids. It compares the reference state before and after each committed
/// entry with what clients were told. All times are virtual. A restore cancels the promises that were made before it.
final class CoordinationOracle {
    var now: UInt64 = 0
    private(set) var state = CoordinatedState()
    private(set) var events: [CoordinationEvent: Int] = [:]
    /// Bodies that have lost their last reference, each with the last revision before that.
    private(set) var undelivered: [UInt64: UInt64] = [:]
    private let tally: InvariantTally
    private var restore: (time: UInt64, revision: UInt64) = (0, 0)
    private var tenants = TenantsOracle()
    private var highestRevision: UInt64 = 0
    /// By lease.
    private var promisedUntil: [UInt64: UInt64] = [:]
    private var expiredAt: [UInt64: UInt64] = [:]
    /// The leases of the lock's holders, by token.
    private var holders: [UInt64: UInt64] = [:]
    /// Requests that have taken effect, or whose clients were told that they have not.
    private var settled: [IdempotencyToken: String] = [:]
    private var sentAt: [IdempotencyToken: UInt64] = [:]
    /// The first reply to each request that has taken effect.
    private var replies: [IdempotencyToken: MetadataReply] = [:]

    init(tally: InvariantTally) { self.tally = tally }

    func count(_ event: CoordinationEvent) { events[event, default: 0] += 1 }

    // MARK: What clients are told

    func promised(_ lease: UInt64, milliseconds: UInt64, sent: UInt64) throws(InvariantViolation) {
        guard sent > restore.time else { return }
        promisedUntil[lease] = max(promisedUntil[lease] ?? 0, sent + milliseconds * 1000)
        try checkPromise(lease)
    }

    func calledGone(_ lease: UInt64, sent: UInt64) throws(InvariantViolation) {
        guard sent > restore.time else { return }
        count(.lateKeepAlive)
        try tally.ensure(.deadLeasesEnd, !state.leases.contains(lease), "lease \(lease) is said to have ended, and has not")
    }

    func acquired(token: UInt64, lease: UInt64) throws(InvariantViolation) {
        let other = holders.updateValue(lease, forKey: token)
        if other == nil { count(.acquired) }
        try tally.ensure(.tokensFence, other ?? lease == lease, "two holders of the lock have the token \(token)")
    }

    func delivered(_ body: ReleasedBody) {
        count(.delivered)
        if body.id > undelivered[body.size] ?? .max { undelivered[body.size] = nil }
    }

    func sent(_ request: IdempotencyToken) { sentAt[request] = now }

    func replayed(_ reply: MetadataReply, to request: IdempotencyToken) throws(InvariantViolation) {
        guard sentAt[request] ?? 0 > restore.time else { return }
        try tally.ensure(
            .requestsApplyOnce, replies[request] == reply, "the retry of request \(request.parameters) gets another reply")
    }

    func settle(_ request: IdempotencyToken, _ fate: String) throws(InvariantViolation) {
        guard sentAt[request] ?? 0 > restore.time else { return }
        let earlier = settled.updateValue(fate, forKey: request)
        try tally.ensure(.requestsApplyOnce, earlier == nil, "request \(request.parameters) \(earlier ?? ""), and then \(fate)")
    }

    // MARK: What the log does

    func restored(_ reference: ReferenceReplica) throws(InvariantViolation) {
        _ = try advance(to: reference)
        restore = (now, highestRevision)
        tenants.hasRestored = true
        (promisedUntil, expiredAt, undelivered) = ([:], [:], [:])
    }

    func applied(_ entry: Entry, _ reference: ReferenceReplica) throws(InvariantViolation) {
        guard let results = reference.effect(at: entry.index)?.outcome.results, let operation = entry.operation,
            let change = operation.payload.changes.first, !Workload.buckets.contains(change.bucket?.name ?? "")
        else { return }
        if case .failure(let error) = results[0] {
            if error.code == .repeatedRequest {
                count(operation.cause?.request?.isInSession == true ? .lateInSession : .lateAttempt)
            }
            if error.code == .preconditionFailed, change.opType == .checkObject { count(.fenced) }
            if change.opType == .keepLeases { count(.deposedKeeper) }
        } else if let request = operation.cause?.request {
            try settle(request.token, "takes effect at \(entry.index)")
            replies[request.token] = try? zip(operation.payload.changes, results).first { !$0.0.opType.isCheck }?.1.get()
        }
        if let event = try tenants.applied(change, results[0], at: reference.stateIndex, tally) { count(event) }
        let before = try advance(to: reference)
        guard state.coordination != nil else { return }
        try checkLeases(before, change, at: entry.index)
        try checkRevisions(before, at: entry.index)
        try checkBodies(before, at: entry.index)
        try checkPrefixes(before, operation.payload.changes, results, at: entry.index)
    }

    /// - Returns: the previous state.
    private func advance(to reference: ReferenceReplica) throws(InvariantViolation) -> CoordinatedState {
        do throws(MetadataReadError) {
            return exchange(&state, with: try CoordinatedState(MetadataReader(reference.snapshot, tier: .all)))
        } catch { throw InvariantViolation(.noInternalError, "the reference state cannot be read: \(error)") }
    }

    private func checkPromise(_ lease: UInt64) throws(InvariantViolation) {
        guard let end = expiredAt[lease], let promise = promisedUntil[lease] else { return }
        try tally.ensure(.leasesLast, end >= promise, "lease \(lease) expires \(promise - end) µs early")
    }

    private func checkLeases(_ before: CoordinatedState, _ change: MetadataChange, at index: LogIndex)
        throws(InvariantViolation)
    {
        let ended = before.leases.filter { !state.leases.contains($0) }
        for lease in ended {
            if before.objects.values.count(where: { $0.lease == lease }) > 1 { count(.endedWithObjects) }
            if case .revokeLease(let request) = change, request.lease.id == lease {
                count(.revoked)
            } else if let hasUser = before.hasUser[lease] {
                count(.orphaned)
                try tally.ensure(.leasesLast, !hasUser, "lease \(lease) ends at \(index), although its user exists")
            } else {
                count(.expired)
                expiredAt[lease] = now
                try checkPromise(lease)
            }
        }
        let orphan = state.objects.filter { $0.value.lease != 0 && !state.leases.contains($0.value.lease) }.keys.min()
        try ensure(.leasedObjectsGoTogether, orphan == nil, "\(orphan ?? "") outlives its lease at \(index)")
        if ended.isEmpty { return }
        try tally.ensure(
            .leasedObjectsGoTogether, state.objects == before.objects.filter { !ended.contains($0.value.lease) },
            "entry \(index) ends the leases \(ended), and changes objects that are not theirs")
    }

    private func checkRevisions(_ before: CoordinatedState, at index: LogIndex) throws(InvariantViolation) {
        let changed = state.objects.filter { before.objects[$0.key] != $0.value }.map { ($0.value.revision, $0.key) }
        for (revision, path) in changed.sorted(by: <) {
            try tally.ensure(
                .revisionsGrow, revision > highestRevision,
                "entry \(index) gives \(path) the revision \(revision), after \(highestRevision)")
            highestRevision = revision
        }
        let (old, new) = (before.guardedToken, state.guardedToken)
        guard old != new, old > restore.revision else { return }
        try tally.ensure(.tokensFence, new > old, "entry \(index) is guarded by the token \(new), after \(old)")
    }

    /// The workload puts only plain deletions before such a check.
    private func checkPrefixes(
        _ before: CoordinatedState, _ changes: [MetadataChange], _ results: [Result<MetadataReply, EngineError>],
        at index: LogIndex
    ) throws(InvariantViolation) {
        var objects = before.objects
        for (change, result) in zip(changes, results) {
            if case .deleteObject(let request) = change { objects["\(request.bucket.name)/\(request.key)"] = nil }
            guard case .checkEmpty(let check) = change else { continue }
            var hasPassed = true
            if case .failure(let error) = result {
                guard error.code == .preconditionFailed else { continue }
                hasPassed = false
            }
            let prefix = "\(check.bucket.name)/\(String(decoding: check.prefix, as: UTF8.self))"
            let isEmpty = !objects.keys.contains { $0.hasPrefix(prefix) }
            try tally.ensure(.transactionsAreWhole, hasPassed == isEmpty, "entry \(index) misjudges whether \(prefix) is empty")
        }
    }

    private func checkBodies(_ before: CoordinatedState, at index: LogIndex) throws(InvariantViolation) {
        // During the census a body can enter its queue, unseen, before it loses its last reference.
        let lastID = before.coordination.map { $0.censusKey.isEmpty ? $0.lastRevision : 0 } ?? 0
        for size in before.referenced.subtracting(state.referenced) { undelivered[size] = lastID }
        for size in state.referenced { undelivered[size] = nil }
        for body in before.released where state.referenced.contains(body.size) { count(.withdrawn) }
        for body in state.released {
            try tally.ensure(
                .releasedBodiesArrive, !state.referenced.contains(body.size),
                "body \(body.size) is listed as released at \(index), and is referenced")
        }
    }
}
