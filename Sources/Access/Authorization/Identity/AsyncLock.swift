import Synchronization

/// Held by one task at a time, in the order in which they ask.
final class AsyncLock: Sendable {
    private let waiting = Mutex<(isHeld: Bool, tasks: [CheckedContinuation<Void, Never>])>((false, []))

    func lock() async {
        await withCheckedContinuation { task in
            let isMine = waiting.withLock { waiting in
                if waiting.isHeld { waiting.tasks.append(task) }
                defer { waiting.isHeld = true }
                return !waiting.isHeld
            }
            if isMine { task.resume() }
        }
    }

    func unlock() {
        let next = waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            if waiting.tasks.isEmpty {
                waiting.isHeld = false
                return nil
            }
            return waiting.tasks.removeFirst()
        }
        next?.resume()
    }
}
