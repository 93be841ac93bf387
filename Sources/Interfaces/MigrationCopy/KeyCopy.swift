import MetadataState
import Migration
import S3Requests

/// Brings one key up to date: adds the versions that are missing here, and the locks that have changed at the source.
struct KeyCopy {
    /// How the two histories go together.
    struct Match {
        /// Versions with their copies.
        var pairs: [(theirs: SourceVersion, ours: SourceVersion)] = []
        var missing: ArraySlice<SourceVersion> = []
        /// Not copied, because lifecycle rules have removed them here or would do so at once.
        var expired: [SourceVersion] = []
        var keepsTimes = true
        /// The missing versions go on top of a history that differs.
        var overwrites = false
    }

    let run: BucketCopy
    let destination: Destination
    let clock: SourceClock
    /// At the source: oldest first, and not empty.
    let history: [SourceVersion]
    /// Here: oldest first.
    let present: [SourceVersion]
    let isVersioned: Bool
    private let progress: KeyProgress?
    /// The ETags that several versions have on one side, each with the times that several of those have.
    private(set) var twins: [EntityTag: Set<UInt64>] = [:]

    init(
        run: BucketCopy, destination: Destination, clock: SourceClock, history: [SourceVersion], present: [SourceVersion],
        isVersioned: Bool, progress: KeyProgress? = nil
    ) {
        self.progress = progress
        (self.run, self.destination, self.isVersioned) = (run, destination, isVersioned)
        (self.clock, self.history, self.present) = (clock, history, present)
        for side in [history, present] {
            for (etag, versions) in Dictionary(grouping: side.filter { !$0.isDeleteMarker }, by: \.etag)
            where versions.count > 1 {
                var seen = Set<UInt64>()
                twins[etag, default: []].formUnion(versions.map(\.modifiedMilliseconds).filter { !seen.insert($0).inserted })
            }
        }
    }

    var key: ObjectKey { history[0].key }
    var name: String { "\(destination.bucket)/\(key)" }
    var controls: Destination.Controls { destination.controls }

    /// - Returns: the versions here that belong to none of the source's.
    @discardableResult
    func perform() async throws -> [SourceVersion] {
        if run.options.fetchesNewer {
            try await fetchIfNewer()
            return []
        }
        let match = if let match = try await matchAfterExpiry() { match } else { try await matchFromStart() }
        do { try await run.options.isDryRun ? plan(match) : addMissing(of: match) } catch {
            // The copies that are here need their locks all the same.
            if controls.copiesLocks { try? await updateLocks(of: match, isComplete: false) }
            throw error
        }
        if controls.copiesLocks {
            try await updateLocks(of: match)
            for version in match.expired where !version.isDeleteMarker {
                if try await original(version).isLocked {
                    throw MigrationError(
                        "its version \(version.id ?? "null") is locked at the source, but has already expired here")
                }
            }
        }
        run.log.count {
            $0.present += match.pairs.count
            $0.expired += match.expired.count
        }
        run.log.countInBucket { $0.present += Tally(match.pairs.map(\.theirs)) }
        let paired = Set(match.pairs.map(\.ours))
        return present.filter { !paired.contains($0) }
    }

    func plan(_ match: Match) async throws {
        if match.missing.isEmpty { return }
        try await requireRoom(for: match.missing)
        if match.overwrites { run.log.plan(name, "replace") }
        for version in match.missing { count(version, of: match) }
        run.log.count { $0.bytes += Tally(match.missing).bytes }
    }

    private func count(_ version: SourceVersion, of match: Match) {
        run.log.count { $0.copied += 1 }
        run.log.countInBucket { if match.overwrites { $0.replaced += Tally([version]) } else { $0.added += Tally([version]) } }
    }

    /// Before the first version is copied, so that a refusal does not leave an older one current.
    private func requireRoom(for versions: ArraySlice<SourceVersion>) async throws {
        for version in versions where destination.mayRefuse && !version.isDeleteMarker {
            try destination.requireRoom(for: try await SourceObject(run.source, bucket: destination.bucket, listed: version))
        }
    }

    func addMissing(of match: Match) async throws {
        if match.missing.count > 1 { try await requireRoom(for: match.missing) }
        // Older versions may cover the current one only if the newest can follow them.
        if match.overwrites, match.missing.count > 1, let newest = history.last, !newest.isDeleteMarker {
            let object = try await original(newest)
            _ = try await (object.attributes(), object.md5())
        }
        let (log, target) = (run.log, EndpointTarget(destination, key: key, newest: present.last?.liveETag))
        func add(_ version: SourceVersion) async throws {
            if version.isDeleteMarker {
                try await target.putDeleteMarker()
            } else {
                // Copying confirms it.
                var object = try await SourceObject(run.source, bucket: destination.bucket, listed: version)
                if controls.copiesLocks { try await object.requireVisibleLock() }
                if !match.keepsTimes { object.keptMilliseconds = nil }
                try destination.requireRoom(for: object)
                let isChecked = try await copy(object, to: target)
                try await destination.completeLock(of: object, key: key, answer: await target.lastAnswer)
                if !isChecked { log.count { $0.unchecked += 1 } }
            }
            if destination.isOurs, !run.options.fetchesNewer {
                await destination.journal.note(copyOf: version, answer: await target.lastAnswer)
            }
            count(version, of: match)
        }
        for version in match.missing {
            do { try await add(version) } catch {
                // A version that cannot be copied must not leave an older one current.
                guard match.overwrites, let theirs = history.last, let ours = present.last else { throw error }
                // The key is then listed and tried again.
                if version == theirs, (error as? MigrationError)?.isTransient == true { throw error }
                if version == match.missing.first {
                    if version == theirs { throw error }
                    if try await !isRenewed(theirs, since: ours), try await isSame(theirs, ours) { throw error }
                }
                do { try await add(theirs) } catch {
                    log.remark(name, "an older version is current here until a run succeeds")
                    throw error
                }
                if version != theirs { throw error }
            }
        }
        if history.count > 1, let newest = match.missing.last {
            try await destination.requireCurrent(newest, answer: await target.lastAnswer)
        }
    }

    private func copy(_ object: SourceObject, to target: EndpointTarget) async throws -> Bool {
        let progress: @Sendable (Int) -> Void = { [log = run.log, key = self.progress] count in
            log.count { $0.bytes += UInt64(count) }
            key?.add(byteCount: count)
        }
        let sentMD5 = destination.needsMD5(object)
        // Permissions may differ from key to key.
        do { return try await object.copy(to: target, progress: progress) } catch let error as MigrationError {
            if !destination.isOurs, ["kms:KeyNotFound", "KMS.NotFoundException"].contains(error.code),
                let keyID = destination.encryption(for: object)?.keyID, !keyID.isEmpty
            {
                throw MigrationError(
                    "the destination has no encryption key '\(keyID)' (\(error.code)): create it there, or see --without encryption"
                )
            }
            if !destination.isOurs, destination.encryption(for: object) != nil, [400, 501].contains(error.status),
                !error.isTransient
            {
                throw MigrationError(
                    "\(error) (if the destination cannot encrypt it like the source, see --without encryption)")
            }
            guard destination.stopKeepingTimes(after: error) || !sentMD5 && destination.startSendingMD5(after: error) else {
                throw error
            }
            return try await object.copy(to: target, progress: progress)
        }
    }

    func original(_ version: SourceVersion) async throws -> SourceObject {
        let object = try await SourceObject(run.source, bucket: destination.bucket, listed: version)
        try await object.confirm()
        if controls.copiesLocks { try await object.requireVisibleLock() }
        return object
    }
}
