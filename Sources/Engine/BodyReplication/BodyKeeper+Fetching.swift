import BodyCore
import BodyIdentity
import Engines
import Logging
import MetadataState
import NIOCore
import ObjectDataStore
import Raft
import ReplicaCore
import Synchronization

/// Copies missing bodies from peers.
extension BodyKeeper {
    /// Pieces of 1 MiB that the bodies of one step share, beyond one for each.
    private static let sharedPieceCount = 16.0

    func fetch(_ bodies: [StoredBody]) async -> BodyStepResult {
        // A new node that may yet turn out to be a reader waits like one without space.
        guard await exchange.withPeers({ $0.keepsBodies }), await hasSpace() else { return .noSpace }
        let byteCount = bodies.reduce(1) { $0 + Double($1.length) }
        let pace = ByteRateLimiter(bytesPerSecond: settings.repairBytesPerSecond, clock: clock)
        return await withTaskGroup(of: BodyID?.self, returning: BodyStepResult.self) { group in
            for body in bodies {
                group.addTask { [self] in await fetch(body, share: Double(body.length) / byteCount, pace) ? body.id : nil }
            }
            var stored: [BodyID] = []
            for await case let id? in group { stored.append(id) }
            return .stored(stored)
        }
    }

    /// - Returns: whether it is durable now.
    private func fetch(_ body: StoredBody, share: Double, _ pace: ByteRateLimiter) async -> Bool {
        let isLeft = await exchange.withPeers { [exchange] in $0.leavesImport(of: body.id, isConnected: exchange.isConnected) }
        let isNearOnly = isLeft && ledger.withState { $0.awaitsImport(of: body.id, at: now) }
        do {
            let first = try await exchange.fetch(body.id, at: 0, byteCount: body.pieceByteCount(at: 0), isNearOnly: isNearOnly)
            let windowCount = await exchange.withPeers { $0.windowCount(to: first.peer) }
            // On a slow link, pieces time out while they wait for each other.
            let isFirstAttempt = ledger.withState { $0.missing[body.id]?.failureCount == 0 }
            let depth = isFirstAttempt ? min(windowCount, 1 + Int(share * Self.sharedPieceCount)) : 1
            try await copy(body, beginningWith: first, depth: depth, pace)
        } catch {
            // What was released meanwhile no node has.
            if !Self.isStop(error), !(isNearOnly && error is BodyFailure), ledger.withState({ $0.missing[body.id] != nil }) {
                WorkerContext.current?.fail("failed to fetch the body \(body.id): \(error)")
                logger.warning("failed to fetch a body", metadata: ["body": "\(body.id)", "error": "\(error)"])
            }
            return false
        }
        WorkerContext.current?.advance(by: body.length)
        counts.withLock { counts in
            counts.repairedBodies += 1
            counts.repairedBytes += body.length
        }
        return true
    }

    private typealias Piece = (bytes: BodyBytes, peer: NodeID)

    /// - Parameter depth: pieces that are asked for at a time.
    private func copy(_ body: StoredBody, beginningWith first: Piece, depth: Int, _ pace: ByteRateLimiter) async throws {
        let (writer, tableChecksum) = (try await store.makeWriter(for: body.id), first.bytes.tableChecksum)
        var (piece, asked) = (first, [(offset: UInt64, task: Task<Piece, any Error>)]())
        do {
            while true {
                try Task.checkCancellation()
                let (answer, peer) = piece
                guard answer.length == body.length, answer.tableChecksum == tableChecksum else { throw BodyFailure.damaged }
                try await writer.write(batch: answer.bytes, blockChecksums: answer.blockChecksums)
                try await pace.spend(answer.bytes.readableBytes)
                let end = answer.offset + UInt64(answer.bytes.readableBytes)
                if end == body.length { break }
                // Around damage a piece is shorter than it was asked for, and those behind it no longer fit.
                while let next = asked.first, next.offset != end { _ = await asked.removeFirst().task.result }
                while asked.count < depth, case let offset = end + UInt64(asked.count * BodyMessage.readByteCountMax),
                    offset < body.length
                {
                    let task = Task<Piece, any Error> { [exchange] in
                        try await exchange.fetch(
                            body.id, at: offset, byteCount: body.pieceByteCount(at: offset), preferring: peer)
                    }
                    asked.append((offset, task))
                }
                piece = try await asked.removeFirst().task.value
            }
            _ = try await writer.finish(expectingTableChecksum: tableChecksum)
        } catch {
            await writer.abort()
            for rest in asked { _ = await rest.task.result }
            throw error
        }
    }

    private func hasSpace() async -> Bool {
        var failure: EngineError?
        do throws(EngineError) { try await exchange.checkSpace() } catch { failure = error }
        let isNew = lacksSpace.withLock { lacksSpace in
            defer { lacksSpace = failure != nil }
            return !lacksSpace
        }
        guard let failure else { return true }
        WorkerContext.current?.fail("\(failure)")
        if isNew {
            logger.warning("this node is missing bodies and has no space for them", metadata: ["error": "\(failure)"])
        }
        return false
    }
}

extension StoredBody {
    fileprivate func pieceByteCount(at offset: UInt64) -> Int {
        Int(min(UInt64(BodyMessage.readByteCountMax), length - offset))
    }
}
