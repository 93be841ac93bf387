package import BodyCore
package import BodyIdentity
package import Engines
package import MetadataState
import NIOPosix
import ObjectDataStore
import Raft
import ReplicaCore

/// The body store of a cluster: each body is a file on every member, and on a quorum before an operation names it.
package final class ReplicatedBodyStore: BodyStore {
    private let keeper: BodyKeeper
    private let requirement: BodyUpload.Requirement

    package init(_ keeper: BodyKeeper, requirement: BodyUpload.Requirement) {
        self.keeper = keeper
        self.requirement = requirement
    }

    package var lifetimes: BodyLifetimes { keeper.lifetimes }
    package var heldCount: Int { keeper.store.heldCount }
    package var keepsFiles: Bool { !keeper.exchange.isReader }
    package var isDiskFailing: Bool { keeper.store.diskHealth.fault != nil }
    package var isDiskStuck: Bool { keeper.store.diskHealth.isStuck }

    package func passQueues() async {
        if await keeper.store.threads.runBlocking({ true }) == true { await keeper.exchange.awaitShortBacklog() }
    }

    package func makeBodyID() -> BodyID { keeper.store.makeID() }

    package func makeWriter() async throws(EngineError) -> any ObjectBodyWriter {
        try await ReplicatedBodyWriter(keeper.exchange, requirement, copyOf: nil)
    }

    package func makeWriter(expecting byteCount: UInt64?) async throws(EngineError) -> any ObjectBodyWriter {
        let isShort = byteCount ?? .max <= UInt64(ObjectDataWriter.batchByteCount)
        return try await ReplicatedBodyWriter(keeper.exchange, requirement, copyOf: nil, isShort: isShort)
    }

    /// A writer for a restore, which asks the members for their bodies itself. `id` is nil for a new body.
    package func makeWriter(restoring id: BodyID?) async throws(EngineError) -> any ObjectBodyWriter {
        try await ReplicatedBodyWriter(keeper.exchange, .majority, copyOf: id) { [self] id in settle([id]) }
    }

    package func makeWriter(returning id: BodyID) async throws(EngineError) -> any ObjectBodyWriter {
        try await ReplicatedBodyWriter(keeper.exchange, requirement, copyOf: id) { [self] id in settle([id]) }
    }

    package func findKeepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?] {
        await keeper.exchange.keepers(of: ids, asOf: index)
    }

    package func abandonReturn(of ids: [BodyID]) {
        keeper.exchange.discardEverywhere(ids)
        lifetimes.release(ids)
    }

    package func makeReader(for purpose: BodyReadPurpose) -> any StoredBodyReader {
        guard keepsFiles else { return PeerBodyReader(keeper) }
        return FileBodyReader(keeper.store, fallback: keeper, for: purpose)
    }

    package func discard(_ ids: [BodyID]) async {
        keeper.exchange.discardEverywhere(ids)
        await keeper.store.delete(ids)
    }

    /// The nodes that hold all of these now, or nil if they are no quorum.
    package func findHolders(of bodies: [StoredBody]) async -> [UInt64]? {
        let configuration = await keeper.exchange.members()
        var nodes = configuration.members.filter { configuration.hasVoter($0) }
        for body in bodies { nodes = await keeper.exchange.holders(of: body, among: nodes) }
        return configuration.isQuorum(holders: nodes) ? nodes.map(\.rawValue) : nil
    }

    /// Sends new bodies to all current voters, from this node's files. - Returns: whether each has reached a quorum.
    package func resend(_ bodies: [StoredBody]) async -> Bool {
        for body in bodies {
            guard (try? await keeper.exchange.sendFile(of: body, requirement)) != nil else { return false }
        }
        return true
    }

    /// These new bodies will not be sent again, so a reader no longer needs their files.
    package func settle(_ ids: [BodyID]) {
        if !keepsFiles { Task { await keeper.store.delete(ids) } }
    }
}
