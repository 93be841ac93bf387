package import MetadataState

/// What a listing tells of a version's bytes.
package struct VersionContent: Hashable, Sendable {
    let etag: EntityTag
    let size: UInt64

    package init(etag: EntityTag, size: UInt64) { (self.etag, self.size) = (etag, size) }
}

/// Where the target's history of a key stands in ours. The target has other ids and times, so only the contents can tell, and either
/// side may have lost old versions.
package struct VersionMatch: Equatable, Sendable {
    /// Our version that the target's last one is a copy of. Those after it are missing.
    package let last: Int
    /// So many versions up to it are the same on both sides.
    package let count: Int

    package init(last: Int, count: Int) { (self.last, self.count) = (last, count) }

    /// Both histories are oldest first and without delete markers. Nil: we have no version like their last one.
    /// - Parameter isCut: the target has older versions than these.
    package init?(ours: [VersionContent], theirs: ArraySlice<VersionContent>, isCut: Bool) {
        var best: VersionMatch?
        for last in ours.indices {
            let count = zip(ours[...last].reversed(), theirs.reversed()).prefix { $0 == $1 }.count
            // In doubt, the earlier place copies more. But a long history that repeats itself would then grow with every change.
            if count > best?.count ?? 0 || isCut && count == theirs.count { best = VersionMatch(last: last, count: count) }
        }
        guard let best, best.count > 0 else { return nil }
        self = best
    }
}
