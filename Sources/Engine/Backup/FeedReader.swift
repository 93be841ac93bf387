import Dispatch
import Synchronization

/// Returns the next piece of a backup, of any size, or nil at the end.
package typealias BackupFeed = @Sendable () async throws -> [UInt8]?

/// Lets `BackupSections` read a feed, once and in order. It serves one caller at a time.
final class FeedReader: Sendable {
    private struct State {
        var check: BackupStreamCheck
        var unread: ArraySlice<UInt8> = []
        var offset: UInt64 = 0
        var hasEnded = false
        var failure: BackupError?
    }

    private let name: String
    private let feed: BackupFeed
    private let state: Mutex<State>

    init(name: String, _ feed: @escaping BackupFeed) {
        (self.name, self.feed) = (name, feed)
        state = Mutex(State(check: BackupStreamCheck(name: name)))
    }

    /// Nil until it has arrived.
    var end: BackupEnd? { state.withLock { $0.check.end } }

    func readHeader() async throws(BackupError) -> (header: BackupHeader, byteCount: Int) {
        while true {
            if let found = state.withLock({ state in state.check.header.map { ($0, state.check.headerByteCount) } }) {
                return found
            }
            try await pull()
        }
    }

    /// Blocks while a task runs the feed, so it must not be called from a task.
    func read(at offset: UInt64, byteCount: Int) throws(BackupError) -> [UInt8] {
        if lacks(byteCount) {
            let done = DispatchSemaphore(value: 0)
            Task { [self] in
                await fill(byteCount)
                done.signal()
            }
            done.wait()
        }
        return try state.withLock { state throws(BackupError) in
            if let failure = state.failure { throw failure }
            precondition(offset == state.offset, "a feed is read once, in order")
            let bytes = Array(state.unread.prefix(byteCount))
            state.unread.removeFirst(bytes.count)
            state.offset += UInt64(bytes.count)
            return bytes
        }
    }

    private func lacks(_ byteCount: Int) -> Bool { state.withLock { $0.unread.count < byteCount && !$0.hasEnded } }

    private func fill(_ byteCount: Int) async {
        do throws(BackupError) {
            while lacks(byteCount) { try await pull() }
        } catch { state.withLock { $0.failure = error } }
    }

    private func pull() async throws(BackupError) {
        let piece: [UInt8]?
        do { piece = try await feed() } catch {
            throw error as? BackupError ?? BackupError.transfer(reason: "\(name) could not be read: \(error)")
        }
        try state.withLock { state throws(BackupError) in
            if let piece {
                try state.check.update(piece)
                state.unread += piece
            } else {
                state.hasEnded = true
                _ = try state.check.finish()
            }
        }
    }
}
