/// Decides from a series of probes whether a disk returns errors or hangs.
///
/// The verdict moves the leadership and takes a node out of its load balancer, so it changes only on repeated evidence, and a disk
/// that gets any work done does not hang.
package struct DiskHealth: Sendable {
    package enum Fault: Sendable, Equatable {
        case error(String)
        case hang
    }

    /// How often `advance` should be called.
    package static let tick = Duration.milliseconds(500)
    private static let probeInterval = Duration.seconds(1)
    /// The upper bound is as long as an upload waits for a node.
    private static let patience = Duration.milliseconds(2500)...Duration.seconds(10)
    /// So many probes in a row begin an error, or end a fault.
    private static let streakCount = 3

    package private(set) var fault: Fault?
    /// How long the probe in progress has waited with no sign of life from the disk. Nil between probes.
    private var silence: Duration?
    private var sinceProbeStart = probeInterval
    /// A disk that was slow last time gets longer.
    private var silenceMax = patience.lowerBound
    private var errorCount = 0
    private var successCount = 0

    package init() {}

    package var isProbing: Bool { silence != nil }
    /// It has hung for so long that nobody should wait for it.
    package var isStuck: Bool { (silence ?? .zero) >= Self.patience.upperBound }

    /// - Parameter hasProgressed: whether other writes have reached the disk meanwhile.
    package mutating func advance(by elapsed: Duration, hasProgressed: Bool) {
        // If the process was paused, so was the probe.
        let elapsed = min(elapsed, Self.tick * 2)
        sinceProbeStart += elapsed
        guard let before = silence else { return }
        silence = hasProgressed ? .zero : before + elapsed
        if !hasProgressed, before + elapsed >= silenceMax { (fault, successCount) = (.hang, 0) }
    }

    /// - Returns: whether one is due. `endProbe` must then follow.
    package mutating func beginProbe() -> Bool {
        guard !isProbing, sinceProbeStart >= Self.probeInterval || errorCount > 0 || fault != nil else { return false }
        (silence, sinceProbeStart) = (.zero, .zero)
        return true
    }

    package mutating func endProbe(error: String?) {
        guard let waited = silence.take() else { return }
        let wasLate = waited >= silenceMax
        silenceMax = min(max(waited * 3, Self.patience.lowerBound), Self.patience.upperBound)
        errorCount = error == nil ? 0 : errorCount + 1
        successCount = error == nil && !wasLate ? successCount + 1 : 0
        if let error, errorCount >= Self.streakCount { fault = .error(error) }
        if successCount >= Self.streakCount { fault = nil }
    }
}
