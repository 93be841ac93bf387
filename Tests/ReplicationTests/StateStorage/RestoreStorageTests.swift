import Backup
import BodyIdentity
import Checksum
import FileAccess
import FileAccessTestKit
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Replication
import Testing

/// What replicas get of a snapshot file: its header, and the store in it.
private struct StateFile {
    let bytes: [UInt8]
    let header: BackupHeader

    /// Of the store as it is.
    init(of bench: StateBench) throws {
        let fileSystem = POSIXFileSystem()
        let checkpoint = "\(bench.directory.path)/checkpoint"
        try bench.store.createCheckpoint(at: checkpoint)
        defer { try? fileSystem.removeAll(checkpoint) }
        var files: [(BackupHeader.StoreFile, [UInt8])] = []
        for name in try fileSystem.list(checkpoint).compactMap({ RocksDBFileName($0) }).sorted() {
            let bytes = try fileSystem.readFile("\(checkpoint)/\(name)", byteCountMax: 1 << 30)
            files.append((BackupHeader.StoreFile(name: name, byteCount: UInt64(bytes.count)), bytes))
        }
        header = BackupHeader(
            created: 1, program: "test", cluster: nil, schemaVersion: KeySchema.schemaVersion, index: bench.index.rawValue,
            digest: bench.digest, figures: BackupFigures(), hasBodies: false, files: files.map(\.0))
        var bytes = header.encode()
        for (_, content) in files {
            bytes += content
            bytes.appendLittleEndian(content.withUnsafeBytes { CRC32C.checksum($0) })
        }
        self.bytes = bytes
    }

    func write(to path: String) throws {
        let file = try POSIXFileSystem().open(path, .createNew)
        try file.write(bytes)
    }
}

extension StateBench {
    private static let restore = RestoreID(high: 1, low: 1)

    /// The rules that know restores, and one that is prepared.
    fileprivate mutating func prepare() throws {
        try apply(.raiseVersion(ClusterVersion(2)))
        try apply(command(.begin(Self.restore)))
    }

    private func command(_ step: RestoreStep) -> Command {
        let sequenceNumber = SequenceNumber(index.rawValue)
        return .operation(
            SessionOperation(
                session: ApplyBench.session(3), sequenceNumber: sequenceNumber, mark: sequenceNumber, kind: .restore,
                operation: step.encoded()[...]))
    }

    fileprivate func entry(_ file: StateFile) -> Entry {
        let replacement = StateReplacement(
            restore: Self.restore, file: StoredBody(id: BodyID(origin: 1, sequence: 1), length: UInt64(file.bytes.count)),
            holders: [ApplyBench.nodes], snapshot: 5, index: LogIndex(file.header.index), digest: file.header.digest)
        return Entry(index: index.next, term: Term(2), payload: command(.replace(replacement)).encoded())
    }

    /// As the applier does it.
    fileprivate func replace(by file: StateFile) throws -> RocksDBStore {
        let entry = entry(file)
        let old = store
        var machine = machine
        #expect(try machine.replacement(at: entry) != nil)
        return try storage.restore(5, at: entry.index, entry.term) { store in
            _ = try machine.replaceMetadata(with: store, keeping: old.makeSnapshot(), at: entry)
        }
    }
}

@Suite("A state that is restored takes the place of the old one, whole or not at all")
struct RestoreStorageTests {
    /// A state with ten objects, of which the file has the first five; and what it is to become.
    private static func makeTemplate() throws -> (TemporaryStateDirectory, StateFile) {
        var bench = try StateBench()
        try bench.put(5, byteCount: 5_000)
        let file = try StateFile(of: bench)
        try bench.put(5, from: 5)
        try bench.prepare()
        try bench.store.flush()
        try file.write(to: bench.storage.restoringPath)
        return (try bench.directory.crashed(), file)
    }

    /// What opening removes.
    private static func open(
        _ template: TemporaryStateDirectory, _ file: StateFile, _ fileSystem: any FileSystem = POSIXFileSystem()
    ) throws -> StateBench {
        let bench = try StateBench(try template.crashed(), fileSystem: fileSystem)
        #expect(!bench.directory.isThere("raft/snapshot/restoring"))
        try file.write(to: bench.storage.restoringPath)
        return bench
    }

