import BodyIdentity
import Engines
package import KeyValueStore
import Logging
package import MetadataState
import NIOPosix
import ObjectDataStore
package import Raft
import ReplicaCore
import Synchronization

/// Bodies that cannot be read, and the objects that need them.
package struct BodyLoss: Sendable {
    package var bodyCount: Int
    package var objects: [LostObject]
}

/// A promotion marks the bodies that its founder lacks. A node that has one of them gives it to a quorum, and then has the mark removed.
extension BodyKeeper {
    /// Files that are sent at a time.
    private static let sendCountMax = 16

    func isLost(_ id: BodyID) async -> Bool {
        (try? await reading { try MetadataReader($0.snapshot, tier: .all).isLost(id) }) ?? false
    }

    private func lostBodies(after last: BodyID?) async throws -> [StoredBody] {
        try await reading { try MetadataReader($0.snapshot, tier: .all).lostBodies(after: last, countMax: Self.batchCount) }
    }

    // MARK: Recovering

    /// Returns when cancelled.
    func recoverLost() async {
        var failureCount = 0
        while !Task.isCancelled {
            var (count, isDone) = (0, true)
            var last: BodyID?
            while !Task.isCancelled, let page = try? await lostBodies(after: last) {
                guard let end = page.last else {
                    lostCount.store(count, ordering: .relaxed)
                    break
                }
                (count, last) = (count + page.count, end.id)
                if await !recover(page) { isDone = false }
            }
            failureCount = isDone ? 0 : min(failureCount + 1, 120)
            try? await Task.sleep(for: .milliseconds(settings.recoveryMilliseconds * (1 + failureCount) + count))
        }
    }

    /// - Returns: false if this node has some of them, and they are still lost.
    private func recover(_ lost: [StoredBody]) async -> Bool {
        guard let present = try? await store.contains(lost.map(\.id)) else { return false }
        let found = zip(lost, present).filter { $0.1 }.map(\.0)
        if found.isEmpty { return true }
        guard await !exchange.members().voters.isEmpty else { return false }
        let keepers = await exchange.keepers(of: found.map(\.id), asOf: 0)
        let ids = await withTaskGroup(of: BodyID?.self, returning: [BodyID].self) { group in
            var ids: [BodyID] = []
            for place in found.indices {
                if place >= Self.sendCountMax, case let id?? = await group.next() { ids.append(id) }
                group.addTask { [self] in
                    if keepers[place] != nil { return found[place].id }
                    return await sendLost(found[place]) ? found[place].id : nil
                }
            }
            for await case let id? in group { ids.append(id) }
            return ids
        }
        guard !ids.isEmpty, await commit(.recoverBodies(ids)) else { return false }
        logger.notice("lost bodies were recovered", metadata: ["count": "\(ids.count)"])
        return ids.count == found.count
    }

    private func sendLost(_ body: StoredBody) async -> Bool {
        do throws(EngineError) { return try await exchange.sendFile(of: body, .majority) != nil } catch {
            if !Task.isCancelled {
                logger.warning("failed to recover a lost body", metadata: ["body": "\(body.id)", "error": "\(error)"])
            }
            return false
        }
    }

    // MARK: Reporting

    /// What none of the survivors has. It needs no leader.
    ///
    /// - Parameters:
    ///   - survivors: nil asks nobody, and reports what is marked as lost.
    ///   - state: nil for this node's.
    package func findLoss(survivors: [NodeID]?, in state: RocksDBStore? = nil) async throws(EngineError) -> BodyLoss {
        do {
            let snapshot: RocksDBSnapshot = try state?.makeSnapshot() ?? publication.view().snapshot
            var lost: Set<BodyID> = []
            var next: BodyID?
            repeat {
                let page = try await threads.runIfActive { [next] () -> (bodies: [StoredBody], next: BodyID?) in
                    let reader = MetadataReader(snapshot, tier: .all)
                    if survivors != nil { return try reader.localBodies(after: next, recordCountMax: Self.batchCount) }
                    let marked = try reader.lostBodies(after: next, countMax: Self.batchCount)
                    return (marked, marked.last?.id)
                }
                lost.formUnion(try await absent(page.bodies, from: survivors ?? []))
                next = page.next
            } while next != nil
            return try await threads.runIfActive { [lost] () -> BodyLoss in
                let reader = MetadataReader(snapshot, tier: .all)
                // One that is moving back is still in its outside store.
                let ids: Set<BodyID> = try lost.filter { try reader.bodyReference($0)?.copy == nil }
                return BodyLoss(bodyCount: ids.count, objects: try reader.objects(needing: ids))
            }
        } catch { throw error as? EngineError ?? EngineError(.unavailable, "the bodies cannot be listed: \(error)") }
    }

    private func absent(_ bodies: [StoredBody], from nodes: [NodeID]) async throws -> [BodyID] {
        var ids = bodies.map(\.id)
        if nodes.contains(exchange.node) { ids = zip(ids, try await store.contains(ids)).filter { !$0.1 }.map(\.0) }
        for node in nodes where node != exchange.node && !ids.isEmpty {
            guard let present = await exchange.files(ids, on: node) else {
                throw EngineError(.unavailable, "node \(node) does not say which bodies it has")
            }
            ids = zip(ids, present).filter { !$0.1 }.map(\.0)
        }
        return ids
    }
}
