import Foundation
import KeyValueStore
import Testing

private let small = ColumnFamily(index: 0, name: "small")
private let large = ColumnFamily(index: 1, name: "large", holdsLargeValues: true)
private let families = [small, large]

private func copy(_ bytes: RawSpan) -> [UInt8] { unsafe bytes.withUnsafeBytes { unsafe Array($0) } }

extension KeyValueReader {
    fileprivate func get(_ key: [UInt8], _ family: ColumnFamily = small, tier: ReadTier = .all) throws -> [UInt8]? {
        try withValue(key, in: family, tier: tier, copy)
    }
}

extension RocksDBStore {
    fileprivate func put(
        _ value: [UInt8], for key: [UInt8], in targets: [ColumnFamily] = [small], _ durability: WriteDurability = .synced
    ) throws {
        let transaction = makeTransaction()
        for family in targets { transaction.put(value, for: key, in: family) }
        try commit(transaction, durability: durability)
    }
}

@Suite("RocksDB")
struct RocksDBStoreTests {
    let directory: TemporaryDirectory
    var path: String { directory.appending("store") }

    init() throws { directory = try TemporaryDirectory() }

    /// The files as a crash at this instant would leave them.
    private func crashCopy(_ name: String = "crashed") throws -> String {
        try copyStore(at: path, to: directory.appending(name))
        return directory.appending(name)
    }

