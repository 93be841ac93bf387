import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import TextFormats

extension ControlRequests {
    func lifecycle() async throws(AdminError) -> LifecycleDocument {
        try await read { reader throws(MetadataReadError) in
            var buckets: [LifecycleDocument.Bucket] = []
            let passed = engine.passedMilliseconds
            var status = try lifecycle(in: reader) { buckets.append(progress($0, passed: passed)) }
            status.buckets = buckets.sorted { $0.bucket < $1.bucket }
            return status
        }
    }

    func pauseLifecycle(_ isPaused: Bool) async throws(AdminError) {
        try await change { () async throws(EngineError) in try await engine.write(PauseLifecycle(isPaused)) }
    }

    func confirmClock(at time: String) async throws(AdminError) {
        let (confirmed, now) = (try milliseconds(time), engine.time.now)
        guard max(confirmed, now) - min(confirmed, now) <= LifecycleWorker.clockGapMillisecondsMax else {
            throw AdminError(
                .conflict, "Refused",
                "The server's time is \(ISODate.text(milliseconds: now)), which is not the time that you confirmed. Nothing was changed."
            )
        }
        try await change { () async throws(EngineError) in try await engine.confirmClock() }
    }

    /// Counts the buckets, but leaves it to `visit` to list them.
    func lifecycle(
        in reader: Reader, visit: (LifecycleProgress) -> Void = { _ in }
    ) throws(MetadataReadError) -> LifecycleDocument {
        let (state, mark) = (try reader.lifecycleState(), try reader.timeMark()?.milliseconds)
        let (passed, now) = (engine.passedMilliseconds, engine.time.now)
        var clock = LifecycleDocument.Clock(time: ISODate.text(milliseconds: now))
        clock.mark = mark.map { ISODate.text(milliseconds: $0) }
        if passed > 0 { clock.trusted = ISODate.text(milliseconds: passed) }
        if passed > 0, let mark {
            let gap = max(now, mark, passed) - passed
            (clock.gapSeconds, clock.inDoubt) = (gap / 1000, gap > LifecycleWorker.clockGapMillisecondsMax)
        }
        var status = LifecycleDocument(daySeconds: worker.day.milliseconds / 1000, clock: clock, totals: .init(state.totals))
        (status.paused, status.enabled, status.inCharge) = (state.isPaused, isLifecycleEnabled, engine.isInCharge)
        try reader.forEachLifecycleProgress { record in
            let isDue = record.place.isDue(at: passed > 0 ? passed : now, day: worker.day)
            if isDue, !readThrough.contains(record.bucket) { status.pendingCount += 1 }
            status.bucketCount += 1
            visit(record)
        }
        if case let count = worker.figures.sparedCount, count > 0 { status.sparedCount = count }
        return status
    }

    func progress(_ record: LifecycleProgress, passed: UInt64) -> LifecycleDocument.Bucket {
        let place = record.place
        var bucket = LifecycleDocument.Bucket(record.bucket, state: .done, totals: .init(record.totals))
        if readThrough.contains(record.bucket) {
            bucket.state = .skipped
        } else if place.phase != .done, place.startedMilliseconds > 0 {
            (bucket.state, bucket.key) = (.running, String(decoding: place.key, as: UTF8.self))
        } else if place.isDue(at: passed > 0 ? passed : engine.time.now, day: worker.day) {
            bucket.state = .due
        }
        if place.startedMilliseconds > 0 { bucket.started = ISODate.text(milliseconds: place.startedMilliseconds) }
        bucket.finished = record.finishedMilliseconds.map { ISODate.text(milliseconds: $0) }
        return bucket
    }
}

extension LifecycleDocument.Totals {
    fileprivate init(_ totals: LifecycleTotals) {
        self.init()
        (objects, noncurrentVersions, deleteMarkers) = (totals.objectCount, totals.noncurrentCount, totals.markerCount)
        (uploads, bytes) = (totals.uploadCount, totals.byteCount)
    }
}
