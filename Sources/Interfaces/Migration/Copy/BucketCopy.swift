import MetadataState
package import S3Requests
import Synchronization

/// Copies buckets from one S3 endpoint to ours. It keeps no state: what is missing follows from the listings of the two.
package final class BucketCopy: Sendable {
    package struct Options: Sendable {
        package var parallelCount = 8
        package var copiesObjects = true
        /// Keys that are copied by name, because the source may leave them out of its listings. Nil: nobody has looked for such keys.
        package var unlisted: UnlistedKeys?
        /// Where a key is another one here, the source's versions are put over it.
        package var overwrites = false
        /// What is here already is compared by its bytes, not by its ETag.
        package var comparesBytes = false
        /// Nil: the source's answers tell.
        package var policyDialect: PolicyDialect?

        package init() {}
    }

    /// When so many keys in a row have failed for a transient reason, a server is gone.
    private static let outageCountMax = 16

    let source: S3Client
    let target: S3Client
    let log: MigrationLog
    let options: Options
    /// How many keys each bucket has by the source's own statistics, as far as it tells.
    let keyCounts = Mutex<[String: Int]>([:])
    /// How much longer the run waits for a cluster that may only be starting, before it takes it for an older release.
    let startupSecondsLeft = Atomic(3)
    private let outageCount = Atomic(0)

    package init(from source: S3Client, to target: S3Client, options: Options, log: MigrationLog) {
        var target = target
        target.listsInOrder = true
        (self.source, self.target, self.options, self.log) = (source, target, options, log)
    }

    /// - Parameter names: empty: all.
    /// - Throws: `MigrationError` if a server is gone or does not list buckets. All else is in the report.
    package func run(buckets names: [String]) async throws {
        let existing = try await target.buckets()
        // Twice, so that one short answer leaves no bucket behind.
        let buckets = names.isEmpty ? try await Set(source.buckets() + source.buckets()).sorted() : names
        if options.copiesObjects { await lookForUnlistedKeys(in: buckets) }
        for bucket in buckets {
            do {
                try await copy(bucket, existing: existing)
                log.count { $0.buckets += 1 }
            } catch let error where (error as? MigrationError)?.isTransient != true { log.fail(bucket, "\(error)") }
        }
    }

    private func copy(_ bucket: String, existing: [String]) async throws {
        let notes = KeyNote.bucketPrefix(for: bucket)
        guard !existing.contains(where: { $0.hasPrefix(notes) }) else {
            throw MigrationError(
                "it was a read-through bucket, but is not one on this node: a copy would bring back objects that clients deleted"
            )
        }
        let isNew = !existing.contains(bucket)
        let isVersioned = try await retrying { try await prepare(bucket, isNew: isNew) }
        let isReadThrough = try await retrying { try await self.isReadThrough(bucket) }
        await copySettings(of: bucket, isInUse: isReadThrough && !isNew)
        let controls = try await prepareControls(of: bucket, isInUse: isReadThrough && !isNew)
        let policy = try await preparePolicy(of: bucket, dialect: options.policyDialect, isInUse: isReadThrough && !isNew)
        let failedCount = log.report.failed
        if options.copiesObjects {
            try await copyObjects(of: bucket, controls.current, isVersioned: isVersioned, isReadThrough: isReadThrough)
        }
        await install(controls, in: bucket, isComplete: log.report.failed == failedCount)
        if let policy { await install(policy, in: bucket) }
    }

    private func copyObjects(of bucket: String, _ controls: Destination.Controls, isVersioned: Bool, isReadThrough: Bool)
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
        let destination = try await destination(bucket, controls)
        let clock = options.overwrites ? await SourceClock.measure(source, against: target, bucket: bucket) : SourceClock()
        var ours = SourceListing(target, bucket: bucket, withVersions: true)
        var (surplusCount, surplus) = (0, Set<ObjectKey>())
        try await inParallel(options.parallelCount) { () -> ([SourceVersion], [SourceVersion])? in
            let history = try await theirs.nextHistory()
            while let key = try await ours.nextKey(), history.map({ key < $0[0].key }) ?? true {
                _ = try await ours.nextHistory()
                if options.unlisted?[bucket].contains(key) == true { continue }
                surplusCount += 1
                if surplus.count < Self.sampleCount { surplus.insert(key) }
            }
            guard let history else { return nil }
            return (history, try await ours.nextKey() == history[0].key ? try await ours.nextHistory() ?? [] : [])
        } work: { [self] history, listed in
            // An attempt that has failed may have had an effect. And a source may list its keys in another order than we do.
            var known = listed.isEmpty ? nil : listed
            try await attempt(history[0].key, in: bucket) {
                let present =
                    if let known = known.take() { known } else { try await target.history(of: history[0].key, in: bucket) }
                try await KeyCopy(
                    run: self, destination: destination, clock: clock, history: history,
                    present: isVersioned ? present : present.suffix(1),
                    isVersioned: isVersioned
                ).perform()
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
        if surplusCount > 0 { log.remark(bucket, "keys that exist only here and are kept: \(surplusCount)") }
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
