import MetadataState
import Migration
import NIOHTTP1
import S3Requests

/// Deals with what earlier runs copied and the source has deleted since: it is removed, or else the run fails and names it.
/// Another maker's store has no record of the copies, so nothing is removed there.
struct Leftovers {
    /// The versions that the source lists for a key, ready to be asked.
    private struct Listed {
        private struct Content: Hashable {
            let size: UInt64
            var etag: EntityTag?
            var second: UInt64?
        }

        private(set) var ids: Set<String> = []
        private var contents: Set<Content> = []
        /// Whether a copy may have the time of its original.
        private let comparesTimes: Bool

        init(comparesTimes: Bool) { self.comparesTimes = comparesTimes }

        mutating func add(_ versions: [SourceVersion]) {
            ids.formUnion(versions.map { $0.id ?? "null" })
            contents.formUnion(versions.filter { !$0.isDeleteMarker }.flatMap(signs(of:)))
        }

        func hasContent(of ours: SourceVersion) -> Bool { !contents.isDisjoint(with: signs(of: ours)) }

        /// With SSE-KMS a copy has another ETag, and only its time is the original's.
        private func signs(of version: SourceVersion) -> [Content] {
            [Content(size: version.size, etag: version.etag)]
                + (comparesTimes ? [Content(size: version.size, second: version.modifiedMilliseconds / 1000)] : [])
        }
    }

    /// A recorded copy that nobody has changed.
    private typealias Copy = (ours: SourceVersion, entry: CopyJournal.Entry)

    let run: BucketCopy
    let destination: Destination
    let isVersioned: Bool
    let trustsSource: Bool

    private var bucket: String { destination.bucket }

    /// - Parameters:
    ///   - present: the versions of one key here, oldest first.
    ///   - history: those that the source's listing has.
    /// - Returns: the versions that stay.
    func sweep(_ present: [SourceVersion], against history: [SourceVersion]) async throws -> [SourceVersion] {
        guard let key = present.first?.key, history.isEmpty || isVersioned && !Self.begins(history, with: present) else {
            return present
        }
        let name = "\(bucket)/\(key)"
        if run.options.keepsExtra {
            if history.isEmpty { run.log.remark(name, "it exists only here and is kept") }
            return present
        }
        do {
            guard let removed = try await sweep(key, present, history) else { return present }
            if run.options.isDryRun { return present.filter { !removed.contains($0) } }
        } catch let error as MigrationError where !error.isTransient {
            // The source's other versions are copied all the same.
            run.log.fail(
                name,
                "it is here, but the source does not list it\(history.isEmpty ? "" : " with all these versions"): \(error)")
        }
        return history.isEmpty ? [] : try await destination.history(of: key)
    }

    private static func begins(_ history: [SourceVersion], with present: [SourceVersion]) -> Bool {
        present.count <= history.count
            && zip(present, history).allSatisfy { ours, theirs in
                if ours.isDeleteMarker || theirs.isDeleteMarker { return ours.isDeleteMarker == theirs.isDeleteMarker }
                return ours.etag == theirs.etag && ours.modifiedMilliseconds == theirs.modifiedMilliseconds
            }
    }

    /// - Returns: the versions that it has removed; nil if it has not tried to.
    private func sweep(_ key: ObjectKey, _ present: [SourceVersion], _ history: [SourceVersion]) async throws
        -> Set<SourceVersion>?
    {
        let isOurs = run.maker == .ours
        var listed = Listed(comparesTimes: isOurs)
        listed.add(history)
        var (copies, unrecorded, hasOwn) = ([Copy](), [SourceVersion](), false)
        for ours in present {
            let revision = ours.isDeleteMarker || !isOurs ? nil : try await run.revision(of: ours, in: bucket)
            if ours.isDeleteMarker || revision != nil,
                let entry = try await destination.journal.entry(for: ours, revision: revision)
            {
                if !listed.ids.contains(entry.original) { copies.append((ours, entry)) }
            } else if !ours.isDeleteMarker, !listed.hasContent(of: ours) {
                if !destination.keepsTimes || ours.mayBeCopy(revision: revision) {
                    unrecorded.append(ours)
                } else {
                    hasOwn = true
                }
            }
        }
        let name = "\(bucket)/\(key)"
        if hasOwn, history.isEmpty { run.log.remark(name, "it was written here, and is kept") }
        if copies.isEmpty, unrecorded.isEmpty { return nil }

        // One listing is no evidence. A second one and a request for the very version must agree with it.
        let again = isVersioned ? destination.keepable(try await run.source.history(of: key, in: bucket)) : []
        if history.isEmpty {
            if !again.isEmpty { return nil }
            if !isVersioned, try await run.source.lists(key, in: bucket) { return nil }
            if try await SourceObject.find(run.source, bucket: bucket, key: key) != nil { return nil }
        }
        listed.add(again)
        unrecorded.removeAll { listed.hasContent(of: $0) }
        var gone: [Copy] = []
        for copy in copies where !listed.ids.contains(copy.entry.original) {
            if isVersioned, try await !lacks(version: copy.entry.original, of: key) { continue }
            gone.append(copy)
        }

        var reason: String? = gone.isEmpty || run.options.overwrites ? nil : "a run with --overwrite removes the copy"
        if !gone.isEmpty, !trustsSource { reason = "the copy is kept while MinIO's statistics count keys" }
        let removes = reason == nil && !gone.isEmpty
        var removed = Set<SourceVersion>()
        for copy in removes ? gone : [] {
            // Removing a delete marker must not uncover what has to stay.
            if copy.ours.isDeleteMarker, hasOwn || !unrecorded.isEmpty || reason != nil { continue }
            do {
                try await remove(copy)
                removed.insert(copy.ours)
            } catch let error as MigrationError where !error.isTransient {
                reason = "the copy cannot be removed: \(error)"
            }
        }
        if let ours = unrecorded.last {
            let version = isVersioned ? " (version \(ours.id ?? "null"))" : ""
            let doubt =
                isOurs
                ? "is not on record as an unchanged copy, and may have been extracted or changed here"
                : "is kept, like everything in another maker's store"
            reason = "the object here\(version) \(doubt): check whether you need it, and if so, see --keep-extra"
        }
        let state = unrecorded.isEmpty ? "is gone from the source" : "is not at the source"
        if let reason { run.log.fail(name, "\(history.isEmpty ? "it" : "a version") \(state), and \(reason)") }
        return removes ? removed : nil
    }

