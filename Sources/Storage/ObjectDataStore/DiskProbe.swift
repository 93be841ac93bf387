import Dispatch
package import FileAccess
import Synchronization

/// Tests a disk on a thread of its own, and keeps the verdict.
package final class DiskProbe: Sendable {
    package typealias Test = @Sendable () throws(FileSystemError) -> Void

    /// Writes that have reached the disk. Those that the page cache takes, and reads that it answers, prove nothing.
    let writeCount = Atomic<UInt64>(0)
    private let state = Mutex(DiskHealth())
    private let lastLook = Mutex((time: ContinuousClock.now, writeCount: UInt64(0)))
    /// Not a shared pool, where a probe would wait behind the requests.
    private let thread = DispatchQueue(label: "disk-probe")

    package init() {}

    package var health: DiskHealth { state.withLock { $0 } }

    /// Brings `health` up to date, and starts the test if one is due. It never waits for the disk.
    package func watch(_ test: Test?) {
        let now = (time: ContinuousClock.now, writeCount: writeCount.load(ordering: .relaxed))
        let last = lastLook.withLock { exchange(&$0, with: now) }
        let isDue = state.withLock { health in
            health.advance(by: now.time - last.time, hasProgressed: now.writeCount != last.writeCount)
            return test != nil && health.beginProbe()
        }
        guard isDue, let test else { return }
        thread.async { [self] in
            let error = Self.fault(in: test)
            state.withLock { $0.endProbe(error: error?.reason) }
        }
    }

    /// Blocks. - Returns: an error that speaks against the disk, unlike a lack of space or descriptors.
    package static func fault(in test: Test) -> FileSystemError? {
        do throws(FileSystemError) {
            try test()
            return nil
        } catch {
            // A lost mount or device has many error numbers.
            return [.io, .readOnly, .other].contains(error.code) ? error : nil
        }
    }
}
