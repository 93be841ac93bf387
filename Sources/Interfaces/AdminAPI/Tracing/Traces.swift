package import AdminDocuments
package import Logging
package import RequestLog
import Synchronization
import Telemetry

/// The traces that watch this node. Without any, the hub builds no records for them.
package final class Traces: Sendable {
    /// A poll whose credentials some member has checked.
    package struct Call: Codable, Sendable, Hashable {
        var poll: TracePoll
        let by: String
        let from: String

        package init(_ poll: TracePoll, by: String, from: String) { (self.poll, self.by, self.from) = (poll, by, from) }
    }

    private struct Entry {
        let queue: TraceQueue
        let expiry: Task<Void, Never>
    }

    /// Every request passes the filter of each.
    package static let countMax = 8

    private let hub: RequestHub
    private let logger: Logger
    private let patience: Duration
    /// The caller and the filters are part of the key, so nobody can read from a trace that the audit attributes to another.
    private let entries = Mutex<[Call: Entry]>([:])

    /// - Parameter patience: how long a trace lasts without a poll. A client needs 7 seconds to give up an endpoint that hangs.
    package init(_ hub: RequestHub, logger: Logger, patience: Duration = .seconds(15)) {
        (self.hub, self.logger, self.patience) = (hub, logger, patience)
    }

    package var count: Int { entries.withLock { $0.count } }

    package func answer(_ call: Call, on node: UInt64) -> TraceDocument.Batch {
        var key = call
        (key.poll.nodes, key.poll.skip, key.poll.stop) = (nil, nil, nil)
        if call.poll.stop == true {
            return end(key, "done")?.take(on: node, isLast: true) ?? TraceDocument.Batch(node: node, state: .silent)
        }
        return renew(key)?.take(on: node, isLast: false) ?? TraceDocument.Batch(node: node, state: .busy)
    }

    private func renew(_ key: Call) -> TraceQueue? {
        let (queue, isNew) = entries.withLock { entries -> (TraceQueue?, Bool) in
            let old = entries[key]
            guard old != nil || entries.count < Self.countMax else { return (nil, false) }
            old?.expiry.cancel()
            let queue = old?.queue ?? TraceQueue(TraceFilter(key.poll))
            let expiry = Task.detached { [self] in
                if (try? await Task.sleep(for: patience)) != nil { _ = end(key, "abandoned") }
            }
            entries[key] = Entry(queue: queue, expiry: expiry)
            if old == nil { connect(entries) }
            return (queue, old == nil)
        }
        if isNew { audit(key, "started") }
        return queue
    }

    private func end(_ key: Call, _ outcome: String) -> TraceQueue? {
        let entry = entries.withLock { entries -> Entry? in
            defer { connect(entries) }
            return entries.removeValue(forKey: key)
        }
        guard let entry else { return nil }
        entry.expiry.cancel()
        audit(key, outcome)
        return entry.queue
    }

    private func connect(_ entries: [Call: Entry]) {
        let queues = entries.values.map(\.queue)
        guard !queues.isEmpty else { return hub.setTracer(nil) }
        hub.setTracer { record in
            for queue in queues { queue.offer(record) }
        }
    }

    private func audit(_ key: Call, _ outcome: String) {
        let filters = (try? RequestFields(AdminJSON.encode(key.poll), known: TracePoll.fieldNames))?.summary ?? ""
        logger.audit(
            "administration",
            metadata: [
                "action": "\(TransferRoute.trace.action)", "path": "\(TransferRoute.trace.rawValue)", "by": "\(key.by)",
                "from": "\(key.from)", "outcome": "\(outcome)", "target": "\(filters)",
            ])
    }
}
