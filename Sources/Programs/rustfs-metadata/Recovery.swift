import Glibc
import Logging
import NIOPosix
import Replication
import Synchronization
import Telemetry

/// Why an engine takes no more writes, and what helps.
struct EngineStop: Sendable {
    var reason: String
    var remedy: StopRemedy
}

/// Brings a node back that has stopped for lack of space or file descriptors: waits until there are some, and restarts the program.
/// A promotion and a reader that must join anew need the same restart.
final class Recovery: Sendable {
    /// For the requests in flight. New ones are refused meanwhile, so this is shorter than for a shutdown.
    static let graceDuration = Duration.seconds(3)
    /// If closing takes longer, the program restarts without it, which loses nothing that was acknowledged.
    private static let closingDurationMax = Duration.seconds(30)
    private static let interval = Duration.seconds(1)

    private let restart: SelfRestart
    private let stopSignal: StopSignal
    private let probe: ResourceProbe
    private let configurationFault: @Sendable () -> String?
    private let logger: Logger
    private let obstacle = Mutex<String?>(nil)
    private let restarting = Atomic<Bool>(false)

    /// - Parameter configurationFault: why a new run would not get the configuration; nil: it would. It may block.
    init(
        _ restart: SelfRestart, stop: StopSignal, probe: ResourceProbe, configurationFault: @escaping @Sendable () -> String?,
        logger: Logger
    ) {
        self.restart = restart
        stopSignal = stop
        self.probe = probe
        self.configurationFault = configurationFault
        self.logger = logger
    }

    /// The node is being closed in order to start again.
    var isRestarting: Bool { restarting.load(ordering: .relaxed) }

    /// Why a supervisor should restart the node; nil: it works, will recover by itself, or would gain nothing.
    func livenessFault(after stop: EngineStop?) -> String? {
        guard let stop else { return nil }
        switch stop.remedy {
        case .restart: return stop.reason
        case .reopening, .promotion: return obstacle.withLock { $0 }.map { "\(stop.reason); \($0)" }
        case .intervention: return nil
        }
    }

    /// Returns when the server is told to stop, or when it is time to restart.
    func watch(_ engine: some ServedEngine) async {
        try? await stopSignal.cancelling { [self] in
            while true {
                if let stop = await engine.fault(), stop.remedy == .reopening || stop.remedy == .promotion {
                    return try await prepare(after: stop.reason, isPromotion: stop.remedy == .promotion)
                }
                try await Task.sleep(for: Self.interval)
            }
        }
    }

    /// Runs the node, and restarts the program if that is why `node` has ended.
    func supervise(_ node: () async throws -> Void) async throws {
        do {
            try await node()
        } catch {
            // A first start that fails tells whoever started it. After a restart nobody is watching, and the disk may be full again.
            guard restart.count > 0, StopRemedy(failure: "\(error)") == .reopening else { throw error }
            let reason = "\(error)"
            try? await stopSignal.cancelling { [self] in try await prepare(after: reason) }
        }
        if isRestarting, !stopSignal.hasArrived { restart.execute() }
    }

    /// Returns when a restart can succeed.
    private func prepare(after reason: String, isPromotion: Bool = false) async throws {
        if StopRemedy(failure: reason) == .reopening {
            logger.warning(
                "Storage has run out of space or file descriptors; the server will restart itself when enough are available",
                metadata: ["reason": "\(reason)"])
        }
        if !isPromotion { try await Task.sleep(for: restart.delay) }
        var logged: String?
        while true {
            let (shortage, fault) = try await NIOThreadPool.singleton.runIfActive { [self] in
                let shortage = probe.shortage()
                return (shortage, shortage == nil ? configurationFault() : nil)
            }
            obstacle.withLock { $0 = fault }
            guard let lacking = shortage ?? fault else { break }
            if lacking != logged { logger.warning("The restart is waiting for resources", metadata: ["for": "\(lacking)"]) }
            logged = lacking
            try await Task.sleep(for: Self.interval)
        }
        logger.notice("The server is restarting itself", metadata: ["restarts": "\(restart.count + 1)", "reason": "\(reason)"])
        restarting.store(true, ordering: .relaxed)
        Task { [self] in
            try? await Task.sleep(for: Self.closingDurationMax)
            logger.error("The stores did not close in time")
            if stopSignal.hasArrived {
                LogBacklog.standardError.flush()
                _exit(1)
            }
            restart.execute()
        }
    }
}
