import Engines
import MetadataState
import Synchronization

/// Reads the change feed once for all of an engine's locks in a bucket, so that other writes do not wake each of them.
final class QueueWatch: Sendable {
    private struct Waiter {
        /// Nil for any key of the queue.
        let keys: [[UInt8]]?
        let position: CommitPosition
        /// Gets nil for a change, or the error that has ended the reader.
        let sink: AsyncStream<EngineError?>.Continuation

        func wants(_ change: ListedChange) -> Bool { change.position > position && (keys?.contains(change.record.key) ?? true) }
    }

    private struct Reader {
        let id: UInt64
        let task: Task<Void, Never>
        /// By the queue's prefix, and then by id.
        var waiters: [[UInt8]: [UInt64: Waiter]] = [:]
    }

    private let engine: any EngineCore.Engine
    /// By bucket, while it has waiters.
    private let readers = Mutex<[String: Reader]>([:])
    private let lastID = Atomic<UInt64>(0)

    init(_ engine: any EngineCore.Engine) { self.engine = engine }

    /// Returns when one of the keys has changed, or when cancelled. - Parameter position: of a state that this node has had.
    func wait(for keys: [[UInt8]]?, under prefix: [UInt8], in bucket: String, after position: ChangePosition)
        async throws(EngineError)
    {
        let id = lastID.add(1, ordering: .relaxed).newValue
        let (signals, sink) = AsyncStream.makeStream(of: EngineError?.self, bufferingPolicy: .bufferingOldest(1))
        let waiter = Waiter(keys: keys, position: position.position, sink: sink)
        readers.withLock { readers in
            if readers[bucket] == nil {
                readers[bucket] = Reader(id: id, task: Task { await self.read(bucket, after: position, as: id) })
            }
            readers[bucket]?.waiters[prefix, default: [:]][id] = waiter
        }
        defer { remove(id, under: prefix, in: bucket) }

        // The reader may have passed the position before the waiter was added.
        var request = ListChanges(after: nil, buckets: [bucket], prefix: prefix)
        request.goOn(from: position)
        while true {
            let page = try await engine.listChanges(request)
            if page.changes.contains(where: { waiter.wants($0) }) { return }
            if page.isLast { break }
            request.goOn(from: ChangePosition(history: page.history, page.end))
        }
        for await failure in signals {
            if let failure { throw failure }
            return
        }
    }

    private func remove(_ id: UInt64, under prefix: [UInt8], in bucket: String) {
        let idle = readers.withLock { readers -> Reader? in
            readers[bucket]?.waiters[prefix]?[id] = nil
            if readers[bucket]?.waiters[prefix]?.isEmpty == true { readers[bucket]?.waiters[prefix] = nil }
            return readers[bucket]?.waiters.isEmpty == true ? readers.removeValue(forKey: bucket) : nil
        }
        idle?.task.cancel()
    }

    private func read(_ bucket: String, after position: ChangePosition, as id: UInt64) async {
        var request = ListChanges(after: nil, buckets: [bucket])
        request.goOn(from: position)
        var pace = WatchPace()
        do throws(EngineError) {
            while !Task.isCancelled {
                let page = try await engine.listChanges(request)
                pace.found(wake(for: page.changes, in: bucket))
                request.goOn(from: ChangePosition(history: page.history, page.end))
                if page.isLast { await engine.publication.wait(beyond: page.end.index, pace: pace) }
            }
        } catch {
            let ended = readers.withLock { readers -> Reader? in
                readers[bucket]?.id == id ? readers.removeValue(forKey: bucket) : nil
            }
            guard let ended else { return }
            for queue in ended.waiters.values {
                for waiter in queue.values { waiter.sink.yield(error) }
            }
        }
    }

    /// - Returns: the number of changes to queues that somebody waits in.
    private func wake(for changes: [ListedChange], in bucket: String) -> Int {
        var count = 0
        for change in changes where change.record.key.count > ContenderQueue.digitCount {
            let prefix = Array(change.record.key.dropLast(ContenderQueue.digitCount))
            guard let queue = readers.withLock({ $0[bucket]?.waiters[prefix] }) else { continue }
            count += 1
            for waiter in queue.values where waiter.wants(change) { waiter.sink.yield(nil) }
        }
        return count
    }
}
