import AdminDocuments
import Engines
import Fairness
import Telemetry

extension PrometheusMetricsFactory {
    /// No tenant is named, because the metrics need no credentials.
    func registerGate(_ gate: TenantGate, work: WorkGates) {
        registerCollector {
            let figures = gate.figures
            return [
                .gauge(
                    "gate_utilization", "Recent queueing delay as a fraction of the tolerated one; 1 or more is overload.",
                    figures.utilization),
                .gauge("gate_limit", "Load that the gate admits at once, in small requests.", figures.limit),
                .gauge("gate_load", "Load in flight, in small requests.", figures.load),
                .gauge("gate_waiting_requests", "Requests waiting for their tenant's share.", figures.waitingCount),
                .gauge("gate_tenants", "Tenants that were active recently.", figures.tenantCount),
                .counter("gate_delayed_requests", "Requests that had to wait for their tenant's share.", figures.delayedCount),
                .counter(
                    "gate_throttled_requests", "Requests that the gate refused with SlowDown.",
                    figures.throttledCounts.values.reduce(UInt64(0), +)),
                .gauge("gate_waiting_operations", "Costly operations waiting for their account's turn.", work.waitingCount),
                .counter(
                    "gate_throttled_operations", "Costly operations refused because too many were waiting.", work.refusedCount),
            ]
        }
    }
}

extension TenantDocument {
    static func all(_ figures: GateFigures) -> [TenantDocument] {
        Set(figures.requestCounts.keys).union(figures.throttledCounts.keys).map { label in
            TenantDocument(
                label: label, inFlight: figures.requestCounts[label] ?? 0, throttled: figures.throttledCounts[label] ?? 0)
        }
    }
}
