import RequestLog
import Synchronization

/// Held by one task at a time, in the order in which they ask.
package final class AsyncLock: Sendable {
    private let waiting = Mutex<(isHeld: Bool, urgentCount: Int, tasks: [CheckedContinuation<Void, Never>])>((false, 0, []))

    package init() {}

    var waitingCount: Int { waiting.withLock { $0.tasks.count } }

    /// - Parameter isUrgent: it goes ahead of all tasks that are not.
    package func lock(isUrgent: Bool = false) async {
        let sharing = Phase.share.enter()
        defer { sharing.end() }
        await withCheckedContinuation { task in
            let isMine = waiting.withLock { waiting in
                if waiting.isHeld {
                    let place = isUrgent ? waiting.urgentCount : waiting.tasks.count
                    waiting.tasks.insert(task, at: place)
                    if isUrgent { waiting.urgentCount += 1 }
                }
                defer { waiting.isHeld = true }
                return !waiting.isHeld
            }
            if isMine { task.resume() }
        }
    }

    package func unlock() {
        let next = waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            if waiting.tasks.isEmpty {
                waiting.isHeld = false
                return nil
            }
            waiting.urgentCount = max(0, waiting.urgentCount - 1)
            return waiting.tasks.removeFirst()
        }
        next?.resume()
    }
}
