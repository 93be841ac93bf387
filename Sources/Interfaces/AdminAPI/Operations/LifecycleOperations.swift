package import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import ServerSettings
import TextFormats

extension AdminRoute {
    static let lifecycle = AdminRoute(.GET, "/lifecycle", action: "lifecycle-status", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.lifecycle())
    }

    static let pauseLifecycle = switchLifecycle("pause", isPaused: true)
    static let resumeLifecycle = switchLifecycle("resume", isPaused: false)

    static let confirmClock = AdminRoute(
        .POST, "/lifecycle/confirm-clock", action: "confirm-clock", audit: .always, hasBody: true
    ) {
        call throws(AdminError) in
        try await call.node.confirmClock(at: try RequestFields(call.body, known: ["time"]).text("time"))
        return AdminJSON.encode(OutcomeDocument.done)
    }

    /// It needs an empty JSON object, which a form on a web page cannot send.
    private static func switchLifecycle(_ verb: String, isPaused: Bool) -> AdminRoute {
        AdminRoute(.POST, "/lifecycle/\(verb)", action: "\(verb)-lifecycle", audit: .always, hasBody: true) {
            call throws(AdminError) in
            guard (try? RequestFields(call.body, known: [])) != nil else {
                throw .malformed("The body must be {}: this operation applies to all buckets.")
            }
            try await call.node.pauseLifecycle(isPaused)
            return AdminJSON.encode(OutcomeDocument.done)
        }
    }
}

extension AdministeredNode {
    package func lifecycle() async throws(AdminError) -> LifecycleDocument {
        try await read { reader throws(MetadataReadError) in
            var buckets: [LifecycleDocument.Bucket] = []
            let passed = engine.passedMilliseconds
            var status = try lifecycle(in: reader) { buckets.append(progress($0, passed: passed)) }
            status.buckets = buckets.sorted { $0.bucket < $1.bucket }
            return status
        }
    }

    func pauseLifecycle(_ isPaused: Bool) async throws(AdminError) {
        try await administering { () async throws(AdministrationError) in try await administrator.pauseLifecycle(isPaused) }
    }

    func confirmClock(at time: String) async throws(AdminError) {
        let confirmed = try milliseconds(time)
        try await administering { () async throws(AdministrationError) in
            try await administrator.confirmClock(atMilliseconds: confirmed)
        }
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
        var status = LifecycleDocument(
            daySeconds: lifecycleWorker.day.milliseconds / 1000, clock: clock, totals: .init(state.totals))
        (status.paused, status.enabled) = (state.isPaused, configuration.lifecycle.isEnabled)
        status.inCharge = engine.isInCharge
        try reader.forEachLifecycleProgress { record in
            let isDue = record.place.isDue(at: passed > 0 ? passed : now, day: lifecycleWorker.day)
            if isDue, !readThrough.contains(record.bucket) { status.pendingCount += 1 }
            status.bucketCount += 1
            visit(record)
        }
        if case let count = lifecycleWorker.figures.sparedCount, count > 0 { status.sparedCount = count }
        return status
    }

    func progress(_ record: LifecycleProgress, passed: UInt64) -> LifecycleDocument.Bucket {
        let place = record.place
        var bucket = LifecycleDocument.Bucket(record.bucket, state: .done, totals: .init(record.totals))
        if readThrough.contains(record.bucket) {
            bucket.state = .skipped
        } else if place.phase != .done, place.startedMilliseconds > 0 {
            (bucket.state, bucket.key) = (.running, String(decoding: place.key, as: UTF8.self))
        } else if place.isDue(at: passed > 0 ? passed : engine.time.now, day: lifecycleWorker.day) {
            bucket.state = .due
        }
        if place.startedMilliseconds > 0 { bucket.started = ISODate.text(milliseconds: place.startedMilliseconds) }
        bucket.finished = record.finishedMilliseconds.map { ISODate.text(milliseconds: $0) }
        return bucket
    }
}

extension LifecycleDocument.Totals {
    init(_ totals: LifecycleTotals) {
        self.init()
        (objects, noncurrentVersions, deleteMarkers) = (totals.objectCount, totals.noncurrentCount, totals.markerCount)
        (uploads, bytes) = (totals.uploadCount, totals.byteCount)
    }
}
