import Fairness
import RequestLog
import Synchronization

/// What one request keeps for as long as its client takes: the buffers of an upload, a page of a listing, or a large record.
/// Used by one task at a time. It holds nothing while it waits, so holders never wait for one another.
package final class KeptMemory: Sendable {
    /// The servers set it for a handler's task. Without it, nothing is counted.
    package static let current = TaskLocal<KeptMemory?>(wrappedValue: nil)
    /// For the pieces of a body that are being filled, hashed, encrypted or sent.
    package static let transferByteCount = 512 << 10
    /// The limits on connections and calls bound amounts up to this.
    private static let uncountedByteCountMax = 16 << 10

    private let share: MemoryShare
    private let held = Atomic<Int>(0)

    package init(in account: AccountShare) { share = account.transfers }

    deinit { release() }

    package var byteCount: Int { held.load(ordering: .relaxed) }

    package func release() { set(0) }

    /// Gives back what is reserved beyond so many bytes.
    package func shrink(to byteCount: Int) { set(min(byteCount, self.byteCount)) }

    private func set(_ byteCount: Int) { share.hold(byteCount - held.exchange(byteCount, ordering: .relaxed)) }

    private func setAtOnce(_ byteCount: Int) -> Bool {
        if byteCount <= self.byteCount {
            set(byteCount)
            return true
        }
        guard share.takeAtOnce(byteCount - self.byteCount) else { return false }
        held.store(byteCount, ordering: .relaxed)
        return true
    }

    package func reserveAtOnce(_ byteCount: Int) -> Bool { byteCount <= self.byteCount || setAtOnce(byteCount) }

    /// Waits until at least so many bytes are reserved.
    /// - Returns: false if the task was cancelled first.
    package func reserve(_ byteCount: Int) async -> Bool {
        if reserveAtOnce(byteCount) { return true }
        release()
        let waiting = Phase.share.enter()
        defer { waiting.end() }
        let isGranted = await share.take(byteCount)
        if isGranted { held.store(byteCount, ordering: .relaxed) }
        return isGranted
    }

    /// Reserves for the current request.
    package static func reserve<Failure: Error>(
        _ byteCount: Int, ifCancelled failure: @autoclosure () -> Failure
    ) async throws(Failure) {
        if await current.get()?.reserve(byteCount) == false { throw failure() }
    }

    /// Reads a value whose size is known only afterwards. Without room for it, this drops the value, waits, and reads it again.
    package static func keep<Value, Failure: Error>(
        ifCancelled failure: @autoclosure () -> Failure, _ read: () async throws(Failure) -> Value, byteCount: (Value) -> Int
    ) async throws(Failure) -> Value {
        guard let memory = current.get() else { return try await read() }
        let needed: Int
        do {
            let value = try await read()
            needed = byteCount(value)
            if memory.setAtOnce(needed > uncountedByteCountMax ? needed : 0) { return value }
        }
        guard await memory.reserve(needed) else { throw failure() }
        let value = try await read()
        memory.set(byteCount(value))
        return value
    }
}
