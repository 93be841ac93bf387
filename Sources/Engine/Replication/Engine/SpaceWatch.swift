import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import NIOPosix
import RaftStorage
import ReplicaCore
import Synchronization

/// What space the disk has left, asked twice a second, so that a write does not have to ask; and whether the node's snapshot and
/// log take up space that a new snapshot would free.
final class SpaceWatch: Sendable {
    private static let milliseconds: Int64 = 500
    private static let snapshotMilliseconds: Int64 = 2000

    private let reserve: SpaceReserve
    private let refusals = Mutex<SpaceReserve.Refusals>(SpaceReserve.Refusals())
    private let freeByteCount = Mutex<UInt64?>(nil)
    /// At the last look at the snapshot.
    private let appliedIndex = Mutex<UInt64?>(nil)
    private let timers = Mutex<[RepeatedTask]>([])

    init(_ reserve: SpaceReserve) { self.reserve = reserve }

    /// - Parameter report: is given the free bytes of the last look, and whether writes are refused, on the loop.
    func start(on loop: any EventLoop, threads: NIOThreadPool, report: @escaping @Sendable (UInt64, Bool) -> Void) {
        let task = loop.scheduleRepeatedTask(
            initialDelay: .zero, delay: .milliseconds(Self.milliseconds)
        ) { [self] _ in
            if let known = freeByteCount.withLock({ $0 }) { report(known, refusals.withLock { $0.adding != nil }) }
            threads.submit { [self] state in
                guard case .active = state else { return }
                let (current, free) = (reserve.refusals, reserve.availableByteCount())
                freeByteCount.withLock { $0 = free }
                refusals.withLock { $0 = current }
            }
        }
        timers.withLock { $0.append(task) }
    }

    /// Tells the node when its snapshot is outdated. That is urgent unless writes are going on and there is room for them. While
    /// space is tight, it also has the Raft log give up what it can.
    func watchSnapshot(of node: RaftNode, threads: NIOThreadPool) {
        let delay = TimeAmount.milliseconds(Self.snapshotMilliseconds)
        let task = node.loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { [self] _ in
            let applied = node.publication.appliedIndex
            let isQuiet = appliedIndex.withLock { last in
                defer { last = applied }
                return last == applied
            }
            threads.submit { [self] state in
                guard case .active = state else { return }
                let (isShort, isFull) = (reserve.isShort, refusals.withLock { $0.adding != nil })
                let space = Self.logSpace(of: node)
                if node.writer.setFrugal(isFull || space.isTight), isFull { node.post(.event(.logFillsDisk)) }
                node.post(.event(.logSpace(spareByteCount: space.spareByteCount)))
                guard node.storage.isSnapshotOutdated(isShortOfSpace: isShort) else { return }
                node.post(.event(.snapshotOutdated(isUrgent: isQuiet || isShort)))
            }
        }
        timers.withLock { $0.append(task) }
    }

    /// The log may have a disk of its own.
    private static func logSpace(of node: RaftNode) -> LogSpace {
        let configuration = node.configuration
        return LogSpace(
            free: (try? configuration.fileSystem.availableByteCount(at: configuration.logDirectory)) ?? .max,
            reusable: node.writer.reusableByteCount, reserved: UInt64(configuration.store.reservedBytes))
    }

    func stop() { for timer in timers.withLock({ $0 }) { timer.cancel() } }

    /// - Throws: `.noSpace`.
    func admit(_ payload: MetadataOperation.Payload) throws(EngineError) {
        let refusals = refusals.withLock { $0 }
        // Other members may have room, and this one stores their entries whatever it has left.
        if let error = refusals.refusal(of: payload), payload.spacePriority != .revoking { throw error }
    }
}
