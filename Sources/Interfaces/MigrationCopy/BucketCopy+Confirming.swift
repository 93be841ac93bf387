import MetadataState
import Migration
import S3API
import S3Requests
import Synchronization

/// A run that succeeds tells the operator that the source can go, so it must not rest on one listing.
extension BucketCopy {
    /// Of the keys that are here and not in the source's listing, so many are looked up there.
    static let sampleCount = 16

    /// The run must find every version from before this time. It is by the source's clock, because that one dates the versions.
    func cutoffMilliseconds(for listing: SourceListing, of bucket: String) async throws -> UInt64 {
        // The final run, for which clients have stopped writing.
        if options.overwrites { return .max }
        // Rounded down to a second, as some listings are.
        let now = S3ServiceConfiguration.systemClock() / 1000 * 1000
        var (cutoff, listing) = (await source.date(asking: bucket) ?? now, listing)
        // Either its clock is behind or the header is wrong. The versions that it has already tell which.
        while cutoff < now, let page = try await listing.nextPage() {
            for version in page.versions { cutoff = max(cutoff, min(version.modifiedMilliseconds, now - 1) + 1) }
        }
        return cutoff
    }

    /// Lists the bucket again. Only versions from before the first listing count, because clients may still write to the source.
    /// - Parameter surplus: keys that are here, and that the first listing lacked.
    func confirm(_ first: SourceListing, of bucket: String, isReadThrough: Bool = false, surplus: Set<ObjectKey> = [])
        async throws
    {
        let advice =
            options.fetchesNewer
            ? "run the command again"
            : "stop all writes to the source, and run the command again\(isReadThrough ? "" : " with --overwrite")"
        func fail(_ reason: String) { log.fail(bucket, "\(reason): \(advice)") }
        var unlisted = surplus
        for _ in 0..<2 {
            var next = listing(of: bucket, at: source, withVersions: first.withVersions)
            (next.cutoffMilliseconds, next.awaited) = (first.cutoffMilliseconds, unlisted)
            while try await next.nextHistory() != nil {}
            if next.olderCounts.contains(where: { $0.value > first.olderCounts[$0.key, default: 0] }) {
                return fail("the source's first listing lacked objects that a later one has")
            }
            unlisted = next.awaited
            // Otherwise clients have deleted some, or this listing is short too.
            if next.olderCounts == first.olderCounts { break }
        }
        for key in unlisted.sorted() {
            guard let object = try await SourceObject.find(source, bucket: bucket, key: key),
                object.head.modifiedMilliseconds < first.cutoffMilliseconds, try await !source.mayHide(key, in: bucket)
            else { continue }
            return fail("the source serves '\(key)', but does not list it")
        }
        guard first.keyCount == 0 else { return }
        if keyCounts.withLock({ $0[bucket] ?? 0 }) > 0 { return fail("MinIO lists no keys, but its statistics count some") }
        log.remark(bucket, options.prefix.isEmpty ? "the source lists it as empty" : "the source lists no key with this prefix")
    }
}
