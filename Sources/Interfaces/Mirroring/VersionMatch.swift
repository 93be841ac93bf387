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

    /// The places where our history has a version like their last one, the likeliest first.
    /// Both histories are oldest first and without delete markers.
    /// - Parameter isCut: the target has older versions than these.
    package static func ranked<Mark: Equatable>(ours: [Mark], theirs: ArraySlice<Mark>, isCut: Bool) -> [VersionMatch] {
        let all = ours.indices.map { last in
            VersionMatch(last: last, count: zip(ours[...last].reversed(), theirs.reversed()).prefix { $0 == $1 }.count)
        }
        return all.filter { $0.count > 0 }.sorted { one, other in
            if one.count != other.count { return one.count > other.count }
            // In doubt, the earlier place copies more. But a long history that repeats itself would then grow with every change.
            return isCut && one.count == theirs.count ? one.last > other.last : one.last < other.last
        }
    }
}
