import Metrics
import NIOCore
import NIOHTTP1
import Synchronization

/// Requests by operation and outcome, for Prometheus:
///
///     rustfs_metadata_s3_requests_total{operation="GetObject",code="404",error="NoSuchKey"}
///     rustfs_metadata_s3_request_duration_seconds{operation="GetObject"}
///
/// Names of operations and errors are those of the references of S3, IAM and STS; `error` is missing where there is none.
/// A request that is none of an operation has the operation `Unknown`. So the sets of labels are bounded by what the service
/// has. Any thread.
package final class S3Metrics: Sendable {
    private struct Outcome: Hashable {
        var operation: String
        var status: UInt
        var error: String?
    }

    private let factory: any MetricsFactory
    private let handlers = Mutex<[Outcome: (Counter, Metrics.Timer)]>([:])

    init(factory: any MetricsFactory) { self.factory = factory }

    package static let requests = "rustfs_metadata_s3_requests_total"
    package static let duration = "rustfs_metadata_s3_request_duration_seconds"

    /// - Parameters:
    ///   - operation: its name, which must not come from a client; nil: none could be told.
    ///   - error: the code of the error document.
    ///   - begin: when the request was there, but for what of its body is streamed.
    func record(_ operation: String?, status: HTTPResponseStatus, error: String?, since begin: NIODeadline) {
        let outcome = Outcome(operation: operation ?? "Unknown", status: status.code, error: error)
        let (counter, timer) = handlers.withLock { handlers in
            if let known = handlers[outcome] { return known }
            let made = makeHandlers(outcome)
            handlers[outcome] = made
            return made
        }
        counter.increment()
        timer.recordNanoseconds((NIODeadline.now() - begin).nanoseconds)
    }

    private func makeHandlers(_ outcome: Outcome) -> (Counter, Metrics.Timer) {
        var dimensions = [("operation", outcome.operation), ("code", "\(outcome.status)")]
        if let error = outcome.error { dimensions.append(("error", error)) }
        return (
            Counter(label: Self.requests, dimensions: dimensions, factory: factory),
            Metrics.Timer(label: Self.duration, dimensions: [("operation", outcome.operation)], factory: factory)
        )
    }
}
