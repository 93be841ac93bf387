import MetadataState
import NIOCore

/// Says in an outside store that a promotion has superseded a cluster. A site that is cut off from its successor may still reach the
/// store. All that the notice says is in its key (docs/formats/segments.md).
package struct SuccessionNotice: Hashable, Sendable {
    /// The ids of the two clusters.
    package var predecessor: String
    package var successor: String
    /// The last entry of the predecessor's log that the successor has.
    package var forkIndex: UInt64

    package init(predecessor: String, successor: String, forkIndex: UInt64) {
        (self.predecessor, self.successor, self.forkIndex) = (predecessor, successor, forkIndex)
    }

    fileprivate init?(key: String) {
        let fields = key.split(separator: "/")
        guard fields.count == 4, let index = UInt64(fields[3]) else { return nil }
        self.init(predecessor: String(fields[1]), successor: String(fields[2]), forkIndex: index)
    }

    fileprivate static func prefix(about cluster: String) -> String { "superseded/\(cluster)/" }
    fileprivate var key: String { Self.prefix(about: predecessor) + "\(successor)/\(forkIndex)" }
}

extension OutsideBodyStore {
    /// - Returns: whether every store that the state knows has the notice now.
    package func post(_ notice: SuccessionNotice) async -> Bool {
        guard let clients = try? registeredClients() else { return false }
        var isEverywhere = true
        for client in clients {
            do throws(OutsideStoreError) { try await client.put(notice.key, ByteBuffer()) } catch { isEverywhere = false }
        }
        return isEverywhere
    }

    /// Stores that do not answer are skipped.
    package func notice(about cluster: String) async -> SuccessionNotice? {
        for client in (try? registeredClients()) ?? [] {
            guard let page = try? await client.list(prefix: SuccessionNotice.prefix(about: cluster), after: nil) else {
                continue
            }
            let notices = page.entries.compactMap { SuccessionNotice(key: $0.key) }
            if let found = notices.first(where: { $0.predecessor == cluster }) { return found }
        }
        return nil
    }

    private func registeredClients() throws(EngineError) -> [any OutsideStore] {
        let state = try engine().publication.view().outside
        return settings.stores.filter { state?[store: $0.name] != nil }.map(\.client)
    }
}
