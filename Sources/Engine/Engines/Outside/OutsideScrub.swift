package import Logging
package import MetadataState
import Synchronization

/// Compares each outside store with the records, daily on the node in charge and on demand on any node. It never deletes.
package final class OutsideScrub: Sendable {
    package struct Finding: Hashable, Sendable {
        package enum Kind: String, Sendable {
            case missing, damaged, stray
        }

        package var kind: Kind
        package var key: String
        /// As `bucket/key`. Nil for a stray, for a part of an unfinished upload, and for a body that versions have shared.
        package var object: String?
        /// If the cluster has released the copy: the newest claim that still needs it.
        package var claim: String?
    }

    package struct Report: Sendable {
        /// For each kind, so that strays cannot hide losses.
        private static let findingCountMax: UInt64 = 1000

        package var finishedMilliseconds: UInt64 = 0
        package var copyCount: UInt64 = 0
        /// This and the following count segments.
        package var readCount: UInt64 = 0
        package var missingCount: UInt64 = 0
        package var damagedCount: UInt64 = 0
        package var strayCount: UInt64 = 0
        package var findings: [Finding] = []

        mutating func add(_ finding: Finding) {
            let count: WritableKeyPath<Report, UInt64> =
                switch finding.kind {
                case .missing: \.missingCount
                case .damaged: \.damagedCount
                case .stray: \.strayCount
                }
            self[keyPath: count] += 1
            if self[keyPath: count] <= Self.findingCountMax { findings.append(finding) }
        }
    }

    /// How often it looks whether a scrub is due. A node that keeps restarting does not keep listing the store.
    private static let pause = Duration.seconds(600)

    private let engine: any CoordinatedEngine
    private let logger: Logger
    private let reports = Mutex<[String: Report]>([:])

    /// This node's last report, by the name of the store.
    package var figures: [String: Report] { reports.withLock { $0 } }

    package init(_ engine: any CoordinatedEngine, logger: Logger) {
        (self.engine, self.logger) = (engine, logger)
    }

    /// One worker scrubs the stores in turn. There is none if no store is configured.
    package var workers: [Worker] {
        let settings = engine.outside.settings
        let schedule = WorkerSchedule(every: Self.pause, delay: Self.pause)
        let worker = Worker("outside-scrub", schedule, unit: "copies", state: [String: ContinuousClock.Instant]()) {
            [self] due, context in
            for store in settings.stores.map(\.name) where due[store].map({ $0 <= context.clock.now }) ?? true {
                // A node that has reported findings looks again, or its alert would outlast them.
                guard engine.isInCharge || figures[store]?.findings.isEmpty == false,
                    (try? engine.publication.view().outside?[store: store]) != nil
                else { continue }
                do throws(EngineError) {
                    _ = try await scrub(store)
                    due[store] = context.clock.now + .milliseconds(settings.day.milliseconds)
                } catch {
                    guard context.isActive else { break }
                    context.fail("\(error)")
                    logger.warning(
                        "The scrub of an outside store was interrupted; will retry",
                        metadata: ["store": "\(store)", "error": "\(error)"])
                }
            }
            return .idle
        }
        return settings.stores.isEmpty ? [] : [worker]
    }

    package func scrub(_ store: String) async throws(EngineError) -> Report {
        var pass = OutsideScrubPass(engine, try await engine.verifiedStore(store, afresh: true), named: store)
        let report = try await pass.run()
        // If the bucket was swapped meanwhile, nothing is lost.
        _ = try await engine.verifiedStore(store, afresh: true)
        reports.withLock { $0[store] = report }
        if report.missingCount + report.damagedCount > 0 {
            logger.error(
                "An outside store has missing or damaged segments; see `rustfs-admin store scrub`",
                metadata: ["store": "\(store)", "missing": "\(report.missingCount)", "damaged": "\(report.damagedCount)"])
        }
        return report
    }
}