    @Test("Killed before each step, the next start finds the old state, which is applied further, or the new one")
    func everyStep() throws {
        let (template, file) = try Self.makeTemplate()
        var indexes: Set<UInt64> = []
        var isOver = false
        for step in 1...2_000 where !isOver {
            let files = StoppingFileSystem()
            let bench = try Self.open(template, file, files)
            let before = bench.index
            files.arm(.stop(at: step))
            let isDone = (try? bench.replace(by: file)) != nil
            isOver = files.stepCount < step

            let again = try StateBench(try bench.directory.crashed())
            indexes.insert(again.index.rawValue)
            #expect(again.index == before || again.index == before.next)
            if isDone { #expect(again.index == before.next) }
            #expect(try hasObject(7, again.store) == (again.index == before))
            #expect(try StateChecker.check(again.store.makeSnapshot()).problems.isEmpty)
            // The log goes on: it is not taken for one that begins anew.
            #expect(again.storage.installedIndex == nil)
            #expect(!again.directory.isThere("raft/snapshot/restoring"))
            let names = try again.directory.names("metadata/kv").filter { $0.hasPrefix("restored-") }
            #expect(names.count == (again.index == before ? 0 : 1))
            guard again.index == before else { continue }
            // The log has the entry still, and it is applied then.
            try file.write(to: again.storage.restoringPath)
            let store = try again.replace(by: file)
            #expect(try !hasObject(7, store))
        }
        #expect(isOver && indexes.count == 2)
    }

    @Test("Snapshots are taken of the new state, and installed over it")
    func snapshots() throws {
        let (template, file) = try Self.makeTemplate()
        let bench = try Self.open(template, file)
        let old = try bench.storage.takeSnapshot(of: bench.store)
        let store = try bench.replace(by: file)
        let snapshot = try bench.storage.takeSnapshot(of: store)
        #expect(snapshot.id.index == bench.index.next && old.id.index == bench.index)
        var target = try StateBench(try TemporaryStateDirectory())
        try target.found()
        try target.store.flush()
        for description in [old, snapshot] {
            try bench.send(description, to: target.storage)
            try target.storage.finishReception(description.id)
            try target.install(description.id)
        }
        #expect(try !hasObject(7, target.store) && hasObject(4, target.store))
        #expect(target.machine.restore.unsettled.count == 1)
        let again = try StateBench(try bench.directory.crashed())
        #expect(try again.storage.newestSnapshot() == snapshot)
    }

    @Test("A byte that is not what it was is found before the switch")
    func damaged() throws {
        let (template, file) = try Self.makeTemplate()
        let places = stride(from: 0, to: file.bytes.count, by: max(1, file.bytes.count / 60))
        for place in places {
            let bench = try StateBench(try template.crashed())
            var bytes = file.bytes
            bytes[place] ^= 0x20
            let target = try POSIXFileSystem().open(bench.storage.restoringPath, .createNew)
            try target.write(bytes)
            #expect(throws: (any Error).self, "byte \(place)") { try bench.replace(by: file) }
            let again = try StateBench(try bench.directory.crashed())
            #expect(again.index == bench.index)
        }
        for count in [0, 10, 100, file.bytes.count - 1] {
            let bench = try StateBench(try template.crashed())
            try POSIXFileSystem().open(bench.storage.restoringPath, .createNew).write(Array(file.bytes.prefix(count)))
            #expect(throws: (any Error).self, "\(count) bytes") { try bench.replace(by: file) }
        }
    }

    @Test("A full disk leaves the old state")
    func noSpace() throws {
        let (template, file) = try Self.makeTemplate()
        for step in 1...2_000 {
            let files = StoppingFileSystem()
            let bench = try Self.open(template, file, files)
            files.arm(.failure(at: step, .noSpace))
            let result = Result { try bench.replace(by: file) }
            if files.stepCount < step { return }
            files.disarm()
            let again = try StateBench(try bench.directory.crashed())
            if case .failure = result { #expect(again.index == bench.index || again.index == bench.index.next) }
            #expect(try StateChecker.check(again.store.makeSnapshot()).problems.isEmpty)
        }
        Issue.record("it never ended")
    }
}
