import Fairness
import GRPCServer
import HTTP1Server
import Logging
import ServerSettings

/// Passes the tenants' weights on to the gate, and tells the endpoints when the node drains.
struct Balancing<Engine: ServedEngine>: Sendable {
    private static var interval: Duration { .milliseconds(200) }
    /// A gRPC client may be sent straight back by a load balancer that has not noticed the drain yet, so it is told again.
    private static var reminderInterval: Duration { .seconds(5) }

    let engine: Engine
    let gate: TenantGate
    let s3: HTTPServer
    let grpc: (server: GRPCServer, health: GRPCHealth)?
    let logger: Logger
    let isStopping: @Sendable () -> Bool

    /// Runs until it is cancelled.
    func run() async {
        var wasDraining = false
        var toldAt = ContinuousClock.now
        repeat {
            gate.setWeights(engine.tenantWeights)
            let isDraining = await engine.isDraining() || isStopping()
            let hasChanged = isDraining != wasDraining
            guard hasChanged || isDraining && ContinuousClock.now - toldAt >= Self.reminderInterval else { continue }
            if hasChanged { logger.notice(isDraining ? "The node is draining" : "The node is no longer draining") }
            grpc?.health.setAll(isDraining ? .notServing : .serving)
            grpc?.server.setDraining(isDraining)
            s3.setDraining(isDraining)
            (wasDraining, toldAt) = (isDraining, ContinuousClock.now)
        } while (try? await Task.sleep(for: Self.interval)) != nil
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
