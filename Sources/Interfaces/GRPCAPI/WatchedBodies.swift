import Authorization
import Engines
import GRPCServer
import MetadataState
import NIOCore
import Synchronization

/// The versions that the newest changes have made, so that each is read, decrypted and encoded once for all watchers of this node.
///
/// The right to a body depends on its version's present tags and on whether it is the latest. So a watcher uses only what was read
/// from a state that is at least as new as the one it was woken for, and as the one that admitted it.
final class WatchedBodies: Sendable {
    struct Key: Hashable {
        let history: UInt64
        let position: CommitPosition
    }

    final class Version: Sendable {
        /// The state that it was read from.
        let index: UInt64
        /// Nil if the change made none, or it is gone.
        let object: SmallObject?
        /// It has been changed since, but still has the same body.
        let isRevised: Bool
        /// The encoded field, once a watcher has had the right to it. It is empty if the body cannot be decrypted.
        fileprivate let content = Mutex<ByteBuffer?>(nil)

        init(index: UInt64, object: SmallObject?, isRevised: Bool) {
            (self.index, self.object, self.isRevised) = (index, object, isRevised)
        }

        var contentByteCount: Int { object?.contentByteCount ?? 0 }
        /// Roughly, with its attributes and its encoding.
        fileprivate var byteCount: Int { 4096 + 2 * contentByteCount }
    }

    fileprivate enum Work: Hashable {
        case reading(from: Key)
        case encoding(ObjectIdentifier)
    }

    private struct State {
        var versions: [Key: Version] = [:]
        /// The keys of `versions`, oldest first.
        var order = CircularBuffer<Key>()
        var byteCount = 0
        var watcherCount = 0
        /// What is being done, and who waits for it.
        var running: [Work: [CheckedContinuation<Bool, Never>]] = [:]
    }

    /// Enough for the changes of several beats. Watchers that are further behind read again.
    private static let byteCountMax = 8 << 20

    private let state = Mutex(State())

    func addWatcher() { state.withLock { $0.watcherCount += 1 } }

    /// Nothing else would push the last versions out, some of which are decrypted.
    func removeWatcher() {
        state.withLock { state in
            state.watcherCount -= 1
            guard state.watcherCount == 0 else { return }
            state.versions = [:]
            state.order = CircularBuffer<Key>()
            state.byteCount = 0
        }
    }

    /// The versions of as many of the first changes as are known and fit a message; nil if there is none.
    fileprivate func known(_ changes: ArraySlice<FeedChange>, history: UInt64, since index: UInt64, byteCountMax: Int)
        -> [Version]?
    {
        state.withLock { state in
            var (versions, byteCount) = ([Version](), 0)
            for change in changes where byteCount < byteCountMax {
                guard let version = state.versions[Key(history: history, position: change.listed.position)],
                    version.index >= index
                else { break }
                versions.append(version)
                byteCount += version.contentByteCount
            }
            return versions.isEmpty ? nil : versions
        }
    }

    fileprivate func keep(_ versions: [Version], of changes: ArraySlice<FeedChange>, history: UInt64) {
        state.withLock { state in
            for (change, version) in zip(changes, versions) {
                let key = Key(history: history, position: change.listed.position)
                let old = state.versions.updateValue(version, forKey: key)
                if old == nil { state.order.append(key) }
                state.byteCount += version.byteCount - (old?.byteCount ?? 0)
            }
            while state.byteCount > Self.byteCountMax {
                state.byteCount -= state.versions.removeValue(forKey: state.order.removeFirst())?.byteCount ?? 0
            }
        }
    }

    /// Makes a value that is not known yet. If another watcher is doing the same, this one waits, and makes it only if that fails.
    fileprivate func share<Value>(
        _ work: Work, known: () -> Value?, make: () async throws(GRPCStatus) -> Value
    ) async throws(GRPCStatus) -> Value {
        if let value = known() { return value }
        let isFirst = await withCheckedContinuation { watcher in
            state.withLock { state in
                guard state.running[work]?.append(watcher) == nil else { return }
                state.running[work] = []
                watcher.resume(returning: true)
            }
        }
        defer {
            let waiting = isFirst ? state.withLock { $0.running.removeValue(forKey: work) } : nil
            for watcher in waiting ?? [] { watcher.resume(returning: false) }
        }
        if let value = known() { return value }
        return try await make()
    }
}

extension MetadataService {
    /// Of the newest state that is here. Unlike `appliedIndex`, it also rises on a single node.
    var stateIndex: UInt64 { coordinator.engine.publication.appliedIndex ?? 0 }

    /// More changes than this are looked up on the read threads, even if the store has them in memory.
    private static var quickLookupCountMax: Int { 32 }

    /// The versions that the first changes have made: at least one, and at most as many as fill a message.
    /// - Parameter index: the oldest state that they may come from. Nil: they are of no use to other watchers.
    func versions(
        madeBy changes: ArraySlice<FeedChange>, history: UInt64, sharedSince index: UInt64?
    ) async throws(GRPCStatus) -> [WatchedBodies.Version] {
        guard let index, let first = changes.first else { return try await readVersions(madeBy: changes) }
        return try await watchedBodies.share(.reading(from: .init(history: history, position: first.listed.position))) {
            watchedBodies.known(changes, history: history, since: index, byteCountMax: Self.fullMessageByteCount)
        } make: { () async throws(GRPCStatus) in
            let versions = try await readVersions(madeBy: changes)
            watchedBodies.keep(versions, of: changes, history: history)
            return versions
        }
    }

    private func readVersions(madeBy changes: ArraySlice<FeedChange>) async throws(GRPCStatus) -> [WatchedBodies.Version] {
        let byteCountMax = Self.fullMessageByteCount
        let read = { @Sendable (reader: EngineReader) throws(MetadataReadError) -> [WatchedBodies.Version] in
            var (versions, byteCount) = ([WatchedBodies.Version](), 0)
            for change in changes where byteCount < byteCountMax {
                let made = try reader.version(madeBy: change.listed.record, orRevised: true)
                let version = WatchedBodies.Version(
                    index: reader.view.applied.index, object: made?.object, isRevised: made?.isRevised ?? false)
                versions.append(version)
                byteCount += version.contentByteCount
            }
            return versions
        }
        do throws(EngineError) {
            if changes.count <= Self.quickLookupCountMax { return try await coordinator.engine.read(.eventual, read) }
            return try await coordinator.engine.scan(.eventual, read)
        } catch { throw GRPCStatus(S3Error(error)) }
    }

    /// The encoded field `content`. Nil if the body is too large, or if the caller could not read it with GetObject.
    /// - Parameter watch: the request that admitted the caller to the bucket.
    func content(
        of version: WatchedBodies.Version, key: [UInt8], watchedBy watch: ClientRequest
    ) async throws(GRPCStatus) -> ByteBuffer? {
        guard version.object?.bytes != nil else { return nil }
        if watch.isDecidedByPolicies, let info = version.object?.info {
            do throws(S3Error) {
                guard try await mayRead(info, key: key, listedBy: watch) else { return nil }
            } catch { throw GRPCStatus(error) }
        }
        return try await watchedBodies.share(.encoding(ObjectIdentifier(version))) {
            version.content.withLock { $0 }
        } make: { () async throws(GRPCStatus) in
            var content: RPCContent?
            do throws(S3Error) {
                if let object = version.object { content = try await self.content(of: object) }
            } catch { throw GRPCStatus(error) }
            let bytes = try content.map(WatchMessage.encode) ?? ByteBuffer()
            version.content.withLock { $0 = bytes }
            return bytes
        }
    }
}
