import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Judges object lock, lifecycle and quotas by comparing the reference state before and after each committed entry. It goes by the true
/// time, and ignores what an entry says has passed.
final class ControlsOracle {
    typealias Bucket = ControlledState.Bucket
    typealias Version = ControlledState.Version

    /// Correct clocks are this close to the true time in these runs, so that a deletion that is one short day early shows.
    static let offsetMillisecondsMax = 10

    let dayMilliseconds: UInt64
    /// Virtual time.
    var now: UInt64 = 0
    private(set) var state = ControlledState()
    private(set) var events: [ControlEvent: Int] = [:]
    /// The timestamps of entries by the state's index. They say when a version was replaced,
    /// whatever the record of its successor claims.
    private(set) var entryTimes: [UInt64: UInt64] = [:]
    private var index = LogIndex.zero
    private var stateIndex: UInt64 = 0
    private let tally: InvariantTally

    init(dayMilliseconds: UInt64, tally: InvariantTally) { (self.dayMilliseconds, self.tally) = (dayMilliseconds, tally) }

    /// No correct clock is beyond it.
    var time: UInt64 {
        UInt64(NodeClock.trueMilliseconds(at: now))
            + UInt64(Self.offsetMillisecondsMax + MajorityTimeCheck.roundingMilliseconds)
    }

    func count(_ event: ControlEvent, _ amount: UInt64 = 1) { events[event, default: 0] += Int(amount) }

    func restored(_ entry: Entry, _ reference: ReferenceReplica) throws(InvariantViolation) {
        index = entry.index
        let before = exchange(&state, with: try ControlledState(reference.snapshot))
        for old in before.buckets { try checkLocks(old, state[old.name], []) }
    }

    func applied(_ entry: Entry, _ reference: ReferenceReplica) throws(InvariantViolation) {
        guard let outcome = reference.effect(at: entry.index)?.outcome else { return }
        let changes = entry.changes
        // If an entry for another bucket changes these, the next comparison shows it.
        guard changes.contains(where: { !Workload.buckets.contains($0.bucket?.name ?? "") }) else { return }
        index = entry.index
        let before = exchange(&state, with: try ControlledState(reference.snapshot))
        stateIndex = reference.stateIndex
        entryTimes[stateIndex] = entry.operation?.timestamp
        count(outcome, of: changes[0])
        var expired = LifecycleTotals()
        for old in before.buckets {
            guard let new = state[old.name] else { throw InvariantViolation(.locksHold, "entry \(index) removes \(old.name)") }
            try checkLocks(old, new, changes)
            try checkNewVersions(old, new, changes, mark: before.mark)
            try checkQuota(new.quota, of: new.name, [old], [new], changes)
            var own = LifecycleTotals()
            if case .expireObjects(let step) = changes[0], step.bucket.name == old.name {
                own = try checkExpiry(old, new, isPaused: before.lifecycle.isPaused)
                let deletionCount = Self.figures(own).dropLast().reduce(0, +)
                if outcome == .change(.success(.done)), deletionCount < step.items.count { count(.staleStep) }
                expired = own
            }
            if let earlier = old.totals, let later = new.totals { try checkTotals(earlier, later, added: own) }
        }
        try checkTotals(before.lifecycle.totals, state.lifecycle.totals, added: expired)
        try checkQuota(state.accountQuota, of: "the account", before.buckets, state.buckets, changes)
    }

    private func count(_ outcome: MetadataOutcome, of change: MetadataChange) {
        switch (change, outcome) {
        case (_, .change(.failure(let error))) where error.code == .objectLocked: count(.refusedByLock)
        case (.putObject, .change(.failure(let error))) where error.code == .quotaExceeded: count(.refusedPut)
        case (.createMultipartUpload, .change(.failure(let error))) where error.code == .quotaExceeded: count(.refusedUpload)
        case (.putPart, .change(.failure(let error))) where error.code == .quotaExceeded: count(.refusedPart)
        case (.expireObjects, .change(.failure(let error))):
            count(error.code == .accessChanged ? .stepOfOldRules : .stepWhilePaused)
        case (.completeMultipartUpload, .change(.success)): count(.completed)
        case (.renameObject, .change(.success)): count(.renamed)
        case (.putObject, .batch(let results)) where results.allSatisfy({ (try? $0.get()) != nil }): count(.transaction)
        default: break
        }
    }

