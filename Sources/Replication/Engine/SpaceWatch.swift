import Metadata
import NIOCore
import NIOPosix
import Synchronization

/// What space the disk has left, asked twice a second, so that a write does not have to ask.
final class SpaceWatch: Sendable {
    private static let milliseconds: Int64 = 500

    private let reserve: SpaceReserve
    private let refusals = Mutex<SpaceReserve.Refusals>(SpaceReserve.Refusals())
    private let freeByteCount = Mutex<UInt64?>(nil)
    private let timer = Mutex<RepeatedTask?>(nil)

    init(_ reserve: SpaceReserve) { self.reserve = reserve }

    /// - Parameter report: is given the free bytes of the last look, on the loop.
    func start(on loop: any EventLoop, threads: NIOThreadPool, report: @escaping @Sendable (UInt64) -> Void) {
        let task = loop.scheduleRepeatedTask(
            initialDelay: .zero, delay: .milliseconds(Self.milliseconds)
        ) { [self] _ in
            if let known = freeByteCount.withLock({ $0 }) { report(known) }
            threads.submit { [self] state in
                guard case .active = state else { return }
                let (current, free) = (reserve.refusals, reserve.availableByteCount())
                freeByteCount.withLock { $0 = free }
                refusals.withLock { $0 = current }
            }
        }
        timer.withLock { $0 = task }
    }

    func stop() { timer.withLock { $0 }?.cancel() }

    /// - Throws: `.noSpace`.
    func admit(_ payload: MetadataOperation.Payload) throws(MetadataError) {
        let refusals = refusals.withLock { $0 }
        if let error = payload.onlyRemoves ? refusals.removing : refusals.adding { throw error }
    }
}
