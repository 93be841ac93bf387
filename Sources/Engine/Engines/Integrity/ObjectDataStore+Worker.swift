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

    package func diskWorker(report: @escaping @Sendable (_ isFailing: Bool) -> Void = { _ in }) -> Worker {
        probe.worker("body-disk", directory: "mx_path", report: report, test: testDisk)
    }
}