    @Test("keeps every commit over a reopening", arguments: [true, false])
    func reopened(usesWriteAheadLog: Bool) throws {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = usesWriteAheadLog
        for round in UInt8(0)..<5 {
            let store = try RocksDBStore(path: path, families: families, options: options)
            for earlier in 0..<round { #expect(try store.makeSnapshot().get([earlier]) == [earlier]) }
            try store.put([round], for: [round], round % 2 == 0 ? .synced : .buffered)
            store.close()
        }
    }

    @Test("refuses a nonblocking transaction whatever may take long, and goes on")
    func nonblocking() throws {
        func isRefused(_ body: () throws -> Void) -> Bool {
            do { try body() } catch { return (error as? KeyValueStoreError)?.code == .incomplete }
            return false
        }
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        let store = try RocksDBStore(path: path, families: families, options: options)
        try store.put([1], for: [1], .synced)
        try store.put([2], for: [2], .buffered)
        try store.put(Array(repeating: 3, count: 5000), for: [3], .buffered)

        let transaction = store.makeNonblockingTransaction()
        #expect(isRefused { _ = try transaction.get([1]) }, "it is only on the disk")
        #expect(try transaction.get([2]) == [2])
        #expect(isRefused { _ = try transaction.get([3]) }, "it is large")
        #expect(try transaction.get([4]) == nil)
        #expect(isRefused { _ = try transaction.makeCursor(in: small, from: nil, to: nil, tier: .all) })
        transaction.put([4], for: [4], in: small)
        #expect(isRefused { try store.commit(transaction, durability: .synced) })
        #expect(try store.makeSnapshot().get([4]) == nil)
        try store.commit(transaction, durability: .buffered)
        #expect(try store.makeSnapshot().get([4]) == [4])
    }

    @Test("keeps every synced and buffered commit over a crash of the process")
    func crashedWithLog() throws {
        let store = try RocksDBStore(path: path, families: families)
        try store.put([1], for: [1], in: families, .synced)
        try store.put([2], for: [2], in: families, .buffered)
        let crashed = try RocksDBStore(path: crashCopy(), families: families)
        for family in families {
            #expect(try crashed.makeSnapshot().get([1], family) == [1])
            #expect(try crashed.makeSnapshot().get([2], family) == [2])
        }
    }

    @Test("without its log goes back to the last flush, in all families alike")
    func crashedWithoutLog() throws {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        let store = try RocksDBStore(path: path, families: families, options: options)
        try store.put([1], for: [1], in: families, .buffered)
        try store.flush()
        try store.put([2], for: [2], in: families, .synced)
        try store.put([3], for: [3], in: families, .buffered)
        let crashed = try RocksDBStore(path: crashCopy(), families: families, options: options)
        for family in families {
            #expect(try crashed.makeSnapshot().get([1], family) == [1])
            #expect(try crashed.makeSnapshot().get([2], family) == [2])
            #expect(try crashed.makeSnapshot().get([3], family) == nil)
        }
    }

    /// The C interface flushes single families only; a crash between two of them would tear a commit apart.
    @Test("without its log flushes all families in one change of the manifest")
    func atomicFlush() throws {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        options.backgroundJobs = 1
        let store = try RocksDBStore(path: path, families: families, options: options)
        let (enough, done) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let flusher = Thread {
            var round = UInt8(0)
            while enough.wait(timeout: .now()) == .timedOut {
                round &+= 1
                do {
                    try store.put([round], for: [0], in: families, .buffered)
                    try store.flush()
                } catch {
                    Issue.record(error)
                }
            }
            done.signal()
        }
        flusher.start()
        // A copy made while the store works may be no store at all; those that open are what a crash could have left.
        var (copies, opened) = (0, 0)
        while opened < 10, copies < 2000 {
            copies += 1
            // The manifest is copied first: what it names later must be there.
            let name = "crashed-\(copies)"
            guard let crashed = try? crashCopy(name),
                // The copy of this file may be newer than that of the manifest.
                (try? FileManager.default.removeItem(atPath: "\(crashed)/\(RocksDBFileName.syncedLengths)")) != nil,
                let copy = try? RocksDBStore(path: crashed, families: families, options: options)
            else { continue }
            opened += 1
            let snapshot = copy.makeSnapshot()
            let (first, second) = (try snapshot.get([0], small), try snapshot.get([0], large))
            #expect(first == second, "copy \(copies)")
        }
        enough.signal()
        done.wait()
        #expect(opened == 10, "of \(copies) copies")
    }

    @Test("saves the commits of an older log that has been deleted")
    func olderLogDeleted() throws {
        var options = RocksDBOptions()
        options.writeBufferBytes = 1 << 20
        let store = try RocksDBStore(path: path, families: families, options: options)
        defer { store.close() }
        try store.put([1], for: [1])
        // The other family's flush begins a new log, and the first one stays for this family.
        try store.put([UInt8](repeating: 2, count: 2 << 20), for: [2], in: [large])
        try store.put([3], for: [3], in: [large])
        let logs = try FileManager.default.contentsOfDirectory(atPath: path).filter { $0.hasSuffix(".log") }.sorted()
        try #require(logs.count == 2)
        try FileManager.default.removeItem(atPath: "\(path)/\(logs[0])")
        Thread.sleep(forTimeInterval: 0.2)
        try store.put([4], for: [4])
        // A copy can fail while the store deletes its other log.
        for attempt in 0..<100 {
            guard let copy = try? RocksDBStore(path: crashCopy("crashed-\(attempt)"), families: families, options: options)
            else { continue }
            #expect(try copy.makeSnapshot().get([1]) == [1])
            return
        }
        Issue.record("no copy opens")
    }

    @Test("is locked while another process holds it")
    func lockedByAnotherProcess() throws {
        try RocksDBStore(path: path, families: families).close()
        let other = Process()
        let (input, output) = (Pipe(), Pipe())
        other.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        let script =
            "import fcntl, sys; f = open(sys.argv[1], 'w'); fcntl.lockf(f, fcntl.LOCK_EX); print(1, flush=True); sys.stdin.read()"
        other.arguments = ["python3", "-c", script, path + "/LOCK"]
        other.standardInput = input
        other.standardOutput = output
        try other.run()
        _ = output.fileHandleForReading.readData(ofLength: 1)
        let error = #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: path, families: families) }
        #expect(error?.code == .locked)
        #expect(error?.detail.contains(path) == true)
        try input.fileHandleForWriting.close()
        other.waitUntilExit()
        try RocksDBStore(path: path, families: families).close()
    }

    @Test("is locked while it is open and free after close")
    func locked() throws {
        let store = try RocksDBStore(path: path, families: families)
        do {
            _ = try RocksDBStore(path: path, families: families)
            Issue.record("a second store opened")
        } catch {
            #expect(error.code == .locked)
            #expect(error.detail.contains(path))
        }
        store.close()
        let again = try RocksDBStore(path: path, families: families)
        again.close()
    }

    @Test("stays locked and alive until the last snapshot of a closed store goes")
    func snapshotOutlivesClose() throws {
        var snapshot: RocksDBSnapshot?
        do {
            let store = try RocksDBStore(path: path, families: families)
            try store.put([1], for: [1])
            snapshot = store.makeSnapshot()
            store.close()
        }
        #expect(throws: KeyValueStoreError.self) { try snapshot?.get([1]) }
        #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: path, families: families) }
        snapshot = nil
        let store = try RocksDBStore(path: path, families: families)
        #expect(try store.makeSnapshot().get([1]) == [1])
    }

    /// RocksDB opens 16 table files with the store and the others when they are read. A read from memory of a key in one of
    /// those came back as found and empty, which showed as damage, now and then, after restarts.
    @Test("answers incomplete, and no empty value, for what is in a table file that is not open yet")
    func memoryTierOfUnopenedFiles() throws {
        let keys = (0..<40).map { [UInt8($0)] }
        do {
            let store = try RocksDBStore(path: path, families: families)
            for group in 0..<10 {
                for key in keys[(group * 4)..<(group * 4 + 3)] {
                    try store.put([7, 7, 7], for: key, in: [group % 2 == 0 ? small : large])
                    try store.flush()
                }
            }
            store.close()
        }
        var options = RocksDBOptions()
        options.openFilesMax = 20
        let store = try RocksDBStore(path: path, families: families, options: options)
        defer { store.close() }
        let snapshot = store.makeSnapshot()
        for family in families {
            for key in keys {
                do {
                    let value = try snapshot.get(key, family, tier: .memory)
                    let number = Int(key[0])
                    let isThere = number % 4 < 3 && (number / 4 % 2 == 0) == (family == small)
                    #expect(value == (isThere ? [7, 7, 7] : nil), "key \(key) in \(family.name)")
                } catch let error as KeyValueStoreError {
                    #expect(error.code == .incomplete)
                }
            }
        }
    }

    @Test("answers incomplete for what is not in memory, and the value once it was read", arguments: families)
    func memoryTier(_ family: ColumnFamily) throws {
        let value = [UInt8](repeating: 7, count: 10_000)
        do {
            let store = try RocksDBStore(path: path, families: families)
            try store.put(value, for: [1], in: [family])
            #expect(try store.makeSnapshot().get([1], family, tier: .memory) == value, "in the memtable")
            try store.flush()
            store.close()
        }
        let store = try RocksDBStore(path: path, families: families)
        let snapshot = store.makeSnapshot()
        let error = #expect(throws: KeyValueStoreError.self) { try snapshot.get([1], family, tier: .memory) }
        #expect(error?.code == .incomplete)
        let cursorError = #expect(throws: KeyValueStoreError.self) {
            let cursor = try snapshot.makeCursor(in: family, from: nil, to: nil, tier: .memory)
            try cursor.seekToFirst()
        }
        #expect(cursorError?.code == .incomplete)
        #expect(try snapshot.get([1], family) == value)
        #expect(try snapshot.get([1], family, tier: .memory) == value)
    }

