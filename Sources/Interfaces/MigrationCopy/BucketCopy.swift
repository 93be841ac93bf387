import MetadataState
import Migration
import NIOHTTP1
package import S3Requests
import Synchronization

/// Copies buckets from one S3 endpoint to another. Either may be ours or another maker's.
package final class BucketCopy: Sendable {
    package struct Options: Sendable {
        package var parallelCount = 8
        package var copiesObjects = true
        /// Other keys are neither copied, removed nor reported.
        package var prefix = ""
        /// The run decides and reports as usual, but writes nothing.
        package var isDryRun = false
        /// Keys that are copied by name, because the source may leave them out of its listings. Nil: nobody has looked for such keys.
        package var unlisted: UnlistedKeys?
        /// Where a key is another one here, the source's versions are put over it.
        package var overwrites = false
        /// Only current objects are copied, and only if they are missing or older here. Nothing else changes.
        package var fetchesNewer = false
        /// What the source lacks is neither removed nor a failure.
        package var keepsExtra = false
        /// What is here already is compared by its bytes, not by its ETag.
        package var comparesBytes = false
        /// What the copies in another maker's store do without.
        package var omitted: Set<StoreFeature> = []
        /// Nil: the source's answers tell.
        package var policyDialect: PolicyDialect?
        /// Tells this source's copies from those of another one.
        package var sourceName = ""
        package var endpoints = (source: MigrationEndpoint(from: ""), target: MigrationEndpoint(to: ""))
        /// Of the destination.
        package var region = ""
        /// The total costs a listing of the source, which a run saves if it ends before anybody sees its progress.
        package var countingDelay = Duration.zero

        package init() {}

        func includes(_ key: ObjectKey) -> Bool { key.bytes.starts(with: prefix.utf8) }

        /// For questions that need a key. It is within the prefix, because permissions may end there.
        var probeKey: ObjectKey {
            (try? ObjectKey(Array("\(prefix)rustfs-migrate-probe".utf8))) ?? ObjectKey(validated: Array(prefix.utf8))
        }
    }

    private static let missingBucket = "there is no such bucket here, and --if-newer creates none"

    let source: S3Client
    let target: S3Client
    /// Of the destination.
    let maker: StoreMaker
    let log: MigrationLog
    let options: Options
    /// The destination's buckets before the run.
    let existing: [String]
    /// How many keys each bucket has by the source's own statistics, as far as it tells.
    let keyCounts = Mutex<[String: Int]>([:])
    let outageCount = Atomic(0)
    /// The buckets that a dry run would have created.
    let uncreated = Mutex<Set<String>>([])

    private init(
        source: S3Client, target: S3Client, maker: StoreMaker, existing: [String], options: Options, log: MigrationLog
    ) {
        (self.source, self.target, self.maker) = (source, target, maker)
        (self.existing, self.options, self.log) = (existing, options, log)
    }

    /// - Parameter names: empty: all.
    /// - Throws: `MigrationError` if a server is gone or does not list buckets. All else is in the report.
    package static func run(
        buckets names: [String], from source: S3Client, to target: S3Client, of maker: StoreMaker, options: Options,
        log: MigrationLog
    ) async throws {
        let existing = try await options.endpoints.target.asking { try await target.buckets() }.keys.sorted()
        let dates: [String: String]
        if names.isEmpty {
            // Twice, so that one short answer leaves no bucket behind.
            dates = try await options.endpoints.source.asking { try await source.buckets().merging(source.buckets()) { $1 } }
        } else {
            // The key need not be allowed to list buckets.
            dates = (try? await source.buckets()) ?? [:]
        }
        var buckets = names.isEmpty ? dates.keys.filter { !isInternal($0) }.sorted() : names
        if options.fetchesNewer, names.isEmpty {
            for bucket in buckets where !existing.contains(bucket) { log.remark(bucket, missingBucket) }
            buckets.removeAll { !existing.contains($0) }
        }
        var sourceMaker = StoreMaker.other
        for bucket in options.copiesObjects ? buckets : [] {
            do { sourceMaker = StoreMaker(try await source.send(.init(method: .HEAD, bucket: bucket)).headers) } catch {
                if (error as? MigrationError)?.status == 404 { continue }
                // A key that may list only a prefix is refused.
                sourceMaker = (try? await source.maker()) ?? .other
            }
            break
        }
        var (source, target) = (source, target)
        (source.listsInOrder, target.listsInOrder) = (sourceMaker == .ours, maker == .ours)
        let run = BucketCopy(source: source, target: target, maker: maker, existing: existing, options: options, log: log)
        if options.copiesObjects { await run.lookForUnlistedKeys(in: buckets, sourceMaker: sourceMaker) }
        log.advance { $0.buckets = buckets }
        let counting = Task { [buckets] in try await run.count(buckets) }
        defer { counting.cancel() }
        let journals = JournalBuckets(among: maker == .ours ? existing : [], at: target, source: options.sourceName)
        for bucket in buckets {
            let journal = CopyJournal(in: journals, bucket: bucket, created: dates[bucket] ?? "", log: log)
            try await run.copyOrReport(bucket, journal)
        }
        if names.isEmpty, options.prefix.isEmpty, !options.fetchesNewer {
            await run.reportExtraBuckets(existing.filter { dates[$0] == nil }, journals)
        }
    }

    /// Declares that a bucket needs its read-through source no more, so that nodes without that source serve it.
    package static func endReadThrough(of bucket: String, at target: S3Client) async throws {
        do {
            try await target.send(.init(method: .PUT, bucket: bucket, query: ["endReadThrough": ""]))
        } catch let error as MigrationError where error.status == 501 {
            // A node of release 1.0.0, whose cluster marks no bucket.
        }
    }

    /// Whether it holds the records of a migration into our store, which mean nothing elsewhere.
    static func isInternal(_ bucket: String) -> Bool { JournalBuckets.isOne(bucket) || bucket.hasPrefix(KeyNote.bucketPrefix) }

    /// Sends a request that changes the destination, unless this is a dry run.
    func change(_ request: S3Client.Request) async throws {
        if !options.isDryRun { try await target.send(request) }
    }

    /// Of the keys within the prefix.
    func listing(of bucket: String, at client: S3Client, withVersions: Bool) -> SourceListing {
        SourceListing(
            client, bucket: bucket, withVersions: withVersions, query: options.prefix.isEmpty ? [:] : ["prefix": options.prefix]
        )
    }

    private func copyOrReport(_ bucket: String, _ journal: CopyJournal) async throws {
        log.begin(bucket)
        do {
            try await copy(bucket, journal)
            await journal.flush()
            log.count { $0.buckets += 1 }
        } catch {
            await journal.flush()
            guard (error as? MigrationError)?.isTransient != true else { throw error }
            log.fail(bucket, "\(error)")
        }
    }

    private func copy(_ name: String, _ journal: CopyJournal) async throws {
        let notes = KeyNote.bucketPrefix(for: name)
        guard !existing.contains(where: { $0.hasPrefix(notes) }) else {
            throw MigrationError(
                "it was a read-through bucket, but is not one on this node: a copy would bring back objects that clients deleted"
                    + " (if it is unfinished, restore the node's read_through section or see --end-read-through)"
            )
        }
        if options.fetchesNewer {
            guard existing.contains(name) else { throw MigrationError(Self.missingBucket) }
            if try await isReadThrough(name) { throw MigrationError("it is a read-through bucket: run without --if-newer") }
            return try await copyObjects(of: PreparedBucket(name: name), try await existingControls(of: name), journal)
        }
        let (bucket, controls) = try await prepare(name)
        await copySettings(of: name, isInUse: bucket.isInUse, journal)
        let policy = try await preparePolicy(of: bucket, journal)
        let failedCount = log.report.failed
        if options.copiesObjects {
            try await copyObjects(of: bucket, controls.current, journal)
            if bucket.isReadThrough, log.report.failed == failedCount {
                if !options.prefix.isEmpty {
                    log.remark(name, "it needs its read-through source until a run without --prefix succeeds")
                } else if !options.isDryRun {
                    await log.attempt(name) { try await Self.endReadThrough(of: name, at: target) }
                }
            }
        }
        await install(controls, in: name, isComplete: log.report.failed == failedCount)
        if let policy { await install(policy, in: name, journal) }
    }

    /// Finds the totals for the progress, while the copy goes on.
    private func count(_ buckets: [String]) async throws {
        guard options.copiesObjects else { return }
        try await Task.sleep(for: options.countingDelay)
        var totals: [Tally] = []
        for bucket in buckets {
            var total = Tally()
            do {
                let withVersions =
                    options.fetchesNewer || options.omitted.contains(.versions)
                    ? false : try await source.versioning(of: bucket) != ""
                var listing = self.listing(of: bucket, at: source, withVersions: withVersions)
                while let page = try await listing.nextPage() { total += Tally(page.versions) }
            } catch is MigrationError {
                // The copy of the bucket reports it.
            }
            totals.append(total)
        }
        log.advance { $0.totals = totals }
    }
}
