import Engines
import FileAccess
import KeyValueStore
import Logging
import ObjectDataStore
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore

/// Carries out on the disk what a node's standing asks for, before the node opens. The identity names the next cluster last, so
/// a start after a crash comes here again. Every call blocks.
package struct PromotionOpening {
    let configuration: RaftNodeConfiguration
    let bodiesPath: String

    package init(configuration: RaftNodeConfiguration, bodiesPath: String) {
        (self.configuration, self.bodiesPath) = (configuration, bodiesPath)
    }

    var file: NodeIdentityFile {
        NodeIdentityFile(dataDirectory: configuration.dataDirectory, fileSystem: configuration.fileSystem)
    }

    package func run() throws {
        guard let contents = try file.load(), contents.identity.node == configuration.nodeID, let cluster = contents.cluster
        else {
            return
        }
        switch contents.standing {
        case .ordinary, .frozen: return
        case .superseded(let successor):
            throw RaftNodeError.identity(.superseded(directory: configuration.dataDirectory, cluster: cluster, by: successor))
        case .founding(var succession):
            succession.epoch = contents.fence.rank(of: succession.successor)
            if succession.hasLapsed(at: LocalEngineConfiguration.systemClock()), try isUntouched(by: succession) {
                try file.record(.frozen(survivors: succession.survivors, end: succession.fork))
                return
            }
            try ObjectDataStore.keepOrphans(in: bodiesPath, fileSystem: configuration.fileSystem)
            try refound(succession, contents.identity)
            try Shelf(of: cluster, number: contents.startCount, configuration).putAway(keepsStore: true)
            try arrive(in: succession.successor, as: .ordinary, contents.identity)
        case .following(let departure):
            guard contents.isMoving else { return }
            try ObjectDataStore.keepOrphans(in: bodiesPath, fileSystem: configuration.fileSystem)
            try Shelf(of: cluster, number: departure.start, configuration).putAway()
            try arrive(in: departure.succession.successor, as: contents.standing, contents.identity)
        case .returning(let departure, let survivors):
            let old = departure.succession.predecessor
            let end = departure.end ?? LogEnd(term: .zero, index: .zero)
            try Shelf(of: cluster, number: departure.start, configuration).putAway()
            try Shelf(of: old, number: departure.start, configuration).takeBack()
            try file.record(.frozen(survivors: survivors, end: end), in: old)
        }
    }

    func makeStorage() throws -> StateStorage {
        var options = configuration.store
        if options.log == nil { options.log(to: configuration.logger) }
        return try StateStorage(paths: configuration.statePaths, options: options, fileSystem: configuration.fileSystem)
    }

    /// Whether the store still holds only what the old cluster has committed.
    private func isUntouched(by succession: Succession) throws -> Bool {
        let replay = try TailReplay(try makeStorage(), configuration)
        defer { replay.store.close() }
        return replay.machine.state.cluster == succession.predecessor && replay.machine.appliedIndex <= succession.committed
    }

    /// An entry may have been acknowledged without this node knowing it as committed, so the founder applies all of them.
    private func refound(_ succession: Succession, _ identity: NodeIdentity) throws {
        var replay = try TailReplay(try makeStorage(), configuration)
        defer { replay.store.close() }
        guard replay.machine.state.cluster != succession.successor else { return }
        let (log, last) = (try configuration.openLog(of: identity, isExpected: true).log, succession.fork.index)
        try replay.apply(through: last) { try log.entries(from: $0, through: last, byteCountMax: TailReplay.readByteCountMax) }
        guard replay.machine.state.cluster == succession.predecessor, replay.machine.appliedIndex == last else {
            throw RaftNodeError.promotion(
                "this node cannot found the new cluster: its state ends at entry \(replay.machine.appliedIndex), not \(last). Repeat `site promote` without it"
            )
        }
        let lacking = try ObjectDataStore.absentBodies(
            of: replay.store.makeSnapshot(), in: bodiesPath, fileSystem: configuration.fileSystem)
        let transaction = replay.store.makeTransaction()
        try replay.machine.refound(succession, at: LocalEngineConfiguration.systemClock(), lacking: lacking, in: transaction)
        try replay.store.commit(transaction, durability: .synced)
    }

    /// A member's directories are expected to have a store and a log, even empty ones.
    private func arrive(in cluster: ClusterID, as standing: Standing, _ identity: NodeIdentity) throws {
        if standing != .ordinary { try makeStorage().open().close() }
        _ = try configuration.openLog(of: identity, isExpected: false)
        try file.record(standing, in: cluster)
        configuration.logger.notice("The node has moved to a promoted cluster", metadata: ["cluster": "\(cluster)"])
    }
}

extension RaftNodeConfiguration {
    /// A survivor without a state knows its peers only from its standing: its configuration file may not list them.
    func knowing(_ standing: Standing) -> RaftNodeConfiguration {
        // `rejoin` has recorded the current members, which are newer than the survivors.
        if case .following(let departure) = standing, departure.end == nil { return self }
        var known = self
        for survivor in standing.survivors where survivor.node != nodeID {
            known.nodes.removeAll { $0.id == survivor.node }
            known.nodes.append(Node(id: survivor.node, address: String(decoding: survivor.address, as: UTF8.self)))
        }
        return known
    }
}