    private func ensure(_ invariant: Invariant, _ holds: Bool, _ deed: @autoclosure () -> String) throws(InvariantViolation) {
        try tally.ensure(invariant, holds, "entry \(index), committed by \(time) ms, \(deed())")
    }

    // MARK: Object lock

    private func checkLocks(_ old: Bucket, _ new: Bucket?, _ changes: [MetadataChange]) throws(InvariantViolation) {
        var (bypassed, lifted): ([ObjectVersionID?], [ObjectVersionID?]) = ([], [])
        for change in changes {
            if case .deleteObject(let request) = change, request.release?.bypassesGovernance == true {
                bypassed.append(request.versionID)
            }
            guard case .setObjectLock(let request) = change else { continue }
            if request.release.bypassesGovernance { bypassed.append(request.versionID) }
            if request.setting == .legalHold(isOn: false) { lifted.append(request.versionID) }
        }
        for key in ControlledState.keys where old[key] != new?[key] {
            for version in old[key] {
                let kept = new?[key].first { $0.position == version.position && $0.record.etag == version.record.etag }
                let deed = "\(kept == nil ? "removes" : "unlocks") version \(version.position.index) of \(key)"
                if version.lock.legalHold == .on, kept == nil || !lifted.contains(version.id) {
                    try ensure(.locksHold, kept?.lock.legalHold == .on, "\(deed), which is under a legal hold")
                }
                guard let retention = version.lock.retention else { continue }
                let later = kept?.lock.retention
                let isIntact =
                    [retention.mode, .compliance].contains(later?.mode)
                    && later?.untilMilliseconds ?? 0 >= retention.untilMilliseconds
                if retention.untilMilliseconds <= time {
                    if kept == nil { count(.outlivedRetention) }
                } else if !isIntact, retention.mode == .governance, bypassed.contains(version.id) {
                    count(.bypassed)
                } else {
                    try ensure(.locksHold, isIntact, "\(deed), which is retained until \(retention.untilMilliseconds)")
                }
            }
        }
    }

    /// The other checks rely on the dates and locks that versions are stored with.
    private func checkNewVersions(
        _ old: Bucket, _ new: Bucket, _ changes: [MetadataChange], mark: UInt64?
    ) throws(InvariantViolation) {
        for key in ControlledState.keys where old.record.controls.hasLock {
            guard let version = new[key].first, version.position.index == stateIndex else { continue }
            let written = version.record.writtenMilliseconds
            try ensure(
                .locksHold, written >= mark ?? 0 || written == ControlsWorkload.suppliedMilliseconds,
                "dates \(key) before the time mark")
            if old.record.controls.defaultRetention != nil, !version.isMarker {
                try ensure(.locksHold, version.lock.retention != nil, "stores \(key) without the default retention")
            }
            guard changes.count == 1, case .putObject(let put) = changes[0], let wanted = put.protection?.lock else { continue }
            let isRetained = wanted.retention == nil || wanted.retention == version.lock.retention
            try ensure(.locksHold, isRetained && wanted.legalHold == version.lock.legalHold, "stores \(key) without its lock")
        }
    }

    // MARK: Lifecycle

