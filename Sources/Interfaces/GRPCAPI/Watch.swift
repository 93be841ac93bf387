import Authorization
import Engines
import GRPCServer
import HTTP1Server
import MetadataState
import SwiftProtobuf

extension MetadataService {
    private static var progressMillisecondsDefault: UInt32 { 10_000 }

    func watch(
        _ message: RPCWatchRequest, _ context: GRPCContext, _ writer: GRPCResponseWriter<RPCWatchResponse>
    ) async throws(GRPCStatus) {
        var watcher: Watcher<Engine>
        var changes: ListChanges
        try await CallTurn.take()
        do throws(S3Error) {
            watcher = try Watcher(message, context, self)
            // After it this node has every change that any node has told.
            try await watcher.admit()
            if let missing = watcher.missingBucket { throw missing }
            changes = ListChanges(
                after: nil, history: message.after.history, buckets: Set(message.buckets),
                prefix: message.prefixes.count == 1 ? Array(message.prefixes[0].utf8) : [])
            if message.hasAfter {
                changes.after = CommitPosition(index: message.after.index, offset: message.after.offset)
            } else if !message.fromOldest {
                let now: ListChangesPage
                do throws(EngineError) { now = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0)) } catch {
                    throw S3Error(error)
                }
                (changes.after, changes.history) = (now.end, now.history)
            }
        } catch { throw GRPCStatus(error) }
        CallTurn.end()

        let interval = Duration.milliseconds(
            message.progressIntervalMs == 0 ? Self.progressMillisecondsDefault : max(100, message.progressIntervalMs))
        let subscription = coordinator.watchers.subscribe(to: watcher.interest)
        if message.withBodies { watchedBodies.addWatcher() }
        defer { if message.withBodies { watchedBodies.removeWatcher() } }
        var output = WatchOutput(writer, contenderPrefix: message.withBodies ? "" : message.contenderPrefix, interval: interval)
        var wake: FeedWake?
        var countedByteCount = 0
        while true {
            if watcher.keptByteCount > countedByteCount {
                countedByteCount = watcher.keptByteCount
                try await writer.keep(countedByteCount)
            }
            // How a bucket has gone is told first: that is among the changes that are read after it was missed.
            // What the node has read for all watchers may be older than that.
            let missing = watcher.missingBucket
            var page = try await keepNextPage(
                changes, from: missing == nil ? subscription : nil, withBodies: message.withBodies)
            try await CallTurn.take()
            // After they are read: nobody is told of a change that was made after the right to it had gone.
            if !watcher.isAdmitted { try await streaming { () async throws(S3Error) in try await watcher.admit() } }
            var ending: S3Error?
            if !watcher.deleted.isEmpty {
                // A page for one prefix lacks the changes to the bucket itself, so it is read again.
                guard changes.prefix.isEmpty else {
                    changes.prefix = []
                    CallTurn.end()
                    KeptMemory.current.get()?.release()
                    continue
                }
                ending = try await watcher.admitToDeleted(&page)
            }
            let admittedCount = page.changes.count
            let count = try await watcher.tell(&page, wokenAt: wake.take()?.index ?? stateIndex, to: &output)
            // The rest of what was admitted is told first.
            if page.changes.count < admittedCount { ending = nil }
            page.changes = []
            KeptMemory.current.get()?.shrink(to: output.byteCount)
            let end = max(page.end, changes.after ?? page.end)
            try await output.reach(end, history: page.history, isEnding: missing != nil || ending != nil)
            (changes.after, changes.history) = (end, page.history)
            CallTurn.end()
            KeptMemory.current.get()?.release()
            guard !Task.isCancelled else { throw .cancelled }
            if let ending { throw GRPCStatus(ending) }
            guard page.isLast else { continue }
            if let missing { throw GRPCStatus(missing) }
            if watcher.missingBucket != nil { continue }
            let deadline = min(output.nextMessage, watcher.nextCheck ?? output.nextMessage)
            wake = await subscription.wait(
                FeedWait(after: end, history: page.history, foundCount: count, until: deadline, access: watcher.watchedAccess))
            changes.after = wake?.position
        }
    }

    /// The next changes, with room for them and for the messages that are made of them.
    private func keepNextPage(
        _ request: ListChanges, from subscription: FeedSubscription?, withBodies: Bool
    ) async throws(GRPCStatus) -> FeedPage {
        try await KeptMemory.keep(ifCancelled: GRPCStatus.cancelled) { () async throws(GRPCStatus) -> FeedPage in
            if let page = subscription?.page(after: request.after, history: request.history) { return page }
            return try await readPage(request)
        } byteCount: { page in
            let byteCount = page.changes.reduce(0) { $0 + $1.byteCount }
            let messageByteCount = min(byteCount, 2 * Self.fullMessageByteCount)
            return byteCount + messageByteCount + (withBodies && byteCount > 0 ? Self.contentsByteCount : 0)
        }
    }

    private func readPage(_ request: ListChanges) async throws(GRPCStatus) -> FeedPage {
        try await KeptMemory.reserve(Self.pageByteCount, ifCancelled: GRPCStatus.cancelled)
        try await CallTurn.take()
        defer { CallTurn.end() }
        do throws(EngineError) { return FeedPage(try await engine.listChanges(request)) } catch {
            guard error.code == .changesExpired,
                let kept = try? await engine.listChanges(ListChanges(after: nil, maxChanges: 1))
            else { throw GRPCStatus(S3Error(error)) }
            let oldest = kept.changes.first?.position.index ?? kept.end.index + 1
            throw GRPCStatus(S3Error(error), metadata: ["oldest_index": "\(oldest)"])
        }
    }
}
