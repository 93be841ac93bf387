package import NIOCore
import Synchronization

/// What other threads hand an event loop. All that waits costs the loop one task and one wake-up: a group of writes that becomes durable
/// together is answered together.
package final class EventLoopInbox: Sendable {
    private let eventLoop: any EventLoop
    private let waiting = Mutex<[Work]>([])

    /// An array of bare closures would allocate a thunk for each.
    private struct Work {
        let run: @Sendable () -> Void
    }

    package init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
    }

    /// Runs `body` on the loop, behind those that came before it. From any thread.
    package func execute(_ body: @escaping @Sendable () -> Void) {
        let isFirst = waiting.withLock { waiting in
            if waiting.isEmpty { waiting.reserveCapacity(16) }
            waiting.append(Work(run: body))
            return waiting.count == 1
        }
        if isFirst { eventLoop.execute { self.drain() } }
    }

    private func drain() {
        let bodies = waiting.withLock { waiting in
            defer { waiting = [] }
            return waiting
        }
        for body in bodies { body.run() }
    }
}
