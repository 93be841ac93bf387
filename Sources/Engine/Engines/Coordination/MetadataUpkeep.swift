import KeyValueStore
import Maintenance
import MetadataState

/// The leader's workers that finish what log entries have left for later. Each step handles one page.
package struct MetadataUpkeep: Sendable {
    private struct PartCursor {
        var last: PartTask.ID?
        /// The applied index at which there were no tasks. Only a later entry can add one.
        var idleIndex: UInt64?
    }

    private struct CensusCursor {
        /// The unfinished censuses, which must all read the view in which they began.
        var pass: (view: EngineView, due: ArraySlice<MetadataCensus>)?
        /// The applied index at which none was due.
        var idleIndex: UInt64?
    }

    private let engine: any CoordinatedEngine

    package init(_ engine: any CoordinatedEngine) { self.engine = engine }

    package var workers: [Worker] { [externalCensus, partTasks, manifestLinks, metadataCensus, requestExpiry] }

    private var externalCensus: Worker {
        Worker("external-census", WorkerSchedule(every: .seconds(1), on: .leader), unit: "pages") { context in
            let state = try await engine.read(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.coordination()
            }
            guard state?.censusKey.isEmpty == false else { return .idle }
            try await engine.writeUntilCancelled(CountExternalBodies())
            context.advance(by: 1)
            return .rest(times: 2)
        }
    }

    private var partTasks: Worker {
        Worker("part-tasks", WorkerSchedule(every: .seconds(1), on: .leader), unit: "pages", state: PartCursor()) {
            cursor, context in
            let (index, last) = (engine.publication.appliedIndex, cursor.last.take())
            guard index != cursor.idleIndex else { return .idle }
            let tasks = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.partTasks(after: last)
            }
            if tasks.isEmpty {
                if last == nil { cursor.idleIndex = index }
                return .idle
            }
            try await engine.writeUntilCancelled(TidyParts.run(tasks))
            cursor.last = tasks.first
            context.advance(by: 1)
            return .rest(times: 1, atMost: .milliseconds(50))
        }
    }

    /// Makes a pass every day, because a restore can bring back the manifests of an earlier release.
    private var manifestLinks: Worker {
        let schedule = WorkerSchedule(every: .seconds(10), on: .leader)
        return Worker("manifest-links", schedule, unit: "pages", state: [UInt8]?.none) { next, context in
            let key = next ?? KeySchema.firstManifest
            let found = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                try reader.metadata.unlistedManifest(from: key)
            }
            if let request = found.request { try await engine.writeUntilCancelled(request) }
            next = found.next
            context.advance(by: 1)
            return next == nil ? .wait(.seconds(86_400)) : .rest(times: 4)
        } standBy: { next in
            next = nil
        }
    }

    private var metadataCensus: Worker {
        let schedule = WorkerSchedule(every: .seconds(1), on: .leader)
        return Worker("metadata-census", schedule, unit: "pages", state: CensusCursor()) { cursor, context in
            // A failure drops the pass, so that its view does not pin deleted data.
            guard var pass = cursor.pass.take() else { return try await beginCensus(&cursor) }
            guard let census = pass.due.first else { return .idle }
            if census.isDone {
                try await engine.writeUntilCancelled(census.result)
                cursor.pass = (pass.view, pass.due.dropFirst())
                return .again
            }
            pass.due[pass.due.startIndex] = try await engine.scan(.eventual) {
                [view = pass.view] _ throws(MetadataReadError) -> MetadataCensus in
                var next = census
                do throws(MetadataStoreFailure) { try next.step(view.snapshot) } catch { throw .failed(error.metadataError) }
                return next
            }
            cursor.pass = pass
            context.advance(by: 1)
            return .rest(times: 1)
        } standBy: { cursor in
            cursor.pass = nil
        }
    }

    private func beginCensus(_ cursor: inout CensusCursor) async throws(EngineError) -> Worker.Next {
        guard engine.publication.appliedIndex != cursor.idleIndex else { return .idle }
        let (view, due) = try await engine.scan(.eventual) {
            reader throws(MetadataReadError) -> (EngineView, [MetadataCensus]) in
            do throws(MetadataStoreFailure) {
                return (reader.view, try MetadataCensus.all(in: reader.view.snapshot, counted: false))
            } catch { throw .failed(error.metadataError) }
        }
        if due.isEmpty { cursor.idleIndex = view.applied.index } else { cursor.pass = (view, due[...]) }
        return due.isEmpty ? .idle : .again
    }

    private var requestExpiry: Worker {
        let schedule = WorkerSchedule(every: RequestSweep.period, on: .leader, retry: Duration.seconds(5)...RequestSweep.period)
        let origin = engine.workers.clock.now
        return Worker("request-expiry", schedule, unit: "requests", state: RequestSweep()) { sweep, context in
            let start = origin.duration(to: context.clock.now)
            let (count, next) = try await forgetRequests(from: sweep.key, pageCount: sweep.pageCount)
            context.advance(by: count)
            return .wait(sweep.advance(to: next, expiredCount: count, during: start...origin.duration(to: context.clock.now)))
        } standBy: { sweep in
            sweep = RequestSweep()
        }
    }

    /// - Returns: how many records had expired, and the key to go on with.
    private func forgetRequests(from start: [UInt8], pageCount: Int) async throws -> (Int, [UInt8]?) {
        try await withThrowingDiscardingTaskGroup { (writes) async throws -> (Int, [UInt8]?) in
            let passed = engine.time.earliest
            var (count, next): (Int, [UInt8]?) = (0, start)
            for _ in 0..<pageCount {
                guard let key = next else { break }
                let found = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                    try reader.metadata.expiredRequests(from: key, at: passed)
                }
                (count, next) = (count + found.requests.count, found.next)
                if found.requests.isEmpty { continue }
                writes.addTask { try await engine.writeUntilCancelled(ForgetRequests(requests: found.requests)) }
            }
            return (count, next)
        }
    }
}
