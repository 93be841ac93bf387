import Authorization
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

    private final class Handlers: Sendable {
        private let counter: Counter
        private let timer: Metrics.Timer

        init(_ counter: Counter, _ timer: Metrics.Timer) { (self.counter, self.timer) = (counter, timer) }

        func record(since begin: NIODeadline) {
            counter.increment()
            timer.recordNanoseconds((NIODeadline.now() - begin).nanoseconds)
        }
    }

    private let factory: any MetricsFactory
    private let handlers = Mutex<[Outcome: Handlers]>([:])
    /// Those of GetObject, HeadObject and PutObject with status 200. Finding them in `handlers` costs a hash.
    private let get = Mutex<Handlers?>(nil)
    private let head = Mutex<Handlers?>(nil)
    private let put = Mutex<Handlers?>(nil)

    init(factory: any MetricsFactory) { self.factory = factory }

    package static let requests = "rustfs_metadata_s3_requests_total"
    package static let duration = "rustfs_metadata_s3_request_duration_seconds"

    /// - Parameters:
    ///   - operation: its name, which must not come from a client; nil: none could be told.
    ///   - error: the code of the error document.
    ///   - begin: when the request was there, but for what of its body is streamed.
    func record(_ operation: String?, status: HTTPResponseStatus, error: String?, since begin: NIODeadline) {
        find(Outcome(operation: operation ?? "Unknown", status: status.code, error: error)).record(since: begin)
    }

    func record(successOf routed: RoutedOperation?, status: HTTPResponseStatus, since begin: NIODeadline) {
        switch (routed?.operation, status) {
        case (.getObject?, .ok): find(.getObject, keptIn: get).record(since: begin)
        case (.headObject?, .ok): find(.headObject, keptIn: head).record(since: begin)
        case (.putObject?, .ok): find(.putObject, keptIn: put).record(since: begin)
        default: record(routed?.metricsName, status: status, error: nil, since: begin)
        }
    }

    private func find(_ operation: S3Operation, keptIn place: borrowing Mutex<Handlers?>) -> Handlers {
        if let kept = place.withLock({ $0 }) { return kept }
        let found = find(Outcome(operation: operation.name, status: 200, error: nil))
        place.withLock { $0 = found }
        return found
    }

    private func find(_ outcome: Outcome) -> Handlers {
        handlers.withLock { handlers in
            if let known = handlers[outcome] { return known }
            let made = makeHandlers(outcome)
            handlers[outcome] = made
            return made
        }
    }

    private func makeHandlers(_ outcome: Outcome) -> Handlers {
        var dimensions = [("operation", outcome.operation), ("code", "\(outcome.status)")]
        if let error = outcome.error { dimensions.append(("error", error)) }
        return Handlers(
            Counter(label: Self.requests, dimensions: dimensions, factory: factory),
            Metrics.Timer(label: Self.duration, dimensions: [("operation", outcome.operation)], factory: factory)
        )
    }
}
