import Engines
import MetadataState

/// Has the change feed forget what is older, or more, than the configuration keeps. One node does it for all, so that all keep the same
/// whatever each is configured for.
struct ChangeRetention: Sendable {
    /// Every change stays for at least one period, so that a burst of writes cannot overtake a reader that keeps up.
    private static let period = Duration.seconds(30)

    private let byteCountMax: UInt64
    private let ageMillisecondsMax: UInt64

    init(_ configuration: EngineConfiguration) {
        byteCountMax = UInt64(configuration.changesByteCountMax)
        ageMillisecondsMax = UInt64(configuration.changesAgeMax.milliseconds)
    }

    /// Every node tracks the ages of the changes, because any may become the leader.
    func worker(on engine: some CoordinatedEngine) -> Worker {
        let start = engine.workers.clock.now
        let unseen = (ages: ChangeAges(ageMillisecondsMax: ageMillisecondsMax), index: UInt64?.none)
        return Worker("change-retention", WorkerSchedule(every: Self.period), state: unseen) { seen, context in
            let index = try await engine.index(of: .eventual)
            let elapsed = UInt64(start.duration(to: context.clock.now).milliseconds)
            let old = seen.ages.expired(after: elapsed, index: index, time: engine.time)
            guard let earlierIndex = exchange(&seen.index, with: index), engine.isInCharge,
                let position = try await engine.changesStart(
                    keepingByteCount: byteCountMax, without: old, sparingAfter: earlierIndex)
            else { return .idle }
            try await engine.write(TrimChanges(before: position))
            return .idle
        }
    }
}
