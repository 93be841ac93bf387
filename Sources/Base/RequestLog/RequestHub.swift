import Synchronization

/// Hands a node's finished requests to the access log, to traces and to the log of slow requests. Any thread.
///
/// An interface asks `wants` before it builds a record, so a request that nobody looks at costs one comparison.
package final class RequestHub: Sendable {
    /// Runs on the request's thread, so it must not block.
    package typealias Observer = @Sendable (RequestRecord) -> Void

    private struct Observers {
        var accessLog: Observer?
        var tracer: Observer?
        var slow: Observer?
    }

    /// Nil if no request counts as slow.
    package let slowThreshold: Duration?
    private let wantedNanosecondsMin: Atomic<UInt64>
    private let slowNanosecondsMin: UInt64
    private let isTraced = Atomic<Bool>(false)
    private let observers = Mutex(Observers())

    package init(slowThreshold: Duration? = nil) {
        self.slowThreshold = slowThreshold
        slowNanosecondsMin = slowThreshold.map { UInt64(clamping: $0.attoseconds / 1_000_000_000) } ?? .max
        wantedNanosecondsMin = Atomic(slowNanosecondsMin)
    }

    /// Whether anybody wants the record of a request that took this long.
    package func wants(nanoseconds: UInt64) -> Bool { nanoseconds >= wantedNanosecondsMin.load(ordering: .relaxed) }

    /// Whether that record should also say where the time went.
    package func wantsPhases(nanoseconds: UInt64) -> Bool {
        isSlow(nanoseconds: nanoseconds) || isTraced.load(ordering: .relaxed)
    }

    package func isSlow(nanoseconds: UInt64) -> Bool { nanoseconds >= slowNanosecondsMin }

    package func submit(_ record: RequestRecord) {
        let current = observers.withLock { $0 }
        current.accessLog?(record)
        current.tracer?(record)
        if isSlow(nanoseconds: record.durationNanoseconds), !record.isOpenEnded { current.slow?(record) }
    }

    package func setAccessLog(_ observer: Observer?) { change { $0.accessLog = observer } }

    package func setTracer(_ observer: Observer?) { change { $0.tracer = observer } }

    package func setSlowObserver(_ observer: Observer?) { change { $0.slow = observer } }

    private func change(_ edit: (inout Observers) -> Void) {
        observers.withLock { observers in
            edit(&observers)
            let wantsAll = observers.accessLog != nil || observers.tracer != nil
            wantedNanosecondsMin.store(wantsAll ? 0 : slowNanosecondsMin, ordering: .relaxed)
            isTraced.store(observers.tracer != nil, ordering: .relaxed)
        }
    }
}
