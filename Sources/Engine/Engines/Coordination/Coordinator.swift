import KeyValueStore
package import Logging
package import MetadataState

/// The background work for leases, parts, external bodies, request ids, allowances and outside stores, and the reads that go with them.
/// Every node runs one.
package final class Coordinator: Sendable {
    package let engine: any CoordinatedEngine
    package let leases: LeaseService
    package let mover: OutsideMover
    package let collector: OutsideCollector
    package let scrub: OutsideScrub
    private let logger: Logger
    private let isInCharge: @Sendable () -> Bool

    package init(_ engine: any CoordinatedEngine, logger: Logger, isInCharge: @escaping @Sendable () -> Bool) {
        (self.engine, self.logger, self.isInCharge) = (engine, logger, isInCharge)
        leases = LeaseService(engine, logger: logger, isInCharge: isInCharge)
        mover = OutsideMover(engine, logger: logger, isInCharge: isInCharge)
        collector = OutsideCollector(engine, logger: logger, isInCharge: isInCharge)
        scrub = OutsideScrub(engine, logger: logger, isInCharge: isInCharge)
    }

    /// See `MetadataReader.releasedBodies`. The read is linearizable, because a body that is used again leaves the queue.
    package func releasedBodies(
        of bucket: BucketReference, after id: UInt64, countMax: Int
    ) async throws(EngineError) -> (bodies: [ReleasedBody], queueLength: UInt64) {
        try await engine.requireCoordination()
        return try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            try reader.metadata.releasedBodies(
                of: bucket.name, account: try reader.bucket(bucket).owner.canonicalID, after: id, countMax: countMax)
        }
    }

    /// The replies to a request that has been made, or nil.
    package func replies(to token: IdempotencyToken) async throws(EngineError) -> [MetadataReply]? {
        let record = try await engine.read(.linearizable) { reader throws(MetadataReadError) in
            try reader.metadata.request(token)
        }
        guard let record else { return nil }
        guard record.parameters == token.parameters else { throw EngineError(.idempotencyMismatch) }
        return record.replies.isEmpty ? nil : record.replies
    }

    /// Returns when cancelled.
    package func run() async {
        async let keeping: Void = leases.run()
        async let moving: Void = mover.run()
        async let collecting: Void = collector.run()
        async let scrubbing: Void = scrub.run()
        async let counting: Void = repeatedly(every: .seconds(1), countExternalBodies)
        async let tidying: Void = repeatedly(every: .seconds(1), runPartTasks)
        async let linking: Void = repeatedly(every: .seconds(10), linkManifests)
        async let weighing: Void = repeatedly(every: .seconds(1), countMetadata)
        await repeatedly(every: .milliseconds(RequestRecord.retentionMilliseconds / 2), forgetRequests)
        _ = await (keeping, weighing, moving, collecting, scrubbing, tidying, linking, counting)
    }

    private var isActive: Bool { !Task.isCancelled && isInCharge() && engine.canStore(.coordination) }

    private func repeatedly(every pause: Duration, _ work: () async throws(EngineError) -> Void) async {
        var hasFailed = false
        while !Task.isCancelled {
            do throws(EngineError) {
                try await work()
                hasFailed = false
            } catch {
                if isActive, !exchange(&hasFailed, with: true) {
                    logger.warning(
                        "Background work on the metadata was interrupted; will retry", metadata: ["error": "\(error)"])
                }
            }
            try? await Task.sleep(for: pause)
        }
    }

    private func countExternalBodies() async throws(EngineError) {
        while isActive {
            let start = ContinuousClock.now
            let state = try await engine.read(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.coordination()
            }
            guard state?.censusKey.isEmpty == false else { return }
            try await engine.writeUntilCancelled(CountExternalBodies())
            try? await Task.sleep(for: min(start.duration(to: .now) * 2, .seconds(1)))
        }
    }

    private func runPartTasks() async throws(EngineError) {
        var last: PartTask.ID?
        while isActive, engine.canStore(.partLists) {
            let start = ContinuousClock.now
            let tasks = try await engine.scan(.eventual) { [last] reader throws(MetadataReadError) in
                try reader.metadata.partTasks(after: last)
            }
            if tasks.isEmpty { return }
            try await engine.writeUntilCancelled(TidyParts.run(tasks))
            last = tasks.first
            try? await Task.sleep(for: min(start.duration(to: .now), .milliseconds(50)))
        }
    }

    /// Once a day, because a restore can bring back the manifests of an earlier release.
    private func linkManifests() async throws(EngineError) {
        var next: [UInt8]? = KeySchema.firstManifest
        while let key = next {
            guard isActive, engine.canStore(.partLists) else { return }
            let start = ContinuousClock.now
            let found = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.unlistedManifest(from: key)
            }
            if let request = found.request { try await engine.writeUntilCancelled(request) }
            next = found.next
            try? await Task.sleep(for: min(start.duration(to: .now) * 4, .seconds(1)))
        }
        try? await Task.sleep(for: .seconds(86_400))
    }

    private func countMetadata() async throws(EngineError) {
        guard isActive, engine.canStore(.allowances) else { return }
        let (view, due) = try await engine.scan(.eventual) {
            reader throws(MetadataReadError) -> (EngineView, [MetadataCensus]) in
            do throws(MetadataStoreFailure) {
                return (reader.view, try MetadataCensus.all(in: reader.view.snapshot, counted: false))
            } catch { throw .failed(error.metadataError) }
        }
        for var census in due {
            while !census.isDone {
                guard isActive else { return }
                let (start, before) = (ContinuousClock.now, census)
                census = try await engine.scan(.eventual) { _ throws(MetadataReadError) -> MetadataCensus in
                    var next = before
                    do throws(MetadataStoreFailure) { try next.step(view.snapshot) } catch {
                        throw .failed(error.metadataError)
                    }
                    return next
                }
                try? await Task.sleep(for: min(start.duration(to: .now), .seconds(1)))
            }
            try await engine.writeUntilCancelled(census.result)
        }
    }

    private func forgetRequests() async throws(EngineError) {
        var next: [UInt8]? = KeySchema.requestPrefix
        while let key = next, isActive {
            let (start, passed) = (ContinuousClock.now, engine.time.earliest)
            let found = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.expiredRequests(from: key, at: passed)
            }
            if !found.requests.isEmpty { try await engine.writeUntilCancelled(ForgetRequests(requests: found.requests)) }
            next = found.next
            // A third of a page has expired if the passes keep up. Otherwise they must not rest, since the writers do not.
            if found.requests.count > 500 { continue }
            try? await Task.sleep(for: min(start.duration(to: .now), .seconds(1)))
        }
    }
}
