package import Logging
import Maintenance
package import MetadataState
import Synchronization

/// Applies the lifecycle rules of all buckets, and renews the `TimeMark`. It runs on every node, and acts on the one in charge.
///
/// Its progress is in the replicated state, so a successor goes on where it stopped. Two workers at once do no harm.
package final class LifecycleWorker: Sendable {
    /// What this process has done. The deletions are counted in the replicated state (`LifecycleTotals`).
    package struct Figures: Sendable {
        package var scannedCount: UInt64 = 0
        /// Expired versions that were left because they are locked, counted again in each pass.
        package var lockedCount: UInt64 = 0
        /// Likewise, because the version that replaced them cannot be read.
        package var sparedCount: UInt64 = 0
        package var transitionCount: UInt64 = 0
        package var failureCount: UInt64 = 0
        /// The most scans that were kept from one round of turns to the next.
        package var keptScanCountPeak = 0
    }

    /// What one round of turns leaves for the next.
    private struct Round {
        var stateID: UInt64
        var scans: [String: LifecycleScan] = [:]
        var wasClockOff = false
    }

    /// How often it looks for work, and how long a bucket's turn lasts, so that a large bucket delays no other.
    private let turn: Duration
    /// Scans that are kept between turns, each with its bucket's rules. The others resume from their stored progress.
    private let keptScanCountMax: Int
    /// Looking for work reads a record of every bucket with rules, so an idle worker rests this much longer for each.
    private static let restPerBucket = Duration.microseconds(50)
    /// About a millisecond of reading.
    private static let stepRecordCount = 1000
    /// Clients' writes wait while a step is applied, so steps are smaller and rests longer while there are any.
    private static let pace = (idle: (cost: 500, rest: 1), busy: (cost: 32, rest: 4))
    /// How long a successor counts as readable after it was probed.
    private static let probeLifetime = Duration.seconds(10)
    /// A clock that is further from the time that deadlines follow needs an operator.
    package static let clockGapMillisecondsMax: UInt64 = 600_000

    package let day: LifecycleDay
    private let logger: Logger
    private let skips: @Sendable (String) -> Bool
    private let checkKey: KeyCheck
    private let counted = Mutex(Figures())
    /// The last step's successors that were found readable, and when. The versions behind a large one take many steps.
    private let readable = Mutex<[Replacement: ContinuousClock.Instant]>([:])
    private let nextWarning = Mutex(ContinuousClock.now)

    package var figures: Figures { counted.withLock { $0 } }

    /// - Parameter skips: the buckets that this node must leave alone.
    package init(
        day: LifecycleDay = .real, logger: Logger, skips: @escaping @Sendable (String) -> Bool = { _ in false },
        checkKey: @escaping KeyCheck = { _ in nil }, turn: Duration = .seconds(1), keptScanCountMax: Int = 64
    ) {
        (self.day, self.logger, self.skips, self.checkKey) = (day, logger, skips, checkKey)
        (self.turn, self.keptScanCountMax) = (turn, keptScanCountMax)
    }

    /// A step gives each due bucket one turn. Followers run it too, to keep the `TimeMark` in memory.
    package func worker(on engine: some CoordinatedEngine) -> Worker {
        Worker("lifecycle", WorkerSchedule(every: turn), unit: "records", state: Round(stateID: engine.stateID)) {
            [self] round, context in
            // A restored state has its own progress.
            var scans = exchange(&round.stateID, with: engine.stateID) == round.stateID ? round.scans : [:]
            var unfinished: [String: LifecycleScan] = [:]
            var hasFailed = false
            func fail(_ error: EngineError) {
                guard !Task.isCancelled, engine.isInCharge else { return }
                hasFailed = true
                context.fail("\(error)")
                counted.withLock { $0.failureCount += 1 }
                logger.warning("A lifecycle pass was interrupted; will retry", metadata: ["error": "\(error)"])
            }
            var due: (names: [String], bucketCount: Int) = ([], 0)
            do throws(EngineError) { due = try await dueBuckets(engine, &round.wasClockOff) } catch {
                // An engine that is starting, stopping or without a quorum says so itself.
                if error.code == .corruption || error.code == .ioError { fail(error) }
            }
            for name in due.names where !Task.isCancelled && engine.isInCharge {
                do throws(EngineError) { unfinished[name] = try await takeTurn(in: name, scans[name], engine, context) } catch {
                    // The rules have changed, the bucket is gone, or lifecycle is paused.
                    if ![.accessChanged, .noSuchBucket, .preconditionFailed].contains(error.code) { fail(error) }
                }
                if unfinished.count > keptScanCountMax { unfinished[name] = nil }
            }
            scans = unfinished
            counted.withLock { [count = scans.count] in $0.keptScanCountPeak = max($0.keptScanCountPeak, count) }
            let rest: Duration = Self.restPerBucket * due.bucketCount
            round.scans = scans
            return scans.isEmpty ? .wait(rest + (hasFailed ? turn * 5 : turn)) : .again
        }
    }

    private func dueBuckets(
        _ engine: some CoordinatedEngine, _ wasClockOff: inout Bool
    ) async throws(EngineError) -> (names: [String], bucketCount: Int) {
        let mark = try await engine.read(.eventual) { reader throws(MetadataReadError) in try reader.metadata.timeMark() }
        let (passed, time) = (engine.passed(stored: mark), engine.time)
        guard passed > 0, engine.isInCharge else { return ([], 0) }
        guard let mark else {
            // Outside copies are deleted by the time too, and without a mark nothing would reveal a gap.
            if try engine.publication.view().outside != nil { try await engine.write(MarkTime(TimeMark(milliseconds: passed))) }
            return ([], 0)
        }
        let isClockOff = max(time.now, mark.milliseconds) > passed + Self.clockGapMillisecondsMax
        if isClockOff, !wasClockOff {
            logger.warning(
                "Expiry and the end of retentions are delayed because the clock is in doubt; see `rustfs-admin lifecycle status`"
            )
        }
        wasClockOff = isClockOff
        let renewed =
            engine.hasOneClock
            ? mark.renewed(passed: engine.deadlines.reached(passed: passed), latest: nil)
            : mark.renewed(passed: passed, latest: time.latest)
        if let renewed {
            try await engine.write(MarkTime(renewed))
        }
        return try await engine.scan(.eventual) { [day, skips] reader throws(MetadataReadError) in
            var due: (names: [String], bucketCount: Int) = ([], 0)
            if try reader.metadata.lifecycleState().isPaused { return due }
            try reader.metadata.forEachLifecycleProgress { progress in
                due.bucketCount += 1
                if progress.place.isDue(at: passed, day: day), !skips(progress.bucket) { due.names.append(progress.bucket) }
            }
            return due
        }
    }

    /// Registers the outside stores that these transitions are the first to use. Returns one for which that failed.
    private func firstUnusableStore(of found: [LifecycleScan.Finding], _ engine: some CoordinatedEngine) async -> String? {
        for store in Set(found.filter { $0.item.kind == .transition }.map(\.item.store)) {
            guard (try? engine.publication.view())?.outside?[store: store] == nil else { continue }
            if (try? await engine.verifiedStore(store)) == nil { return store }
        }
        return nil
    }

    /// Leaves out the versions whose successors cannot be read. The next pass looks at them again.
    private func sparingLastCopies(
        _ step: ExpireObjects, _ engine: some CoordinatedEngine
    ) async throws(EngineError) -> ExpireObjects {
        let replacements = step.items.map { item -> Replacement? in
            guard item.kind == .noncurrent, let successor = item.successor else { return nil }
            return Replacement(in: step.bucket, of: item.key, by: .successor(successor))
        }
        let (needed, oldest) = (Set(replacements.compactMap { $0 }), ContinuousClock.now - Self.probeLifetime)
        var known = readable.withLock { $0 }.filter { needed.contains($0.key) && $0.value > oldest }
        let unknown = Array(needed.subtracting(known.keys))
        let failures = try await engine.probe(unknown, checkKey: checkKey)
        for replacement in unknown where failures[replacement] == nil { known[replacement] = .now }
        readable.withLock { [known] in $0 = known }
        guard let reason = failures.values.first else { return step }
        var rest = step
        rest.items = zip(step.items, replacements).filter { $0.1.flatMap { failures[$0] } == nil }.map(\.0)
        let count = step.items.count - rest.items.count
        counted.withLock { $0.sparedCount += UInt64(count) }
        guard nextWarning.withLock({ $0 <= .now }) else { return rest }
        nextWarning.withLock { $0 = .now + .seconds(60) }
        logger.warning(
            "Expired versions are kept, because the versions that replaced them cannot be read",
            metadata: ["reason": "\(reason)"])
        return rest
    }

    /// - Returns: the scan, if the pass is not finished.
    private func takeTurn(
        in name: String, _ earlier: LifecycleScan?, _ engine: some CoordinatedEngine, _ context: WorkerContext
    ) async throws(EngineError) -> LifecycleScan? {
        let end = context.clock.now + turn
        var (scan, pace) = (earlier, Self.pace.busy)
        var stores = engine.storesByClass
        var expectedIndex = engine.publication.appliedIndex ?? 0
        while !Task.isCancelled {
            let (start, passed) = (context.clock.now, engine.passedMilliseconds)
            // With a time that is unknown or has gone back, the rest of the pass would find too little.
            guard passed > 0, passed >= day.start(of: scan?.place.startedMilliseconds ?? 0) else { return nil }
            let step = try await engine.scan(.eventual) {
                [scan, pace, day, stores] reader throws(MetadataReadError) -> (LifecycleScan, [LifecycleScan.Finding])? in
                var scan = scan
                if scan == nil {
                    scan = try LifecycleScan.due(in: name, reader.metadata, passed: passed, day: day)
                    scan?.stores = stores
                }
                guard var scan else { return nil }
                let found = try scan.step(
                    reader.metadata, passed: passed, recordCountMax: Self.stepRecordCount, costMax: pace.cost)
                return (scan, found)
            }
            guard let (next, found) = step else { return nil }
            if let store = await firstUnusableStore(of: found, engine) {
                // The step is repeated without it, so that expirations do not wait for a store.
                stores = (scan?.stores ?? stores).filter { $0.value != store }
                scan?.stores = stores
                continue
            }
            counted.withLock { [scan] in
                $0.scannedCount += next.scannedCount - (scan?.scannedCount ?? 0)
                $0.lockedCount += next.lockedCount - (scan?.lockedCount ?? 0)
            }
            context.advance(by: next.scannedCount - (scan?.scannedCount ?? 0))
            scan = next
            let isLast = next.isDone || start >= end
            if isLast || !found.isEmpty {
                try await engine.write(sparingLastCopies(next.request(found, passed: passed), engine))
                expectedIndex += 1
                let transitionCount = found.count { $0.item.kind == .transition }
                counted.withLock { $0.transitionCount += UInt64(transitionCount) }
            }
            if next.isDone, !next.strandedClasses.isEmpty {
                counted.withLock { $0.failureCount += 1 }
                logger.warning(
                    "Transitions wait for the next lifecycle pass, because this node has no usable outside store for their class",
                    metadata: ["classes": "\(next.strandedClasses.sorted().joined(separator: ", "))"])
            }
            if isLast { return next.isDone ? nil : next }
            try? await context.clock.sleep(for: min(start.duration(to: context.clock.now) * pace.rest, turn))
            let index = engine.publication.appliedIndex ?? 0
            pace = index > expectedIndex ? Self.pace.busy : Self.pace.idle
            expectedIndex = index
        }
        return nil
    }
}

extension CoordinatedEngine {
    /// For `LifecycleScan.stores`.
    package var storesByClass: [String: String] {
        Dictionary(outside.settings.stores.compactMap { store in store.storageClass.map { ($0, store.name) } }) { first, _ in
            first
        }
    }
}
