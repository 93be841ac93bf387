package import Logging
import Synchronization

/// The newest audit lines of this process, in memory, whatever the level of the log is. Any thread.
package final class AuditTrail: Sendable {
    package struct Entry: Encodable, Sendable {
        /// In milliseconds since 1970.
        package var time: Int64
        package var message: String
        package var fields: [String: String]
    }

    /// When it is full, whoever has repeated one thing most loses a line. So nobody can push the others out.
    private struct Kept {
        var entries: [(kind: Int, entry: Entry)] = []
        var counts: [Int: Int] = [:]

        mutating func add(_ entry: Entry) {
            let kind = [entry.message, entry.fields["by"], entry.fields["action"]].map { Array(($0 ?? "").utf8) }.hashValue
            entries.append((kind, entry))
            counts[kind, default: 0] += 1
            guard entries.count > entryCountMax, let most = counts.values.max(),
                let oldest = entries.firstIndex(where: { counts[$0.kind] == most })
            else { return }
            counts[entries.remove(at: oldest).kind] = most > 1 ? most - 1 : nil
        }
    }

    package static let entryCountMax = 1000
    /// Of a field: clients choose some of them.
    private static let byteCountMax = 512
    fileprivate static let source = "audit"

    private let kept = Mutex(Kept())

    package init() {}

    /// The newest first.
    package var entries: [Entry] { kept.withLock { $0.entries.reversed().map(\.entry) } }

    /// Writes to `log`, where audit lines appear whatever its level is, and also keeps those here.
    package func handler(with log: any LogHandler) -> any LogHandler {
        MultiplexLogHandler([log, Handler(trail: self, quietLog: log.logLevel > .notice ? log : nil)])
    }

    private struct Handler: LogHandler {
        let trail: AuditTrail
        /// The log, if its level keeps notices from reaching it.
        let quietLog: (any LogHandler)?
        var logLevel = Logger.Level.notice
        var metadata: Logger.Metadata = [:]

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            guard event.source == AuditTrail.source else { return }
            quietLog?.log(event: event)
            let fields = (event.metadata ?? [:]).mapValues { value in
                String(decoding: value.description.utf8.prefix(AuditTrail.byteCountMax), as: UTF8.self)
            }
            let entry = Entry(time: LineLogHandler.wallClock(), message: event.message.description, fields: fields)
            trail.kept.withLock { $0.add(entry) }
        }
    }
}

extension Logger {
    /// A notice of who did what, or was refused.
    package func audit(_ message: Message, metadata: Metadata) {
        notice(message, metadata: metadata, source: AuditTrail.source)
    }
}
