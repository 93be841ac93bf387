import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization

/// Goes through the keys of a bucket. What is missing follows from the listings of the two servers.
extension BucketCopy {
    /// One key, as the listings have it.
    private struct Step: Sendable {
        let key: ObjectKey
        /// At the source.
        var history: [SourceVersion] = []
        /// At the destination; nil: it has to be looked up.
        var present: [SourceVersion]?
        var objection: String?
    }

    /// When so many keys in a row have failed for a transient reason, a server is gone.
    private static let outageCountMax = 16
    /// Beside the transfer of a larger object, a listing costs little, and a refused upload much.
    private static let smallByteCountMax: UInt64 = 1 << 20

    func copyObjects(of prepared: PreparedBucket, _ controls: Destination.Controls, _ journal: CopyJournal) async throws {
        let (bucket, isVersioned) = (prepared.name, prepared.isVersioned)
        var theirs = listing(of: bucket, at: source, withVersions: isVersioned)
        theirs.awaited = options.unlisted?[bucket].filter(options.includes) ?? []
        theirs.cutoffMilliseconds = try await cutoffMilliseconds(for: theirs, of: bucket)
        if prepared.isReadThrough { return try await settleKeys(of: bucket, listedBy: &theirs) }
        let destination = try await destination(prepared, controls, journal)
        let clock =
            options.overwrites || options.fetchesNewer
            ? await SourceClock.measure(source, against: target, bucket: bucket) : SourceClock()
        var ours = destination.exists ? listing(of: bucket, at: target, withVersions: destination.listsVersions) : nil
        var surplus = Set<ObjectKey>()
        // An overloaded MinIO lists nothing, and `confirm` then fails the run.
        let isStarved = try await theirs.nextKey() == nil && keyCounts.withLock { $0[bucket] ?? 0 } > 0
        let leftovers = Leftovers(run: self, destination: destination, isVersioned: isVersioned, trustsSource: !isStarved)
        // Without versions, `If-None-Match` notices whatever a listing of the key would show.
        let hasNoVersions = isVersioned ? false : (try? await versioningHere(of: bucket)) == ""
        var highest: ObjectKey?
        var minIOKeys = maker == .minIO ? MinIOKeys() : nil
        try await inParallel(options.parallelCount) { () -> Step? in
            let next = try await theirs.nextKey()
            while let key = try await ours?.nextKey(), next.map({ key < $0 }) ?? true {
                let listed = try await ours?.nextHistory() ?? []
                _ = minIOKeys?.objection(to: listed)
                if options.unlisted?[bucket].contains(key) == true || !options.includes(key) { continue }
                if surplus.count < Self.sampleCount { surplus.insert(key) }
                return Step(key: key, present: listed)
            }
            guard let history = try await theirs.nextHistory() else { return nil }
            var step = Step(key: history[0].key, history: history)
            step.objection = minIOKeys?.objection(to: history)
            // A source may list its keys in another order than we do. Then our listing may have passed the key.
            let isInOrder = highest.map { $0 < step.key } ?? true
            if isInOrder { highest = step.key }
            if try await ours?.nextKey() == step.key {
                step.present = try await ours?.nextHistory()
            } else if isInOrder,
                maker != .ours || options.isDryRun || hasNoVersions && history[0].size <= Self.smallByteCountMax
            {
                step.present = []
            }
            return step
        } work: { [self] step in
            // MinIO answers for the prefix `/a` with the keys below `a`.
            guard options.includes(step.key) else { return }
            let progress = KeyProgress(step.history, in: log)
            defer { progress.finish() }
            if let objection = step.objection { return log.fail("\(bucket)/\(step.key)", objection) }
            // An attempt that has failed may have had an effect.
            var unused = step.present
            try await attempt(step.key, in: bucket) {
                if maker == .other, !options.isDryRun, !step.history.isEmpty, step.key.bytes.first == UInt8(ascii: "/"),
                    try await target.dropsLeadingSlash(of: step.key, in: bucket)
                {
                    throw MigrationError("the destination would store it under another key: rename it")
                }
                let known = unused.take()
                do { try await update(step, from: known, leftovers, clock, progress) } catch let error as MigrationError
                    where error.status == 412 && known?.isEmpty == true
                {
                    // Somebody has written the key since our listing.
                    try await update(step, from: nil, leftovers, clock, progress)
                }
            }
        }
        try await takeUnlisted(after: theirs, in: bucket) { [self] key in
            let history = try await self.history(ofUnlisted: key, in: bucket, isVersioned: isVersioned)
            if maker == .minIO { throw MigrationError("the destination is MinIO, which would hide it too: rename it") }
            let present = try await destination.history(of: key)
            try await KeyCopy(
                run: self, destination: destination, clock: clock, history: history,
                present: history[0].id == nil ? present.suffix(1) : present, isVersioned: isVersioned
            ).perform()
        }
        try await confirm(theirs, of: bucket, surplus: surplus)
    }

