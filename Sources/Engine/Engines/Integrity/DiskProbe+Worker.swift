import FileAccess
import MetadataState
package import ObjectDataStore

extension DiskProbe {
    /// Runs the test again and again, and fails while the disk returns errors or hangs.
    ///
    /// - Parameters:
    ///   - directory: the setting that names it.
    ///   - report: is told of each change.
    package func worker(
        _ name: String, directory: String, report: @escaping @Sendable (_ isFailing: Bool) -> Void, test: @escaping Test
    ) -> Worker {
        Worker(name, WorkerSchedule(every: DiskHealth.tick), state: false) { [self] wasFailing, _ in
            watch(test)
            let fault = health.fault
            if wasFailing != (fault != nil) {
                wasFailing.toggle()
                report(wasFailing)
            }
            switch fault {
            case nil: return .idle
            case .hang?: throw EngineError(.ioError, "the disk of \(directory) hangs")
            case .error(let reason)?: throw EngineError(.ioError, "the disk of \(directory) fails: \(reason)")
            }
        } stop: { [self] _ in
            // The last probe must end before the directory is released. The worker's own task is cancelled, and cannot sleep.
            await Task { [self] in
                while health.isProbing {
                    try? await Task.sleep(for: .milliseconds(10))
                    watch(nil)
                }
            }.value
        }
    }
}
