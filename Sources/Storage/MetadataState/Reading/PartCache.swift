import NIOCore
import Synchronization

/// The decoded manifests of objects with many parts, which clients read one range at a time.
///
/// An entry serves only a version with the very same record. Every write gives its record a new revision, except for `ReplaceBody`,
/// which outdates all entries. Revisions are unique only among states that grew out of each other, so only their views share a cache.
package final class PartCache: Sendable {
    struct Entry: Sendable {
        let record: VersionRecord
        let replacedPartCount: UInt64
        let parts: [ObjectPart]
        let content: ObjectContent

        /// An estimate. The constant covers the key and the record.
        fileprivate var byteCount: Int { (16 << 10) + 256 * parts.count + content.inline.readableBytes }
    }

    /// By the versions' keys.
    private typealias Generation = [[UInt8]: Entry]

    /// When `recent` is full, it replaces `older`. So an entry stays as long as it is used once in each generation.
    private struct State {
        var recent = Generation()
        var older = Generation()
        var recentByteCount = 0
    }

    /// Six objects of 10,000 parts, or 400 objects of 100.
    private static let generationByteCountMax = 16 << 20

    private let state = Mutex(State())

    package init() {}

    func entry(of version: FoundVersion) -> Entry? {
        let (found, isRecent) = state.withLock { state -> (Entry?, Bool) in
            if let entry = state.recent[version.storeKey] { (entry, true) } else { (state.older[version.storeKey], false) }
        }
        guard let found, found.record == version.record else { return nil }
        if !isRecent { insert(found, at: version.storeKey) }
        return found
    }

    func insert(_ entry: Entry, at key: [UInt8]) {
        guard entry.byteCount <= Self.generationByteCountMax else { return }
        // What is dropped is freed after the lock.
        let dropped = state.withLock { state -> (Generation, Entry?) in
            var oldest = Generation()
            if state.recentByteCount + entry.byteCount > Self.generationByteCountMax {
                oldest = state.older
                state = State(older: state.recent)
            }
            let replaced = state.recent.updateValue(entry, forKey: key)
            state.recentByteCount += entry.byteCount - (replaced?.byteCount ?? 0)
            return (oldest, replaced)
        }
        withExtendedLifetime(dropped) {}
    }
}
