package import Engines
package import TLSCertificates

extension Coordinator {
    /// Starts the workers that both the server and the library run. The engine starts those for its own storage.
    package func startWorkers(
        _ configuration: EngineConfiguration, lifecycle: LifecycleWorker, certificates: [any WatchedCertificates]
    ) -> WorkerGroup {
        var workers = [
            leases.makeWorker(), lifecycle.worker(on: engine), ChangeRetention(configuration).worker(on: engine), mover.worker,
        ]
        workers += certificateWorkers(certificates, logger: configuration.logger)
        // An offline command opens a single node too, and must not scrub it.
        let checks = (engine as? LocalEngine).map { $0.integrity.workers + $0.integrity.directoryWorkers } ?? []
        return engine.workers.start(workers + checks + MetadataUpkeep(engine).workers + collector.workers + scrub.workers)
    }
}
