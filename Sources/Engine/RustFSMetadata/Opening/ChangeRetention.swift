package import Engines
import Logging
import MetadataState

/// Has the change feed forget what is older, or more, than the configuration keeps. One node does it for all, so that all keep the same
/// whatever each is configured for.
package struct ChangeRetention: Sendable {
    /// Every change stays for at least one period, so that a burst of writes cannot overtake a reader that keeps up.
    private static let period = Duration.seconds(30)

    private let byteCountMax: UInt64
    private let ageMillisecondsMax: UInt64
    private let logger: Logger
    private let isInCharge: @Sendable () -> Bool

    package init(_ configuration: EngineConfiguration, isInCharge: @escaping @Sendable () -> Bool) {
        byteCountMax = UInt64(configuration.changesByteCountMax)
        ageMillisecondsMax = UInt64(configuration.changesAgeMax.milliseconds)
        logger = configuration.logger
        self.isInCharge = isInCharge
    }

    /// Returns when cancelled.
    package func run(on engine: some CoordinatedEngine) async {
        let start = ContinuousClock.now
        var ages = ChangeAges(ageMillisecondsMax: ageMillisecondsMax)
        var index: UInt64 = 0
        // Every node keeps track, because any may come to be in charge.
        func expired() async throws(EngineError) -> ExpiredChanges {
            index = try await engine.index(of: .eventual)
            return ages.expired(after: UInt64(start.duration(to: .now).milliseconds), index: index, time: engine.time)
        }
        _ = try? await expired()
        while (try? await Task.sleep(for: Self.period)) != nil {
            do throws(EngineError) {
                let earlierIndex = index
                let old = try await expired()
                guard isInCharge(),
                    let position = try await engine.changesStart(
                        keepingByteCount: byteCountMax, without: old, sparingAfter: earlierIndex)
                else { continue }
                try await engine.write(TrimChanges(before: position))
            } catch {
                logger.info("failed to trim the change feed; will retry later", metadata: ["error": "\(error)"])
            }
        }
    }
}
