import MetadataState
import NIOCore

struct OutsideStoreError: Error {}

protocol OutsideStore {
    var keys: [String] { get }
}

extension OutsideStore {
    func put(_ key: String, _ content: ByteBuffer) async throws(OutsideStoreError) {}

    /// Ignores the prefix, as a faulty store might.
    func list(prefix: String, after: String?) async throws -> (entries: [(key: String, byteCount: UInt64)], isLast: Bool) {
        (keys.map { ($0, 0) }, true)
    }
}

/// Stands in for the router that reads mandates, and for its settings, its state and its only store.
package struct BodyRouter: OutsideStore {
    let keys: [String]

    var settings: Self { self }
    var stores: [(name: String, client: any OutsideStore)] { [("", self)] }
    var publication: Self { self }
    var outside: Self? { self }
    subscript(store name: String) -> Self? { self }
    func view() throws(EngineError) -> Self { self }
}
