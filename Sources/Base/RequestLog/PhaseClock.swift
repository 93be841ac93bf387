import NIOCore
import Synchronization

/// The ledger of a request that runs in tasks. Code that waits finds it in a task-local, through `Phase.enter`.
///
/// A task that the request starts inherits the clock. Work that the request does not wait for should therefore enter no phase, or
/// run in a detached task.
package final class PhaseClock: Sendable {
    private static let local = TaskLocal<PhaseClock?>(wrappedValue: nil)
    private static var now: UInt64 { NIODeadline.now().uptimeNanoseconds }

    package static var current: PhaseClock? { local.get() }

    let ledger: Mutex<PhaseLedger>

    init(begin: UInt64) { ledger = Mutex(PhaseLedger(begin: begin)) }

    /// Makes this the current clock while `body` runs.
    package func run<Value, Failure: Error>(_ body: () async throws(Failure) -> Value) async throws(Failure) -> Value {
        try await Self.local.withValue(self) { () async -> Result<Value, Failure> in
            do throws(Failure) { return .success(try await body()) } catch { return .failure(error) }
        }.get()
    }

    package func runNow<Value>(_ body: () -> Value) -> Value { Self.local.withValue(self, operation: body) }

    /// - Parameter engine: see `PhaseLedger.enter`. It must take no lock.
    package func enter(_ phase: Phase, engine: (@Sendable () -> EngineAnswer)? = nil) -> Phase.Wait {
        Phase.Wait(clock: self, id: ledger.withLock { $0.enter(phase, at: Self.now, engine: engine) })
    }

    func end(_ id: Int) { ledger.withLock { $0.end(id, at: Self.now) } }
}