    /// - Returns: what the step has deleted.
    private func checkExpiry(_ old: Bucket, _ new: Bucket, isPaused: Bool) throws(InvariantViolation) -> LifecycleTotals {
        let model = ExpiryModel(bucket: old, time: time, dayMilliseconds: dayMilliseconds, entryTimes: entryTimes)
        var totals = LifecycleTotals(byteCount: old.byteCount &- new.byteCount)
        for key in ControlledState.keys where old[key] != new[key] { try checkExpiry(of: key, new[key], model, &totals) }
        for upload in old.uploads where !new.uploads.contains(where: { $0.id == upload.id }) {
            try ensure(.onlyExpiredIsDeleted, model.hasExpired(upload), "aborts an upload to \(old.name)/\(upload.key)")
            totals.uploadCount += 1
        }
        if isPaused { try ensure(.onlyExpiredIsDeleted, totals == LifecycleTotals(), "deletes while lifecycle is paused") }
        let kinds: [ControlEvent] = [.expiredObject, .expiredNoncurrent, .expiredMarker, .expiredUpload]
        for (kind, amount) in zip(kinds, Self.figures(totals)) { count(kind, amount) }
        return totals
    }

    private func checkExpiry(
        of key: String, _ new: [Version], _ model: ExpiryModel, _ totals: inout LifecycleTotals
    ) throws(InvariantViolation) {
        let (old, versioning, name) = (model.bucket[key], model.bucket.record.versioning, "\(model.bucket.name)/\(key)")
        let isHidden = versioning == .unversioned || new.contains { !old.contains($0) }
        if isHidden {
            let isDue = old.first.map { !$0.isMarker && model.hasExpired(current: $0, of: key) } ?? false
            try ensure(.onlyExpiredIsDeleted, isDue, "expires \(name)")
            totals.objectCount += 1
        }
        for (place, version) in old.enumerated() where !new.contains(version) {
            // Unless versioning is enabled, deleting an object removes its null version.
            if isHidden, versioning != .enabled, version.id == .null { continue }
            let isDue: Bool
            if place == 0 {
                isDue = version.isMarker && new.isEmpty && model.hasExpired(current: version, of: key)
                totals.markerCount += 1
            } else {
                let newerCount = new.dropFirst().count { $0.position > version.position }
                isDue = old[..<place].contains {
                    model.hasExpired(noncurrent: version, of: key, replacedBy: $0, newerCount: newerCount)
                }
                totals.noncurrentCount += 1
            }
            try ensure(.onlyExpiredIsDeleted, isDue, "deletes version \(version.position.index) of \(name), at depth \(place)")
        }
    }

    private func checkTotals(_ old: LifecycleTotals, _ new: LifecycleTotals, added: LifecycleTotals) throws(InvariantViolation)
    {
        guard old != new || added != LifecycleTotals() else { return }
        let counted = zip(Self.figures(new), Self.figures(old)).map { $0 &- $1 }
        try ensure(.expiriesCountOnce, counted == Self.figures(added), "deletes \(added), but counts \(counted)")
    }

    private static func figures(_ totals: LifecycleTotals) -> [UInt64] {
        [totals.objectCount, totals.noncurrentCount, totals.markerCount, totals.uploadCount, totals.byteCount]
    }

    // MARK: Quotas

    private func checkQuota(
        _ record: QuotaRecord?, of name: String, _ old: [Bucket], _ new: [Bucket], _ changes: [MetadataChange]
    ) throws(InvariantViolation) {
        guard let record else { return }
        let (bytes, objects) = (new.map(\.byteCount).reduce(0, +), new.map(\.objectCount).reduce(0, +))
        let deed = "leaves \(name) with \(bytes) bytes in \(objects) objects"
        try ensure(.quotasHold, record.byteCount == bytes && record.objectCount == objects, "\(deed), but records \(record)")
        if let limit = record.quota.byteCountMax, bytes > old.map(\.byteCount).reduce(0, +) {
            try ensure(.quotasHold, bytes <= limit, "\(deed), above its quota of \(limit) bytes")
        }
        // Removing a delete marker is never refused, and may bring an object back.
        let markerCount = changes.count { change in
            guard case .deleteObject(let request) = change else { return false }
            return old.contains { $0["\(request.key)"].contains { $0.isMarker && $0.id == request.versionID } }
        }
        if let limit = record.quota.objectCountMax {
            let allowed = max(limit, old.map(\.objectCount).reduce(0, +)) + UInt64(markerCount)
            try ensure(.quotasHold, objects <= allowed, "\(deed), above its quota of \(limit) objects")
        }
    }
}
