import FileAccess
import FileAccessTestKit
import KeyValueStore
import Logging
import MetadataState
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore
import ReplicaTestKit
import Replication
import Synchronization
import Testing

/// The directories of node 2 of `ApplyBench.genesis`.
private struct Survivor {
    let directory: TemporaryStateDirectory

    var file: NodeIdentityFile { NodeIdentityFile(dataDirectory: directory.path, fileSystem: POSIXFileSystem()) }

    var configuration: RaftNodeConfiguration {
        var node = RaftNodeConfiguration(
            nodeID: NodeID(2), nodes: [], listenHost: "127.0.0.1", listenPort: 0, dataDirectory: directory.path,
            logDirectory: "\(directory.path)/log", statePaths: directory.paths,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        (node.log.segmentByteCount, node.store) = (1 << 16, StateBench.options)
        return node
    }

    func open(through fileSystem: any FileSystem = POSIXFileSystem()) throws {
        var node = configuration
        node.fileSystem = fileSystem
        try PromotionOpening(configuration: node, bodiesPath: directory.path).run()
    }

    func openLog(isExpected: Bool = true) throws -> (log: SegmentedLog, recovered: RecoveredLog) {
        try SegmentedLog.open(
            directory: configuration.logDirectory, fileSystem: POSIXFileSystem(),
            identity: LogIdentity(clusterID: LogIdentity.ClusterID(high: 1, low: 102), groupID: 0, nodeID: 2),
            settings: configuration.log, expecting: isExpected ? .existing : .any)
    }

    /// One object is applied. A second one, and the removal of node 3, are only in the log.
    func fill() throws -> Succession {
        var bench = try StateBench(directory)
        defer { bench.store.close() }
        try bench.found()
        try bench.put(1)
        try bench.apply(.raiseVersion(ClusterVersion(13)))
        try bench.store.flush()
        let put = SessionOperation(
            session: ApplyBench.session(3), sequenceNumber: SequenceNumber(50), mark: SequenceNumber(50),
            operation: try TestOperations.put("tail", 2)[...])
        let removal = ConfigurationChange([MembershipStep(.remove, NodeID(3))])
        let tail = [
            Entry(index: bench.index + 1, term: Term(2), payload: Command.operation(put).encoded()),
            Entry(index: bench.index + 2, term: Term(2), type: .configurationChange, payload: removal.encoded()),
        ]
        let log = try openLog(isExpected: false).log
        let mark = SnapshotMark(index: bench.index, term: Term(2), configuration: ApplyBench.genesis.configuration)
        try log.append(LogBatch(beginningBehind: mark))
        try log.append(LogBatch(entries: tail))
        try log.write()
        try log.synchronize()
        _ = try file.create(node: NodeID(2), incarnation: Incarnation(102))
        _ = try file.join(ClusterID(77))
        return Succession(
            predecessor: ClusterID(77), successor: ClusterID(88), fork: LogEnd(term: Term(2), index: tail[1].index),
            committed: bench.index, founder: NodeID(2), survivors: Array(ApplyBench.genesis.members.dropFirst()))
    }

    func expect(_ standing: Standing, in cluster: UInt64, objectCount: UInt64?, lastIndex: LogIndex, _ step: Comment) throws {
        let (identity, bench) = (try #require(try file.load()), try StateBench(directory))
        defer { bench.store.close() }
        #expect(identity.standing == standing && identity.cluster == ClusterID(cluster), step)
        #expect(bench.machine.state.cluster == (objectCount == nil ? nil : identity.cluster), step)
        let reader = MetadataReader(bench.store.makeSnapshot(), tier: .all)
        let count = try reader.bucket(named: TestOperations.bucket).map { try reader.usage(of: $0).versionCount }
        #expect(count == objectCount, step)
        #expect(try openLog().recovered.lastIndex == lastIndex, step)
    }

    /// Opens what a kill would leave at each file call of the opening. Many calls leave the same files as the one before.
    func crashEverywhere(_ check: (Survivor, _ step: Comment) throws -> Void) throws {
        let remains = Mutex<[(sizes: [String: Int], copy: TemporaryStateDirectory?)]>([])
        let fault = StoppingFileSystem.Fault.pause { [directory] in
            let sizes = directory.sizes
            remains.withLock { if $0.last?.sizes != sizes { $0.append((sizes, try? directory.crashed())) } }
        }
        try open(through: StoppingFileSystem(fault))
        let copies = remains.withLock { $0.map { $0.copy } }
        #expect(copies.count > 10)
        for (step, copy) in (copies + [directory]).enumerated() {
            let node = Survivor(directory: try #require(copy))
            try node.open()
            try check(node, "step \(step)")
        }
    }
}

@Suite("A survivor's start, killed at every step")
struct PromotionOpeningTests {
    private let survivor: Survivor
    private let made: Succession

    private var departure: Standing.Departure { Standing.Departure(made, end: made.fork, start: 1) }

    init() throws {
        survivor = Survivor(directory: try TemporaryStateDirectory())
        made = try survivor.fill()
    }

    private func expectOldMetadata(on node: Survivor, _ step: Comment) throws {
        try node.expect(
            .frozen(survivors: made.survivors, end: made.fork), in: 77, objectCount: 1, lastIndex: made.fork.index, step)
    }

    @Test("The founder keeps the tail of its log")
    func founding() throws {
        try survivor.file.record(.founding(made))
        try survivor.crashEverywhere { try $0.expect(.ordinary, in: 88, objectCount: 2, lastIndex: .zero, $1) }
    }

    @Test("A founder that has left this cluster once before sets its log aside again")
    func foundingAgain() throws {
        try POSIXFileSystem().makeDirectories("\(survivor.configuration.logDirectory)/superseded-77-0")
        _ = try survivor.file.countStart(of: NodeID(2))
        try survivor.file.record(.founding(made))
        try survivor.open()
        try survivor.expect(.ordinary, in: 88, objectCount: 2, lastIndex: .zero, "the second time")
    }

    @Test("A sole founder that starts long after its decision is frozen again")
    func lapse() throws {
        var sole = made
        sole.survivors.removeLast()
        try survivor.file.record(Fence(decided: Mandate(sole.successor, epoch: Epoch(above: .zero, at: 1, random: 1))))
        try survivor.file.record(.founding(sole))
        try survivor.open()
        try survivor.expect(
            .frozen(survivors: sole.survivors, end: sole.fork), in: 77, objectCount: 1, lastIndex: sole.fork.index, "late")
    }

    @Test("The fence leaves the identity's bytes alone, belongs to one disk, and is refused if it is damaged")
    func fence() throws {
        let disk = FaultyFileSystem()
        try disk.makeDirectories("/data")
        let file = NodeIdentityFile(dataDirectory: "/data", fileSystem: disk)
        let fence = Fence(served: Mandate(made.successor, epoch: Epoch(above: .zero, at: 1, random: 1)))
        for incarnation: UInt64 in [1, 2] {
            try disk.removeAll(file.path)
            _ = try file.create(node: NodeID(2), incarnation: Incarnation(incarnation))
            _ = try file.join(made.predecessor)
            #expect(try file.load()?.fence == Fence())
            let before = try disk.readFile(file.path, byteCountMax: 1000)
            try file.record(fence)
            disk.crash()
            #expect(try file.load()?.fence == fence)
            #expect(try disk.readFile(file.path, byteCountMax: 1000) == before)
        }
        let bytes = try disk.readFile("/data/FENCE", byteCountMax: 1000)
        for index in bytes.indices {
            var flipped = bytes
            flipped[index] ^= 1
            for damaged in [flipped, Array(bytes[..<index])] {
                try disk.replaceFile("/data/FENCE", in: "/data", with: damaged)
                #expect(throws: NodeIdentityError.self) { try file.load() }
            }
        }
    }

    @Test("A follower begins empty, and can still take its metadata back")
    func following() throws {
        try survivor.file.record(.following(departure))
        try survivor.crashEverywhere { node, step in
            try node.expect(.following(departure), in: 88, objectCount: nil, lastIndex: .zero, step)
            try node.file.record(.returning(departure, survivors: made.survivors))
            try node.open()
            try expectOldMetadata(on: node, step)
        }
    }

    @Test("A follower that has arrived can abandon a later promotion, and one that is still moving cannot")
    func abandoning() throws {
        try survivor.file.record(.following(departure))
        #expect(throws: RaftNodeError.self) { try survivor.file.reinstate(ignoring: ClusterID(99)) }
        try survivor.open()
        #expect(throws: RaftNodeError.self) { try survivor.file.reinstate(ignoring: nil) }
        try survivor.file.reinstate(ignoring: ClusterID(99))
        let identity = try #require(try survivor.file.load())
        #expect(identity.ignored == [ClusterID(99)] && identity.standing == .following(departure))
    }

    @Test("Rejoin does not apply the old log to a snapshot whose installation was interrupted")
    func interruptedInstallation() throws {
        do {
            var bench = try StateBench(survivor.directory)
            defer { bench.store.close() }
            try bench.apply(.raiseVersion(ClusterVersion(13)), term: Term(3))
            try bench.store.flush()
        }
        let member = try FormerMember(
            ReplicatedEngineConfiguration(node: survivor.configuration, objectDataPath: survivor.directory.path))
        var count = 0
        let doubts = try member.listLostChanges(joining: made.successor, [made]) { _ in count += 1 }
        #expect(doubts.isEmpty)
        #expect(count == 0)
    }

    @Test("Rejoin doubts only the listed changes that precede the fork", arguments: [false, true])
    func doubtfulChanges(precedesFork: Bool) throws {
        let other = Succession(
            predecessor: made.predecessor, successor: made.successor,
            fork: LogEnd(term: Term(3), index: precedesFork ? made.committed.next : made.committed),
            committed: LogIndex(made.committed.rawValue - 1), founder: made.founder, survivors: made.survivors)
        let member = try FormerMember(
            ReplicatedEngineConfiguration(node: survivor.configuration, objectDataPath: survivor.directory.path))
        var count = 0
        let doubts = try member.listLostChanges(joining: other.successor, [other]) { _ in count += 1 }
        let expected: [String] = precedesFork ? ["The change on the first line of the list may have been kept."] : []
        #expect(doubts.filter { $0.hasSuffix("kept.") } == expected)
        #expect(count == 1)
    }

    @Test("A recalled follower has its store and its log again")
    func returning() throws {
        try survivor.file.record(.following(departure))
        try survivor.open()
        try survivor.file.record(.returning(departure, survivors: made.survivors))
        try survivor.crashEverywhere(expectOldMetadata)
    }

    /// A recall moves files both ways, and is the one step without RocksDB, which cannot run on this disk.
    @Test("A power loss mixes no files of the two clusters, and an operator's files stay where they are")
    func powerLoss() throws {
        var node = survivor.configuration
        let names = [
            node.statePaths.keyValue: ["CURRENT", "DAMAGED", "STORE"], node.logDirectory: [LogFormat.segmentName(1)],
            node.statePaths.snapshots: ["9-2", "promotion-9.staged"],
        ]
        let (old, new, foreign) = ("superseded-77-1", "superseded-88-1", ["promotion-2026", "promotion-notes"])
        for step in 1... {
            let disk = FaultyFileSystem()
            func fill(_ directory: String, _ files: [String], with byte: UInt8) throws {
                try disk.makeDirectories(directory)
                for name in files { try disk.replaceFile("\(directory)/\(name)", in: directory, with: [byte]) }
            }
            for (directory, own) in names {
                try fill("\(directory)/\(old)", own, with: 77)
                try fill(directory, own + foreign, with: 88)
            }
            let file = NodeIdentityFile(dataDirectory: node.dataDirectory, fileSystem: disk)
            _ = try file.create(node: node.nodeID)
            try file.record(.returning(departure, survivors: made.survivors), in: made.successor)
            node.fileSystem = disk
            let opening = PromotionOpening(configuration: node, bodiesPath: node.dataDirectory)
            disk.inject(.halt, at: disk.operationCount + step)
            try? opening.run()
            let wasInterrupted = disk.isHalted
            disk.crash()
            if wasInterrupted { try opening.run() }
            disk.crash()

            try #require(try file.load()?.cluster == made.predecessor, "step \(step)")
            for (directory, own) in names {
                let expected = Set(own + foreign + [new])
                try #require(try Set(disk.list(directory)) == expected, "step \(step)")
                for name in own {
                    #expect(try disk.readFile("\(directory)/\(name)", byteCountMax: 2) == [77], "step \(step)")
                    #expect(try disk.readFile("\(directory)/\(new)/\(name)", byteCountMax: 2) == [88], "step \(step)")
                }
            }
            if !wasInterrupted { break }
        }
    }
}
