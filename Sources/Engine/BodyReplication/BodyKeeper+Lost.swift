import BodyCore
package import BodyIdentity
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

    /// Goes through the marked bodies while `visit` returns true. - Returns: whether it has seen all.
    @discardableResult
    private func forEachLostPage(_ visit: ([StoredBody]) async -> Bool) async -> Bool {
        var last: BodyID?
        while !Task.isCancelled {
            let page = try? await reading { [last] in
                try MetadataReader($0.snapshot, tier: .all).lostBodies(after: last, countMax: Self.batchCount)
            }
            if page?.isEmpty == true { return true }
            guard let page, await visit(page) else { break }
            last = page.last?.id
        }
        return false
    }

    /// Nil: some bodies are marked, and the node does not answer.
    package func hasLostBodies(on node: NodeID) async -> Bool? {
        guard await exchange.members().members.contains(node) else { return false }
        var hasSome: Bool? = false
        await forEachLostPage { page in
            hasSome = await exchange.files(page.map(\.id), on: node)?.contains(true)
            return hasSome == false
        }
        return hasSome
    }

    // MARK: Recovering

    var recoveryWorker: Worker {
        // Sending one body to another site reports no progress until it is done.
        let schedule = WorkerSchedule(every: .milliseconds(settings.recoveryMilliseconds), patience: .seconds(3600))
        return Worker("lost-body-recovery", schedule, unit: "bodies", state: 0) { [self] failureCount, context in
            var (count, isDone) = (0, true)
            // Counting goes first, because sending may take hours.
            let isCounted = await forEachLostPage { page in
                count += page.count
                return true
            }
            if isCounted, lostCount.exchange(count, ordering: .relaxed) != count {
                onReport(.observed(.lostBodies(exist: count > 0)))
            }
            if count > 0 {
                await forEachLostPage { page in
                    if await !recover(page) { isDone = false }
                    return true
                }
            }
            failureCount = isDone ? 0 : min(failureCount + 1, 120)
            if !isDone { context.fail("this node has lost bodies that it cannot give to a quorum") }
            return .wait(.milliseconds(settings.recoveryMilliseconds * (1 + failureCount) + count / 10))
        }
    }

    /// - Returns: false if this node has some of them, and they are still lost.
    private func recover(_ lost: [StoredBody]) async -> Bool {
        guard let present = try? await store.contains(lost.map(\.id)) else { return false }
        let found = zip(lost, present).filter { $0.1 }.map(\.0)
        if found.isEmpty { return true }
        guard await !exchange.members().voters.isEmpty else { return false }
        let keepers = await exchange.keepers(of: found.map(\.id), asOf: 0)
        var idsByHolders: [[UInt64]: [BodyID]] = [:]
        await withTaskGroup(of: (BodyID, [UInt64]?).self) { group in
            for (place, body) in found.enumerated() {
                if place >= Self.sendCountMax, case (let id, let holders?)? = await group.next() {
                    idsByHolders[holders, default: []].append(id)
                }
                group.addTask { [self] in
                    defer { WorkerContext.current?.advance() }
                    if let holders = keepers[place] { return (body.id, holders) }
                    return (body.id, await sendLost(body)?.map(\.rawValue))
                }
            }
            for await case (let id, let holders?) in group { idsByHolders[holders, default: []].append(id) }
        }
        var count = 0
        for (holders, ids) in idsByHolders {
            guard await commit(.recoverBodies(ids), holders) else { break }
            count += ids.count
            WorkerContext.current?.advance(by: ids.count)
        }
        if count > 0 { logger.notice("lost bodies were recovered", metadata: ["count": "\(count)"]) }
        return count == found.count
    }

    /// - Returns: its holders.
    private func sendLost(_ body: StoredBody) async -> [NodeID]? {
        do throws(EngineError) { return try await exchange.sendFile(of: body, .majority) } catch {
            if !Task.isCancelled {
                logger.warning("failed to recover a lost body", metadata: ["body": "\(body.id)", "error": "\(error)"])
            }
            return nil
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

    package func absent(_ bodies: [StoredBody], from nodes: [NodeID]) async throws -> [BodyID] {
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
