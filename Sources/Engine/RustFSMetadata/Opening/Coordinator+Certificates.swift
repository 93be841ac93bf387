package import Engines
import Logging
import NIOPosix
import PeerTransport
import Replication
package import TLSCertificates

extension Coordinator {
    /// Empty unless the node's peers use certificates.
    package var peerCertificates: [CertificateWatch] {
        guard let watch = (engine as? ReplicatedEngine)?.node.configuration.tls?.certificates else { return [] }
        return [watch]
    }

    /// Refused files are no failure of the worker, since they have an alert of their own.
    func certificateWorkers(_ watches: [any WatchedCertificates], logger: Logger) -> [Worker] {
        let worker = Worker("certificates", WorkerSchedule(every: .seconds(1))) { _ in
            try await NIOThreadPool.singleton.runIfActive {
                for watch in watches { watch.poll(at: Validity.now, logger: logger) }
            }
            return .idle
        }
        return watches.isEmpty ? [] : [worker]
    }
}