    private func update(
        _ step: Step, from known: [SourceVersion]?, _ leftovers: Leftovers, _ clock: SourceClock, _ progress: KeyProgress
    ) async throws {
        let (destination, isVersioned) = (leftovers.destination, leftovers.isVersioned)
        var present = try await destination.history(of: step.key, listed: known)
        let history = destination.keepable(step.history)
        if maker != .ours {
            present = destination.keepable(ForeignHistory.arranged(present, like: history))
        }
        if !options.fetchesNewer, maker == .ours || history.isEmpty {
            present = try await leftovers.sweep(present, against: history)
        }
        if history.isEmpty { return }
        let unpaired = try await KeyCopy(
            run: self, destination: destination, clock: clock, history: history,
            present: isVersioned ? present : present.suffix(1), isVersioned: isVersioned, progress: progress
        ).perform()
        // Without times and records, only the matching tells which versions are no copies of the source's.
        if maker != .ours { _ = try await leftovers.sweep(unpaired, against: history) }
    }

    func attempt(_ key: ObjectKey, in bucket: String, _ body: () async throws -> Void) async throws {
        do {
            try await retrying(body)
            outageCount.store(0, ordering: .relaxed)
        } catch let error where !(error is CancellationError) {
            log.fail("\(bucket)/\(key)", "\(error)")
            guard (error as? MigrationError)?.isTransient == true else { return }
            if outageCount.add(1, ordering: .relaxed).newValue >= Self.outageCountMax { throw error }
        }
    }

    // MARK: Read-through buckets

    private func settleKeys(of bucket: String, listedBy theirs: inout SourceListing) async throws {
        if options.overwrites || options.comparesBytes {
            throw MigrationError("it is a read-through bucket that clients can modify: nothing can be compared or overwritten")
        }
        if options.isDryRun { log.remark(bucket, "it is a read-through bucket, so the plan also counts keys that are settled") }
        try await inParallel(options.parallelCount) {
            try await theirs.nextHistory()
        } work: { [self] history in
            guard options.includes(history[0].key) else { return }
            defer { KeyProgress(history, in: log).finish() }
            if options.isDryRun { log.countInBucket { $0.added += Tally(history) } }
            try await attempt(history[0].key, in: bucket) { try await settle(history[0].key, in: bucket) }
        }
        try await takeUnlisted(after: theirs, in: bucket) { [self] in try await settle($0, in: bucket) }
        try await confirm(theirs, of: bucket, isReadThrough: true)
    }

    /// The server copies a key before it answers a request that names a version of it, whether there is such a version or not.
    private func settle(_ key: ObjectKey, in bucket: String) async throws {
        do {
            try await change(.init(bucket: bucket, key: key, query: ["tagging": "", "versionId": "null"], seconds: 6 * 3600))
        } catch let error as MigrationError where error.code == "NoSuchKey" {
            throw MigrationError("the node cannot find it at its read-through source")
        } catch let error as MigrationError where ["NoSuchVersion", "MethodNotAllowed"].contains(error.code) {}
        log.count { $0.settled += 1 }
    }
}
