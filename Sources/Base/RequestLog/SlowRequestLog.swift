package import Logging
import NIOCore
import Synchronization
package import Telemetry

/// Counts slow requests, and logs where their time went (docs/troubleshooting/slow-requests.md).
///
/// Each phase has its own limit on lines, so a crowd of slow clients cannot hide a slow quorum.
package final class SlowRequestLog: Sendable {
    private struct Tally {
        private static let period = Duration.seconds(10)
        private static let lineCountMax = 10

        var count = 0
        var periodEnd: ContinuousClock.Instant?
        var lineCount = 0
        var leftOutCount = 0

        /// - Returns: how many requests were left out since the last line, or nil if this one is left out too.
        mutating func add(at now: ContinuousClock.Instant) -> Int? {
            count += 1
            if now >= periodEnd ?? now { (periodEnd, lineCount) = (now + Self.period, 0) }
            guard lineCount < Self.lineCountMax else {
                leftOutCount += 1
                return nil
            }
            lineCount += 1
            return exchange(&leftOutCount, with: 0)
        }
    }

    private let threshold: Duration
    private let logger: Logger
    private let tallies = Mutex<[String: Tally]>([:])

    package init(threshold: Duration, logger: Logger) { (self.threshold, self.logger) = (threshold, logger) }

    /// Every series exists from the start, so that `rate` sees its first increase.
    package var samples: [MetricSample] {
        let counts = tallies.withLock { $0.mapValues { $0.count } }
        let names: [String] = Phase.allCases.map { $0.name } + [Phase.otherName]
        return names.map { name in
            MetricSample.counter(
                "slow_requests", "Slow requests, by the phase that delayed them most.", counts[name] ?? 0,
                labels: [("phase", name)])
        }
    }

    package func consider(_ record: RequestRecord, now: ContinuousClock.Instant = .now) {
        let delay = record.delay
        guard Duration.nanoseconds(delay.nanoseconds) >= threshold,
            let leftOutCount = tallies.withLock({ $0[delay.cause, default: Tally()].add(at: now) })
        else { return }
        var fields = Self.fields(of: record)
        fields["phase"] = "\(delay.cause)"
        if leftOutCount > 0 { fields["left_out"] = "\(leftOutCount)" }
        logger.warning("A request was slow", metadata: fields)
    }

    /// Object keys can be private, so they are left to the access log.
    private static func fields(of record: RequestRecord) -> Logger.Metadata {
        let texts: [String: String?] = [
            "request-id": record.requestID, "interface": record.interface.rawValue, "operation": record.operation,
            "bucket": record.bucket, "user": record.user, "from": record.address?.ipAddress, "code": record.error,
        ]
        var fields: Logger.Metadata = [
            "status": "\(record.status)", "duration_ms": "\(record.durationNanoseconds / 1_000_000)",
        ]
        for (name, text) in texts {
            if let text, !text.isEmpty { fields[name] = .string(String(decoding: text.utf8.prefix(256), as: UTF8.self)) }
        }
        var numbers = ["bytes_in": record.receivedByteCount, "bytes_out": record.sentByteCount]
        for phase in record.phases { numbers[phase.name + "_ms"] = phase.nanoseconds / 1_000_000 }
        for (name, number) in numbers where number > 0 { fields[name] = "\(number)" }
        if record.isBrokenOff { fields["broken_off"] = "true" }
        return fields
    }
}
