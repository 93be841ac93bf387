import KeyValueStore
import MetadataState

extension Administrator {
    /// Clients' reads share the threads, so each turn on one is short.
    private static let stepRecordCount: UInt64 = 2000

    package func pauseLifecycle(_ isPaused: Bool) async throws(AdministrationError) {
        try await write(PauseLifecycle(isPaused))
    }

    /// Lets deadlines follow a clock that has jumped, if it is close to the time that the operator has checked.
    package func confirmClock(atMilliseconds confirmed: UInt64) async throws(AdministrationError) {
        let now = engine.time.now
        guard max(confirmed, now) - min(confirmed, now) <= LifecycleWorker.clockGapMillisecondsMax else {
            throw .clockDiffers(now: now)
        }
        try await forwarding { () async throws(EngineError) in try await engine.confirmClock() }
    }

    /// Scans until the page is complete, or gives up after about `recordCountMax` records.
    package func fill(_ preview: inout LifecyclePreview, recordCountMax: UInt64 = .max) async throws(AdministrationError) {
        let stores = engine.storesByClass
        while !preview.isComplete, preview.scannedCount < recordCountMax {
            preview = try await read(.eventual) { [preview] reader throws(MetadataReadError) in
                var next = preview
                try next.advance(by: Self.stepRecordCount, stores: stores, reader)
                return next
            }
        }
    }
}
