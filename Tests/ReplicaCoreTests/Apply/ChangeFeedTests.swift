import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("The change feed of a cluster")
struct ChangeFeedTests {
    private static func changes(
        _ bench: ApplyBench, after index: UInt64? = nil
    ) throws(MetadataReadError) -> ListChangesPage {
        let reader = MetadataReader(bench.store.makeSnapshot(), tier: .all)
        let after = index.map { CommitPosition(index: $0, offset: .max) }
        return try reader.changes(ListChanges(after: after), upTo: bench.index.rawValue)
    }

    private static func code(_ body: () throws(MetadataReadError) -> ListChangesPage) -> EngineError.Code? {
        do throws(MetadataReadError) { _ = try body() } catch {
            if case .failed(let failure) = error { return failure.code }
        }
        return nil
    }

    @Test("begins when all members know it: whoever stands before that is told so")
    func begins() throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(ClusterVersion(5)))
        try bench.operation(3, sequenceNumber: 10, mark: 1, TestOperations.put("never told", 1))
        #expect(Self.code { () throws(MetadataReadError) in try Self.changes(bench) } == .unavailable)
        let before = bench.index.rawValue
        try bench.operation(3, sequenceNumber: 11, mark: 1, TestOperations.put("never told", 2))

        try bench.apply(.raiseVersion(ClusterVersion(6)))
        let start = bench.index.rawValue
        #expect(try Self.changes(bench).changes.isEmpty)
        // Entries that change nothing do not move the start.
        try bench.apply(.openSession(ApplyBench.session(1)))
        try bench.reload()
        try bench.operation(3, sequenceNumber: 12, mark: 1, TestOperations.put("told", 3))
        for page in [try Self.changes(bench), try Self.changes(bench, after: start)] {
            #expect(page.changes.map(\.record.key) == [Array("told".utf8)])
            #expect(page.history != 0)
        }
        #expect(Self.code { () throws(MetadataReadError) in try Self.changes(bench, after: before) } == .changesExpired)
    }

    @Test("is cut where it has no more than so many bytes, and nothing older")
    func retention() throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(ClusterVersion(6)))
        for number in UInt64(10)..<30 {
            let put = try TestOperations.put(String(repeating: "k", count: Int(number)), 1)
            var operation = try MetadataOperation(decoding: put.span)
            operation.timestamp = 1000 * number
            try bench.operation(3, sequenceNumber: number, mark: 1, operation.encoded)
            // Not every entry has a change.
            if number % 3 == 0 { try bench.apply(.openSession(ApplyBench.session(1))) }
        }
        let all = try Self.changes(bench).changes
        try #require(all.count == 20)
        let reader = MetadataReader(bench.store.makeSnapshot(), tier: .all)
        func keptCount(bytes: UInt64, since: UInt64) throws -> Int {
            let expired = ExpiredChanges(before: since, datedIndex: .max)
            guard let start = try reader.changesStart(keepingByteCount: bytes, without: expired) else { return all.count }
            return all.count { $0.position >= start }
        }
        for count in 1...all.count {
            let bytes = UInt64(all.suffix(count).reduce(0) { $0 + $1.record.encode().count })
            let time = all[all.count - count].record.timestamp
            #expect(try keptCount(bytes: bytes, since: time) == count)
            #expect(try keptCount(bytes: bytes - 1, since: 0) == count - 1)
            #expect(try keptCount(bytes: .max, since: time + 1) == count - 1)
            let first = all[all.count - count].position
            let start = try reader.changesStart(keepingByteCount: 0, without: ExpiredChanges(), sparingAfter: first.index - 1)
            #expect((start ?? all[0].position).index == first.index, "recent changes stay beyond the size")
        }
    }

    @Test("counts on after all changes are removed, whether a node restarts then or not")
    func countsOn() throws {
        let pages = try [false, true].map { restarts in
            var bench = try ApplyBench()
            try bench.apply(.raiseVersion(ClusterVersion(6)))
            try bench.operation(3, sequenceNumber: 10, mark: 1, TestOperations.put("gone", 1))
            let trim = MetadataChange.trimChanges(CommitPosition(index: bench.index.rawValue + 1, offset: 0))
            try bench.operation(3, sequenceNumber: 11, mark: 1, TestOperations.bytes(trim))
            if restarts { try bench.reload() }
            try bench.operation(3, sequenceNumber: 12, mark: 1, TestOperations.put("told", 2))
            return try Self.changes(bench)
        }
        #expect(pages[0] == pages[1])
        #expect(pages[0].changes.count == 1 && pages[0].changes[0].record.precedingByteCount > 0)
    }
}
