import MetadataState
import NIOCore

/// A site that is cut off from its successor may still reach an outside store, so the stores carry the news of promotions too. All
/// that a mandate says is in its key (docs/formats/segments.md).
extension BodyRouter {
    /// Lists the mandates of a family of clusters, and adds `own` where it is missing. Stores that do not answer are skipped.
    package func exchangeMandates(_ own: String?, family: String) async -> [String] {
        let prefix = "superseded/\(family)/epochs/"
        var all: [String] = []
        for client in (try? registeredClients()) ?? [] {
            guard let keys = await client.noticeKeys(under: prefix) else { continue }
            let found = keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
            if let own, !found.contains(own) { _ = try? await client.put(prefix + own, ByteBuffer()) }
            all += found
        }
        return all
    }

    private func registeredClients() throws(EngineError) -> [any OutsideStore] {
        let state = try publication.view().outside
        return settings.stores.filter { state?[store: $0.name] != nil }.map(\.client)
    }
}

extension OutsideStore {
    /// A store may end a page early, and the newest mandate comes last. Nil: it gives no complete answer.
    fileprivate func noticeKeys(under prefix: String) async -> [String]? {
        // A listing that never ends must not keep the node from the other stores.
        let pageCountMax = 100
        var keys: [String] = []
        for _ in 0..<pageCountMax {
            guard let page = try? await list(prefix: prefix, after: keys.last) else { return nil }
            keys += page.entries.map(\.key)
            if page.isLast || page.entries.isEmpty { return keys }
        }
        return nil
    }
}
