package import Engines

extension Coordinator {
    /// Starts the workers that both the server and the library run. The engine starts those for its own storage.
    package func startWorkers(_ configuration: EngineConfiguration, lifecycle: LifecycleWorker) -> WorkerGroup {
        let workers = [
            leases.makeWorker(), lifecycle.worker(on: engine), ChangeRetention(configuration).worker(on: engine), mover.worker,
        ]
        return engine.workers.start(workers + MetadataUpkeep(engine).workers + collector.workers + scrub.workers)
    }
}
