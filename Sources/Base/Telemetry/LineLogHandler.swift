import Glibc
package import Logging
import TextFormats

/// The log of the server: one line a message, to standard error.
package struct LineLogHandler: LogHandler {
    package var logLevel: Logger.Level
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?

    private let label: String
    private let format: LogLineFormat
    private let write: @Sendable ([UInt8]) -> Void
    /// Milliseconds since 1970.
    private let now: @Sendable () -> Int64

    package init(
        label: String, level: Logger.Level, format: LogLineFormat, writer: LineWriter,
        now: @escaping @Sendable () -> Int64 = LineLogHandler.wallClock
    ) {
        self.init(label: label, level: level, format: format, write: { writer.write(line: $0) }, now: now)
    }

    package init(
        label: String, level: Logger.Level, format: LogLineFormat, write: @escaping @Sendable ([UInt8]) -> Void,
        now: @escaping @Sendable () -> Int64 = LineLogHandler.wallClock
    ) {
        self.label = label
        self.logLevel = level
        self.format = format
        self.write = write
        self.now = now
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var line = LogLine(format: format)
        line.add("time", ISODate.text(milliseconds: UInt64(clamping: now())))
        line.add("level", event.level.rawValue)
        line.add("logger", label)
        line.add("message", event.message.description)
        if let error = event.error { line.add("error", String(describing: error)) }
        var all = metadata
        if let provided = metadataProvider?.get() { all.merge(provided) { $1 } }
        if let own = event.metadata { all.merge(own) { $1 } }
        if !all.isEmpty { line.add("metadata", fields: all.sorted { $0.key < $1.key }.map { ($0.key, $0.value.description) }) }
        write(line.finish())
    }

    package static func wallClock() -> Int64 {
        var time = timespec()
        // It writes one `timespec`.
        unsafe clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}