    private func lacks(version: String, of key: ObjectKey) async throws -> Bool {
        let request = S3Client.Request(bucket: bucket, key: key, query: ["versionId": version], headers: ["range": "bytes=0-0"])
        do { _ = try await run.source.open(request) } catch let error as MigrationError {
            if ["NoSuchVersion", "NoSuchKey"].contains(error.code) { return true }
            // It is a delete marker, or empty.
            guard error.status == 405 || error.status == 416 else { throw error }
        }
        return false
    }

    /// The server refuses if the version is locked.
    private func remove(_ copy: Copy) async throws {
        let revision = copy.ours.isDeleteMarker ? 0 : copy.entry.revision
        if run.options.isDryRun {
            if destination.controls.hasLock, !copy.ours.isDeleteMarker,
                try await SourceObject(run.target, bucket: bucket, listed: copy.ours).isLocked
            {
                throw MigrationError("it is locked")
            }
            run.log.plan("\(bucket)/\(copy.ours.key)", "remove" + (isVersioned ? " version \(copy.ours.id ?? "null")" : ""))
        }
        try await run.change(
            .init(
                method: .DELETE, bucket: bucket, key: copy.ours.key, query: ["versionId": copy.ours.id],
                headers: ["x-rustfs-if-revision": "\(revision)"]))
        run.log.count { $0.removed += 1 }
        run.log.countInBucket { $0.removed += Tally([copy.ours]) }
    }
}

extension SourceVersion {
    /// For one of ours. A revision is the time of the write in microseconds, and a copy has the earlier time of its original.
    /// So has an object that was extracted, renamed or tagged later, which only makes a run report too much.
    fileprivate func mayBeCopy(revision: UInt64?) -> Bool {
        guard let revision else { return true }
        return max(revision / 1000, modifiedMilliseconds) - min(revision / 1000, modifiedMilliseconds) > 10
    }
}

extension BucketCopy {
    /// Unlike HEAD, this request needs no key for an object with SSE-C.
    fileprivate func revision(of ours: SourceVersion, in bucket: String) async throws -> UInt64? {
        try await target.send(.init(bucket: bucket, key: ours.key, query: ["tagging": "", "versionId": ours.id])).headers
            .revision
    }

    /// Names the buckets that the source does not list. None is deleted, because it may have gained more than objects here.
    func reportExtraBuckets(_ buckets: [String], _ journals: JournalBuckets) async {
        for bucket in buckets where !Self.isInternal(bucket) {
            await log.attempt(bucket) {
                // Only a record is evidence. Objects that were extracted from a backup have old times too.
                guard !options.keepsExtra, maker == .ours, try await journals.hasKeys(below: "\(bucket)/\(journals.source)/")
                else {
                    return log.remark(bucket, "the source does not list this bucket, which is kept")
                }
                do { try await source.send(.init(method: .HEAD, bucket: bucket)) } catch let error as MigrationError {
                    // The source's key may see only some of its buckets.
                    if error.status == 403 { return }
                    guard error.status == 404 else { throw error }
                    throw MigrationError(
                        "the source has no such bucket, and an earlier run copied it: delete it here if you no longer need it, or see --keep-extra"
                    )
                }
            }
        }
    }
}
