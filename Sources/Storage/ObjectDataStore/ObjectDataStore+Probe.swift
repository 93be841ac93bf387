import Dispatch
package import FileAccess
import Synchronization

/// What a store knows of its disk.
final class DiskProbe: Sendable {
    /// Writes that have reached the disk. Those that the page cache takes, and reads that it answers, prove nothing.
    let writeCount = Atomic<UInt64>(0)
    fileprivate let health = Mutex(DiskHealth())
    fileprivate let lastLook = Mutex((time: ContinuousClock.now, writeCount: UInt64(0)))
    /// Not the store's pool, where a probe would wait behind the requests.
    fileprivate let thread = DispatchQueue(label: "body-disk")
}

extension ObjectDataStore {
    package var diskHealth: DiskHealth { probe.health.withLock { $0 } }

    /// Brings `diskHealth` up to date, and starts a probe if one is due and wanted. It never waits for the disk.
    package func watchDisk(mayProbe: Bool) {
        let now = (time: ContinuousClock.now, writeCount: probe.writeCount.load(ordering: .relaxed))
        let last = probe.lastLook.withLock { exchange(&$0, with: now) }
        let isDue = probe.health.withLock { health in
            health.advance(by: now.time - last.time, hasProgressed: now.writeCount != last.writeCount)
            return mayProbe && health.beginProbe()
        }
        guard isDue else { return }
        probe.thread.async { [self] in
            let error = probeDisk()
            probe.health.withLock { $0.endProbe(error: error?.reason) }
        }
    }

    /// Writes one page to the disk and reads it back. Blocks.
    /// - Returns: an error that speaks against the disk, unlike a lack of space or descriptors.
    package func probeDisk() -> FileSystemError? {
        do throws(FileSystemError) {
            // Nothing is written into a directory that has taken the store's place.
            guard try isInPlace() else { return nil }
            do throws(FileSystemError) {
                let file = try fileSystem.open(layout.probe, .createIfMissing)
                try file.write([UInt8](repeating: 0x55, count: directAlignment))
                try file.synchronize()
                // This drops the page from the cache.
                file.startWriteback(from: 0, byteCount: UInt64(directAlignment))
                _ = try file.readBytes(at: 0, byteCount: directAlignment)
                return nil
            } catch {
                // Only this file may be damaged, so the next probe makes a new one.
                try? fileSystem.unlink(layout.probe)
                throw error
            }
        } catch {
            // A lost mount or device has many error numbers.
            return [.io, .readOnly, .other].contains(error.code) ? error : nil
        }
    }
}
