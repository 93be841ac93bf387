import Engines
import Fairness
import GRPCServer
import HTTP1Server
import Logging
import MetadataState
import ServerSettings
import Synchronization

/// Passes the tenants' weights on to the queues, and tells the endpoints when the node drains or is cut off.
struct Balancing<Engine: ServedEngine>: Sendable {
    private static var interval: Duration { .milliseconds(200) }
    /// A gRPC client may be sent straight back by a load balancer that has not noticed the drain yet, so it is told again.
    private static var reminderInterval: Duration { .seconds(5) }

    let engine: Engine
    let gate: TenantGate
    /// Gives weights by id too, from those by label.
    let addingIDs: @Sendable ([String: Int]) -> [String: Int]
    let s3: HTTPServer
    let grpc: (server: GRPCServer, health: GRPCHealth)?
    let logger: Logger
    let isStopping: @Sendable () -> Bool

    var worker: Worker {
        let first = (isServing: true, isDraining: false, time: engine.workers.clock.now)
        let applied = Mutex<(weights: [String: Int], version: CommitPosition?)>(([:], nil))
        return Worker("balancing", WorkerSchedule(every: Self.interval), state: first) { told, context in
            // A weight also applies to a user who gets its name later.
            let newest = (weights: engine.tenantWeights, version: engine.publication.accessRecords.version)
            if applied.withLock({ exchange(&$0, with: newest) }) != newest {
                gate.setWeights(newest.weights)
                engine.gates.weights.set(addingIDs(newest.weights))
            }
            let isDraining = await engine.isDraining() || isStopping()
            let isServing = !isDraining && !engine.publication.isCutOff
            if isServing != told.isServing { grpc?.health.setAll(isServing ? .serving : .notServing) }
            told.isServing = isServing
            let hasChanged = isDraining != told.isDraining
            guard hasChanged || isDraining && context.clock.now - told.time >= Self.reminderInterval else { return .idle }
            if hasChanged { logger.notice(isDraining ? "The node is draining" : "The node is no longer draining") }
            grpc?.server.setDraining(isDraining)
            s3.setDraining(isDraining)
            told = (isServing, isDraining, context.clock.now)
            return .idle
        }
    }
}

extension GateSettings {
    /// - Returns: nil: the configuration turns the gate off.
    init?(_ configuration: ServerConfiguration) {
        let limits = configuration.s3.limits
        guard limits.overloadDelayMilliseconds > 0 else { return nil }
        self.init()
        delayMilliseconds = UInt64(limits.overloadDelayMilliseconds)
        waitMilliseconds = UInt64(limits.overloadWaitMilliseconds)
    }
}
