package import AdminDocuments
import Engines
import NIOHTTP1
package import Telemetry

extension AdminRoute {
    static let listWorkers = AdminRoute(.GET, "/workers", action: "list-workers", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try call.node.workers())
    }
}

/// These read no store, so they also work while the store is the problem.
extension AdministeredNode {
    package func workers() -> WorkerListDocument { WorkerListDocument(workers: engine.workers.statuses.map(\.document)) }

    package func workerSamples() -> [MetricSample] { engine.workers.statuses.flatMap(\.samples) }
}

extension WorkerStatus {
    fileprivate var document: WorkerDocument {
        func milliseconds(_ age: Duration) -> UInt64 { UInt64(max(0, age / .milliseconds(1))) }
        var document = WorkerDocument(name: name, state: state.rawValue)
        (document.done, document.unit, document.passPercent) = (
            unit == nil ? nil : doneCount, unit, passRatio.map { Int($0 * 100) }
        )
        (document.failures, document.lastError) = (failureCount, lastError)
        document.lastSuccessAgeMs = sinceSuccess.map(milliseconds)
        document.lastErrorAgeMs = sinceError.map(milliseconds)
        return document
    }

    fileprivate var samples: [MetricSample] {
        let labels = [("worker", name)]
        var samples: [MetricSample] = [
            .flag(
                "worker_stuck", "1 if the worker has been failing or without progress for too long.", state == .stuck,
                labels: labels),
            .counter("worker_failures", "Failed attempts of the worker.", failureCount, labels: labels),
        ]
        if let unit {
            samples.append(
                .counter("worker_progress", "Work that the worker has completed.", doneCount, labels: labels + [("unit", unit)])
            )
        }
        for (event, age) in [("success", sinceSuccess), ("error", sinceError)] {
            guard let age else { continue }
            let seconds: Double = age / .seconds(1)
            samples.append(
                .gauge("worker_last_\(event)_age_seconds", "Time since the worker's last \(event).", seconds, labels: labels))
        }
        return samples
    }
}
