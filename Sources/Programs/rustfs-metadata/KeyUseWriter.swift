import Authorization
import Engines
import MetadataState
import ReplicaCore
import S3API

/// Stores when access keys were last used: regularly, and when the node stops.
struct KeyUseWriter<Engine: ServedEngine, Front: ObjectEngine>: Sendable {
    let backend: Backend<Engine, Front>

    var worker: Worker {
        Worker("key-use", WorkerSchedule(every: .seconds(60), delay: .seconds(60))) { _ in
            try await write()
            return .idle
        }
    }

    /// A node without a quorum must still stop quickly. Closing its engine ends a write that is left waiting.
    func finish() async {
        let (ends, end) = AsyncStream.makeStream(of: Void.self)
        let writing = Task {
            try? await write()
            end.finish()
        }
        let timer = Task {
            try? await Task.sleep(for: .seconds(1))
            end.finish()
        }
        for await _ in ends {}
        writing.cancel()
        timer.cancel()
    }

    private func write() async throws {
        let engine = backend.engine
        // A restore begins again whenever access records change.
        if engine.leaderLink != nil,
            try await engine.scan(.eventual, { (try? RestoreState(of: $0.view.snapshot))?.preparation != nil })
        {
            return
        }
        try await backend.s3Handler.iam.storeKeyUses(nowMilliseconds: engine.time.now)
    }
}
