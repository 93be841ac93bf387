import MetadataState
import NIOPosix
package import ObjectDataStore

extension ObjectDataStore {
    /// Fails while the store refuses large writes because its directory has been swapped, so that the operator learns why.
    package var directoryWorker: Worker {
        Worker("body-directory", WorkerSchedule(every: .seconds(5), delay: .seconds(5))) { [self] _ in
            guard await threads.runBlocking({ self.isSwapped }) == true else { return .idle }
            throw EngineError(.ioError, "mx_path has lost its START file, or another directory has taken its place")
        }
    }

    /// Probes the disk, and fails while that returns errors or hangs.
    /// - Parameter report: is told of each change.
    package func diskWorker(report: @escaping @Sendable (_ isFailing: Bool) -> Void = { _ in }) -> Worker {
        Worker("body-disk", WorkerSchedule(every: DiskHealth.tick), state: false) { [self] wasFailing, _ in
            watchDisk(mayProbe: true)
            let fault = diskHealth.fault
            if wasFailing != (fault != nil) {
                wasFailing.toggle()
                report(wasFailing)
            }
            switch fault {
            case nil: return .idle
            case .hang?: throw EngineError(.ioError, "the disk of mx_path hangs")
            case .error(let reason)?: throw EngineError(.ioError, "the disk of mx_path fails: \(reason)")
            }
        } stop: { [self] _ in
            // The last probe must end before the directory is released. The worker's own task is cancelled, and cannot sleep.
            await Task { [self] in
                while diskHealth.isProbing {
                    try? await Task.sleep(for: .milliseconds(10))
                    watchDisk(mayProbe: false)
                }
            }.value
        }
    }
}
