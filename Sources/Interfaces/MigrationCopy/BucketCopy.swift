import MetadataState
import Migration
import NIOHTTP1
package import S3Requests
import Synchronization

/// Copies buckets from one S3 endpoint to ours. What is missing follows from the listings of the two.
package final class BucketCopy: Sendable {
    package struct Options: Sendable {
        package var parallelCount = 8
        package var copiesObjects = true
        /// Keys that are copied by name, because the source may leave them out of its listings. Nil: nobody has looked for such keys.
        package var unlisted: UnlistedKeys?
        /// Where a key is another one here, the source's versions are put over it.
        package var overwrites = false
        /// What the source lacks is neither removed nor a failure.
        package var keepsExtra = false
        /// What is here already is compared by its bytes, not by its ETag.
        package var comparesBytes = false
        /// Nil: the source's answers tell.
        package var policyDialect: PolicyDialect?
        /// Tells this source's copies from those of another one.
        package var sourceName = ""

        package init() {}
    }

    /// When so many keys in a row have failed for a transient reason, a server is gone.
    private static let outageCountMax = 16
    /// Beside the transfer of a larger object, a listing costs little, and a refused upload much.
    private static let smallByteCountMax: UInt64 = 1 << 20

    let source: S3Client
    let target: S3Client
    let log: MigrationLog
    let options: Options
    /// How many keys each bucket has by the source's own statistics, as far as it tells.
    let keyCounts = Mutex<[String: Int]>([:])
    private let outageCount = Atomic(0)

    package init(from source: S3Client, to target: S3Client, options: Options, log: MigrationLog) {
        var target = target
        target.listsInOrder = true
        (self.source, self.target, self.options, self.log) = (source, target, options, log)
    }

    /// - Parameter names: empty: all.
    /// - Throws: `MigrationError` if a server is gone or does not list buckets. All else is in the report.
    package func run(buckets names: [String]) async throws {
        let existing = try await target.buckets().keys.sorted()
        let dates: [String: String]
        if names.isEmpty {
            // Twice, so that one short answer leaves no bucket behind.
            dates = try await source.buckets().merging(source.buckets()) { $1 }
        } else {
            // The key need not be allowed to list buckets.
            dates = (try? await source.buckets()) ?? [:]
        }
        let buckets = names.isEmpty ? dates.keys.filter { !JournalBuckets.isOne($0) }.sorted() : names
        let journals = JournalBuckets(among: existing, at: target, source: options.sourceName)
        if options.copiesObjects { await lookForUnlistedKeys(in: buckets) }
        for bucket in buckets {
            let journal = CopyJournal(in: journals, bucket: bucket, created: dates[bucket] ?? "", log: log)
            do {
                try await copy(bucket, existing: existing, journal)
                await journal.flush()
                log.count { $0.buckets += 1 }
            } catch {
                await journal.flush()
                guard (error as? MigrationError)?.isTransient != true else { throw error }
                log.fail(bucket, "\(error)")
            }
        }
        if names.isEmpty { await reportExtraBuckets(existing.filter { dates[$0] == nil }, journals) }
    }

    /// Declares that a bucket needs its read-through source no more, so that nodes without that source serve it.
    package static func endReadThrough(of bucket: String, at target: S3Client) async throws {
        do {
            try await target.send(.init(method: .PUT, bucket: bucket, query: ["endReadThrough": ""]))
        } catch let error as MigrationError where error.status == 501 {
            // A node of release 1.0.0, whose cluster marks no bucket.
        }
    }

    private func copy(_ bucket: String, existing: [String], _ journal: CopyJournal) async throws {
        let notes = KeyNote.bucketPrefix(for: bucket)
        guard !existing.contains(where: { $0.hasPrefix(notes) }) else {
            throw MigrationError(
                "it was a read-through bucket, but is not one on this node: a copy would bring back objects that clients deleted"
                    + " (if it is unfinished, restore the node's read_through section or see --end-read-through)"
            )
        }
        let isNew = !existing.contains(bucket)
        let isVersioned = try await retrying { try await prepare(bucket, isNew: isNew) }
        let isReadThrough = try await retrying { try await self.isReadThrough(bucket) }
        await copySettings(of: bucket, isInUse: isReadThrough && !isNew)
        let controls = try await prepareControls(of: bucket, isInUse: isReadThrough && !isNew)
        let policy = try await preparePolicy(
            of: bucket, dialect: options.policyDialect, isInUse: isReadThrough && !isNew, journal)
        let failedCount = log.report.failed
        if options.copiesObjects {
            try await copyObjects(of: bucket, controls.current, journal, isVersioned: isVersioned, isReadThrough: isReadThrough)
            if isReadThrough, log.report.failed == failedCount {
                await log.attempt(bucket) { try await Self.endReadThrough(of: bucket, at: target) }
            }
        }
        await install(controls, in: bucket, isComplete: log.report.failed == failedCount)
        if let policy { await install(policy, in: bucket, journal) }
    }

    private func copyObjects(
        of bucket: String, _ controls: Destination.Controls, _ journal: CopyJournal, isVersioned: Bool, isReadThrough: Bool
    )
        async throws
    {
        var theirs = SourceListing(source, bucket: bucket, withVersions: isVersioned)
        theirs.awaited = options.unlisted?[bucket] ?? []
        theirs.cutoffMilliseconds = try await cutoffMilliseconds(for: theirs, of: bucket)
        if isReadThrough {
            if options.overwrites || options.comparesBytes {
                throw MigrationError(
                    "it is a read-through bucket that clients can modify: nothing can be compared or overwritten")
            }
            try await inParallel(options.parallelCount) {
                try await theirs.nextHistory()?.first?.key
            } work: { [self] key in
                try await attempt(key, in: bucket) { try await settle(key, in: bucket) }
            }
            try await takeUnlisted(after: theirs, in: bucket) { [self] in try await settle($0, in: bucket) }
            return try await confirm(theirs, of: bucket, isReadThrough: true)
        }
        let destination = await destination(bucket, controls, journal)
        let clock = options.overwrites ? await SourceClock.measure(source, against: target, bucket: bucket) : SourceClock()
        var ours = SourceListing(target, bucket: bucket, withVersions: true)
        var surplus = Set<ObjectKey>()
        // An overloaded MinIO lists nothing, and `confirm` then fails the run.
        let isStarved = try await theirs.nextKey() == nil && keyCounts.withLock { $0[bucket] ?? 0 } > 0
        let leftovers = Leftovers(run: self, destination: destination, isVersioned: isVersioned, trustsSource: !isStarved)
        // Without versions, `If-None-Match` notices whatever a listing of the key would show.
        let hasNoVersions = isVersioned ? false : (try? await target.versioning(of: bucket)) == ""
        var highest: ObjectKey?
        // Their versions of a key, and ours if we know them.
        try await inParallel(options.parallelCount) { () -> ([SourceVersion], [SourceVersion]?)? in
            let next = try await theirs.nextKey()
            while let key = try await ours.nextKey(), next.map({ key < $0 }) ?? true {
                let listed = try await ours.nextHistory() ?? []
                if options.unlisted?[bucket].contains(key) == true { continue }
                if surplus.count < Self.sampleCount { surplus.insert(key) }
                return ([], listed)
            }
            guard let history = try await theirs.nextHistory() else { return nil }
            // A source may list its keys in another order than we do. Then our listing may have passed the key.
            let isInOrder = highest.map { $0 < history[0].key } ?? true
            if isInOrder { highest = history[0].key }
            if try await ours.nextKey() == history[0].key { return (history, try await ours.nextHistory()) }
            return (history, isInOrder && hasNoVersions && history[0].size <= Self.smallByteCountMax ? [] : nil)
        } work: { [self] history, listed in
            guard let key = (history.first ?? listed?.first)?.key else { preconditionFailure("one side has listed the key") }
            func update(from known: [SourceVersion]?) async throws {
                var present = if let known { known } else { try await target.history(of: key, in: bucket) }
                let hasRemoved = try await leftovers.sweep(present, against: history)
                if history.isEmpty { return }
                if hasRemoved { present = try await target.history(of: key, in: bucket) }
                try await KeyCopy(
                    run: self, destination: destination, clock: clock, history: history,
                    present: isVersioned ? present : present.suffix(1),
                    isVersioned: isVersioned
                ).perform()
            }
            // An attempt that has failed may have had an effect.
            var unused = listed
            try await attempt(key, in: bucket) {
                let known = unused.take()
                do { try await update(from: known) } catch let error as MigrationError
                    where error.status == 412 && known?.isEmpty == true
                {
                    // Somebody has written the key since our listing.
                    try await update(from: nil)
                }
            }
        }
        try await takeUnlisted(after: theirs, in: bucket) { [self] key in
            let history = try await self.history(ofUnlisted: key, in: bucket, isVersioned: isVersioned)
            let present = try await target.history(of: key, in: bucket)
            try await KeyCopy(
                run: self, destination: destination, clock: clock, history: history,
                present: history[0].id == nil ? present.suffix(1) : present, isVersioned: isVersioned
            ).perform()
        }
        try await confirm(theirs, of: bucket, surplus: surplus)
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

    /// Such a bucket does not list its versions, which a copy from outside needs: none is made by mistake.
    private func isReadThrough(_ bucket: String) async throws -> Bool {
        do { try await target.send(.init(bucket: bucket, query: ["versions": "", "max-keys": "1"])) } catch let error
            as MigrationError
            where error.status == 501
        {
            return true
        }
        return false
    }

    /// The server copies a key before it answers a request that names a version of it, whether there is such a version or not.
    private func settle(_ key: ObjectKey, in bucket: String) async throws {
        do {
            try await target.send(
                .init(bucket: bucket, key: key, query: ["tagging": "", "versionId": "null"], seconds: 6 * 3600))
        } catch let error as MigrationError where error.code == "NoSuchKey" {
            throw MigrationError("the node cannot find it at its read-through source")
        } catch let error as MigrationError where ["NoSuchVersion", "MethodNotAllowed"].contains(error.code) {}
        log.count { $0.settled += 1 }
    }
}
