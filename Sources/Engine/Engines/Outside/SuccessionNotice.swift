import MetadataState
import NIOCore

/// Says in an outside store that a promotion has superseded a cluster. A site that is cut off from its successor may still reach the
/// store. All that the notice says is in its key (docs/formats/segments.md).
package struct SuccessionNotice: Hashable, Sendable {
    /// The ids of the two clusters.
    package var predecessor: String
    package var successor: String
    /// The last entry of the predecessor's log that the successor has. Nil withdraws the notice: that successor was given up.
    package var forkIndex: UInt64?

    private static let withdrawal = "withdrawn"

    package init(predecessor: String, successor: String, forkIndex: UInt64?) {
        (self.predecessor, self.successor, self.forkIndex) = (predecessor, successor, forkIndex)
    }

    fileprivate init?(key: String) {
        let fields = key.split(separator: "/")
        guard fields.count == 4, UInt64(fields[3]) != nil || fields[3] == Self.withdrawal else { return nil }
        self.init(predecessor: String(fields[1]), successor: String(fields[2]), forkIndex: UInt64(fields[3]))
    }

    fileprivate static func prefix(about cluster: String) -> String { "superseded/\(cluster)/" }
    fileprivate var key: String {
        Self.prefix(about: predecessor) + "\(successor)/\(forkIndex?.description ?? Self.withdrawal)"
    }
}

extension BodyRouter {
    /// - Returns: whether every store that the state knows has the notice now.
    package func post(_ notice: SuccessionNotice) async -> Bool {
        guard let clients = try? registeredClients() else { return false }
        var isEverywhere = true
        for client in clients {
            do throws(OutsideStoreError) { try await client.put(notice.key, ByteBuffer()) } catch { isEverywhere = false }
        }
        return isEverywhere
    }

    /// Lists the mandates of a family of clusters, and adds `own` where it is missing. Stores that do not answer are skipped.
    package func exchangeMandates(_ own: String?, family: String) async -> [String] {
        let prefix = SuccessionNotice.prefix(about: family) + "epochs/"
        var all: [String] = []
        for client in (try? registeredClients()) ?? [] {
            guard let keys = await client.noticeKeys(under: prefix) else { continue }
            let found = keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
            if let own, !found.contains(own) { _ = try? await client.put(prefix + own, ByteBuffer()) }
            all += found
        }
        return all
    }

    /// Stores that do not answer are skipped.
    package func notice(about cluster: String) async -> SuccessionNotice? {
        // One listing may lack the withdrawal.
        await listNotice(about: cluster) == nil ? nil : await listNotice(about: cluster)
    }

    private func listNotice(about cluster: String) async -> SuccessionNotice? {
        var notices: [SuccessionNotice] = []
        for client in (try? registeredClients()) ?? [] {
            guard let keys = await client.noticeKeys(under: SuccessionNotice.prefix(about: cluster)) else { continue }
            var found = keys.compactMap { SuccessionNotice(key: $0) }.filter { $0.predecessor == cluster }
            // What was promoted from an abandoned cluster is abandoned too.
            for abandoned in found where abandoned.forkIndex == nil {
                let later = await client.noticeKeys(under: SuccessionNotice.prefix(about: abandoned.successor))
                let heirs = later?.compactMap { SuccessionNotice(key: $0)?.successor }
                found.removeAll { $0.forkIndex != nil && heirs?.contains($0.successor) != false }
            }
            notices += found
        }
        let withdrawn = notices.filter { $0.forkIndex == nil }.map(\.successor)
        return notices.first { !withdrawn.contains($0.successor) }
    }

    private func registeredClients() throws(EngineError) -> [any OutsideStore] {
        let state = try publication.view().outside
        return settings.stores.filter { state?[store: $0.name] != nil }.map(\.client)
    }
}

extension OutsideStore {
    /// A store may end a page early, and the newest mandate and a withdrawal come last. Nil: it gives no complete answer.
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