    @Test("creates missing families and refuses one that it does not know")
    func familiesChange() throws {
        let first = try RocksDBStore(path: path, families: [small])
        try first.put([1], for: [1])
        first.close()
        let second = try RocksDBStore(path: path, families: families)
        #expect(try second.makeSnapshot().get([1]) == [1])
        try second.put([2], for: [2], in: [large])
        second.close()
        let error = #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: path, families: [small]) }
        #expect(error?.code == .invalidArgument)
        #expect(error?.detail.contains("large") == true)
    }

    @Test(
        "refuses families whose names or indexes make no sense",
        arguments: [
            [ColumnFamily(index: 0, name: "default")], [ColumnFamily(index: 0, name: "")], [ColumnFamily(index: 1, name: "a")],
            [ColumnFamily(index: 0, name: "a"), ColumnFamily(index: 1, name: "a")],
        ])
    func badFamilies(_ families: [ColumnFamily]) throws {
        let error = #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: path, families: families) }
        #expect(error?.code == .invalidArgument)
    }

    @Test("says which directory it could not make")
    func missingParent() throws {
        let missing = directory.appending("missing/store")
        let error = #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: missing, families: families) }
        #expect(error?.code == .ioError)
        #expect(error?.detail.contains(missing) == true)
    }

    @Test("does not take a directory that it cannot list for an empty one")
    func unlistable() throws {
        let loop = directory.appending("loop")
        try FileManager.default.createSymbolicLink(atPath: loop, withDestinationPath: loop)
        let error = #expect(throws: KeyValueStoreError.self) { try RocksDBStore(path: loop, families: families) }
        #expect(error?.detail.contains("cannot list \(loop)") == true)
    }

    @Test("puts large values into blob files in the families that hold them")
    func blobFiles() throws {
        let store = try RocksDBStore(path: path, families: families)
        try store.put([UInt8](repeating: 1, count: 10_000), for: [1], in: [large])
        try store.flush()
        #expect(store.statistics().contains { $0.name == "blob_live_bytes" && $0.value > 9_000 })
        #expect(store.statistics().contains { $0.name == "level0_files" && $0.value == 1 })
    }
}
