package import Maintenance
package import MetadataState
import NIOCore

extension OutsideSteps {
    /// Performs steps that need no state, such as those for claims. The caller has verified the store's marker.
    package func run(in store: any OutsideStore, named name: String) async throws(EngineError) -> Value {
        try await run(in: store, named: name, on: nil)
    }

    func run(
        in store: (any OutsideStore)?, named name: String, on engine: (any CoordinatedEngine)?, deletesOnce: Bool = false
    ) async throws(EngineError) -> Value {
        var steps = self
        while true {
            WorkerContext.current?.advance()
            switch steps {
            case .done(let value): return value
            case .refused(let error): throw error
            case .read(let next):
                guard let engine else { preconditionFailure("these steps need an engine") }
                steps = try await engine.scanUntilCancelled { reader throws(MetadataReadError) in try next(reader.metadata) }
            case .write(let change, let next):
                guard let engine else { preconditionFailure("these steps need an engine") }
                steps = next(try await engine.writeUntilCancelled(change))
            case .put, .list, .exists, .delete:
                guard let store else { preconditionFailure("these steps need a store") }
                do throws(OutsideStoreError) { steps = try await steps.ask(store, deletesOnce: deletesOnce) } catch {
                    throw EngineError(error, store: name)
                }
            }
        }
    }

    private func ask(_ store: any OutsideStore, deletesOnce: Bool) async throws(OutsideStoreError) -> OutsideSteps<Value> {
        switch self {
        case .put(let key, let next):
            try await store.put(key, ByteBuffer())
            return next()
        case .list(let prefix, let key, let next):
            let page = try await store.list(prefix: prefix, after: key)
            return next(page.entries.map(\.key), page.isLast || page.entries.isEmpty)
        case .exists(let key, let next):
            do throws(OutsideStoreError) { _ = try await store.get(key, range: nil).next() } catch {
                guard error.kind == .missing else { throw error }
                return next(false)
            }
            return next(true)
        case .delete(let keys, let next): return next(try await deletesOnce ? store.deleteOnce(keys) : store.delete(keys))
        case .done, .refused, .read, .write: return self
        }
    }
}
