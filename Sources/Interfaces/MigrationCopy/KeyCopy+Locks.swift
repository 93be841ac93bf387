import MetadataState
import Migration
import S3Requests

/// Brings the locks of existing copies up to date.
extension KeyCopy {
    func hasSameBytes(_ theirs: SourceVersion, _ ours: SourceVersion) async throws -> Bool {
        if theirs.isDeleteMarker { return false }
        if theirs.etag == ours.etag { return true }
        let original = try await original(theirs)
        let copy = try await SourceObject(destination.client, bucket: destination.bucket, listed: ours)
        if [original, copy].allSatisfy({ $0.head.digest == .certain && $0.etag.partCount == 0 }) { return false }
        return try await original.md5() == copy.md5()
    }

    /// - Parameter isComplete: all versions are here. Otherwise no hold is lifted.
    func updateLocks(of match: Match, isComplete: Bool = true) async throws {
        let versions = history.filter { !$0.isDeleteMarker }
        let byTime = Dictionary(grouping: versions, by: \.modifiedMilliseconds)
        var holds: [SourceVersion: Bool] = [:]
        var relisted: [SourceVersion]?
        let known = Set(history.map(\.id))
        /// Fails if the first listing lacked a version that `ours` may be the copy of.
        func confirm(_ theirs: SourceVersion, _ ours: SourceVersion) async throws {
            if relisted == nil { relisted = try await run.source.history(of: key, in: destination.bucket) }
            for other in relisted ?? [] where other.size == ours.size && !known.contains(other.id) {
                if other.modifiedMilliseconds != ours.modifiedMilliseconds,
                    theirs.modifiedMilliseconds == ours.modifiedMilliseconds
                {
                    continue
                }
                if try await hasSameBytes(other, ours) {
                    throw MigrationError("two listings of its versions differ; run the command again")
                }
            }
        }
        func hasHeldTwin(of theirs: SourceVersion, _ ours: SourceVersion) async throws -> Bool {
            guard isComplete else { return true }
            let hasKeptTime = theirs.modifiedMilliseconds == ours.modifiedMilliseconds
            // Of a key that listings hide, we know only the newest version.
            if !hasKeptTime, relisted?.contains(where: { $0.id == theirs.id }) != true { return true }
            for other in hasKeptTime ? byTime[ours.modifiedMilliseconds] ?? [] : versions
            where other != theirs && other.size == ours.size {
                if holds[other] == nil { holds[other] = try await original(other).head.lock.legalHold == .on }
                if holds[other] == true, try await hasSameBytes(other, ours) { return true }
            }
            return false
        }
        let paired = Dictionary(match.pairs.map { ($0.ours, $0.theirs) }) { $1 }
        func origin(of ours: SourceVersion) async throws -> SourceVersion? {
            if let theirs = paired[ours] { return theirs }
            // A version that is copied again also has its first copy.
            var candidates = byTime[ours.modifiedMilliseconds] ?? []
            if candidates.isEmpty, ours == present.last, let newest = history.last {
                if isComplete, try await isRenewed(newest, since: ours) { return nil }
                candidates = [newest]
            }
            var same: [SourceVersion] = []
            for theirs in candidates where try await isSame(theirs, ours) { same.append(theirs) }
            return same.count == 1 || ours == present.last ? same.last : nil
        }
        // One version that cannot be read must not leave the others unprotected.
        var failure: MigrationError?
        for ours in present.reversed() where !ours.isDeleteMarker {
            do {
                guard let theirs = try await origin(of: ours) else { continue }
                try await updateLock(
                    of: ours, from: theirs, confirmPair: { try await confirm(theirs, ours) },
                    hasHeldTwin: { try await hasHeldTwin(of: theirs, ours) })
            } catch let error as MigrationError where !error.isTransient { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    /// A retention is never weakened, and a legal hold is lifted only when overwriting.
    /// - Parameter hasHeldTwin: whether `ours` may be the copy of another version, which is on hold.
    private func updateLock(
        of ours: SourceVersion, from theirs: SourceVersion, confirmPair: () async throws -> Void,
        hasHeldTwin: () async throws -> Bool
    ) async throws {
        let original = try await original(theirs)
        let copy = try await SourceObject(destination.client, bucket: destination.bucket, listed: ours)
        var retention = original.activeRetention ?? copy.activeRetention
        if let kept = copy.activeRetention, let wanted = retention {
            let isStricter =
                wanted.untilMilliseconds >= kept.untilMilliseconds && (wanted.mode == kept.mode || wanted.mode == .compliance)
            if !isStricter { retention = kept }
        }
        if retention != copy.activeRetention {
            try await confirmPair()
            if run.options.isDryRun {
                run.log.plan(name, "extend a retention")
            } else {
                try await destination.setRetention(retention, of: key, version: ours.id)
            }
        }
        if retention != original.activeRetention {
            run.log.remark(name, "a version's retention differs from the one here, which is kept")
        }
        let isHeld = original.head.lock.legalHold == .on
        if isHeld == (copy.head.lock.legalHold == .on) { return }
        guard isHeld || run.options.overwrites else {
            return run.log.remark(name, "a version has a legal hold only here, which is kept (see --overwrite)")
        }
        try await confirmPair()
        if !isHeld, try await hasHeldTwin() {
            return run.log.remark(name, "a legal hold is kept, because the source may hold a version with the same content")
        }
        if run.options.isDryRun { return run.log.plan(name, isHeld ? "set a legal hold" : "lift a legal hold") }
        try await destination.setLegalHold(isOn: isHeld, of: key, version: ours.id)
    }
}
