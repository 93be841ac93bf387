import BodyCore
package import BodyIdentity
import Engines
import KeyValueStore
import MetadataState
import NIOCore
import ObjectDataStore
package import Raft
package import ReplicaCore

/// Asks the members which bodies they have and will not delete. A restore needs that for the bodies of the next state, and a move
/// back before it releases the copy in the outside store.
extension BodyExchange {
    /// What must hold on a member before it answers.
    enum Promise: Sendable {
        case restore(RestoreID)
        /// Its view includes this entry.
        case applied(UInt64)
    }

    private static let retryMilliseconds: UInt64 = 200
    /// A connection that was lost comes back within that.
    static let unreachableMilliseconds: UInt64 = 3_000

    /// The members that keep bodies.
    package func members() async -> Configuration { await withPeers { $0.configuration } }

    /// Which of the bodies each of these members has; a member answers once it deletes nothing any more until the end of the replacement.
    ///
    /// - Parameters:
    ///   - ids: at most `BodyMessage.holdsCountMax`.
    ///   - milliseconds: for so long a member may take to answer.
    /// - Returns: sorted by node; without those that have not answered.
    package func holdings(
        _ ids: [BodyID], of members: [NodeID], for restore: RestoreID, within milliseconds: UInt64
    ) async -> [(node: NodeID, holds: [Bool])] {
        let deadline = BootClock.now.adding(milliseconds: milliseconds)
        return await withTaskGroup(of: (NodeID, [Bool]?).self) { group in
            for member in members {
                group.addTask { [self] in (member, await patientlyAsk(member, ids, .restore(restore), until: deadline)) }
            }
            var answers: [(node: NodeID, holds: [Bool])] = []
            for await (node, holds) in group {
                if let holds { answers.append((node, holds)) }
            }
            return answers.sorted { $0.node < $1.node }
        }
    }

    /// From now on, no file is deleted that the newest view needs.
    func follow(_ publication: EnginePublication) {
        store.keepFiles { [ledger] id in
            if ledger.withState({ $0.isReader }) { return false }
            guard let view = try? publication.view() else { return true }
            if view.outside == nil { return false }
            return (try? MetadataReader(view.snapshot, tier: .all).needsFile(of: id)) ?? true
        }
        loop.execute { [self] in self.publication = publication }
    }

    /// See `BodyStore.findKeepers`. Takes at most `BodyMessage.holdsCountMax` ids.
    func keepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?] {
        let configuration = await members()
        let deadline = BootClock.now.adding(milliseconds: 2 * settings.readMilliseconds)
        return await withTaskGroup(of: (NodeID, [Bool]?).self, returning: [[UInt64]?].self) { group in
            for member in configuration.members {
                group.addTask { [self] in (member, await patientlyAsk(member, ids, .applied(index), until: deadline)) }
            }
            var keepers = [[NodeID]](repeating: [], count: ids.count)
            for await (node, answers) in group {
                for place in ids.indices where answers?[place] == true { keepers[place] = (keepers[place] + [node]).sorted() }
                if keepers.allSatisfy({ configuration.isQuorum(holders: $0) }) { group.cancelAll() }
            }
            return keepers.map { configuration.isQuorum(holders: $0) ? $0.map(\.rawValue) : nil }
        }
    }

    /// Which of at most `BodyMessage.holdsCountMax` bodies a node has, whatever its state. It needs no leader.
    func files(_ ids: [BodyID], on member: NodeID) async -> [Bool]? {
        await patientlyAsk(member, ids, .applied(0), until: BootClock.now.adding(milliseconds: settings.readMilliseconds))
    }

    /// - Returns: nil: it has not said.
    private func patientlyAsk(
        _ member: NodeID, _ ids: [BodyID], _ promise: Promise, until deadline: ClockReading
    ) async -> [Bool]? {
        let begin = BootClock.now
        while !Task.isCancelled {
            switch member == node ? await look(for: ids, promise) : await ask(member, ids, promise) {
            case .success(let answers): return answers.count == ids.count ? answers : nil
            case .failure(.unreachable):
                guard BootClock.now < min(deadline, begin.adding(milliseconds: Self.unreachableMilliseconds)) else {
                    return nil
                }
            case .failure: guard BootClock.now < deadline else { return nil }
            }
            try? await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
        return nil
    }

    private func ask(_ peer: NodeID, _ ids: [BodyID], _ promise: Promise) async -> Result<[Bool], BodyFailure> {
        await withCheckedContinuation { caller in
            ask(peer, for: .holds(caller)) { number in
                switch promise {
                case .restore(let restore): .holds(request: number, restore, ids)
                case .applied(let index): .keeps(request: number, index: index, ids)
                }
            }
        }
    }

    func answered(_ number: UInt64, by peer: NodeID, _ answers: [Bool]) {
        guard let request = requests[number], request.peer == peer, case .holds(let caller) = request.caller else { return }
        requests[number] = nil
        caller.resume(returning: .success(answers))
    }

    // MARK: Serving

    /// What this node has; `.busy` where it may still delete some.
    private func look(for ids: [BodyID], _ promise: Promise) async -> Result<[Bool], BodyFailure> {
        do throws(ObjectDataStoreError) {
            switch promise {
            case .restore(let restore):
                guard hold.isInForce(for: restore) else { return .failure(.busy) }
                return .success(try await store.contains(ids))
            case .applied(let index):
                // A damaged store has no view. Its node promises nothing, because it will get another state.
                let applied = try? await loop.submit { [self] in try publication?.view().applied.index }.get()
                guard let applied, applied >= index else { return .failure(.busy) }
                return .success(try await store.keeps(ids))
            }
        } catch { return .failure(BodyFailure(error)) }
    }

    func serve(_ request: UInt64, _ promise: Promise, _ ids: [BodyID], to peer: NodeID) {
        Task { [self] in
            let result = await look(for: ids, promise)
            loop.execute { [self] in
                switch result {
                case .success(let answers): send(.held(request: request, answers), to: peer)
                case .failure(let failure): send(.readFailed(request: request, failure), to: peer)
                }
                flush()
            }
        }
    }
}
