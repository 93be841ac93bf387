import FileAccess
import FileAccessTestKit
import Replication
import Testing

@Suite("Emptying the directories of a reader")
struct DirectoryClearingTests {
    private let parts = ["/fast-disk/kv", "/mx", "/log", "/snapshots"]

    private func marked() throws -> NodeDirectoriesTests.Node {
        let node = try NodeDirectoriesTests.Node(isReplica: true)
        try node.directories().markStart()
        return node
    }

    @Test("After a power loss at any step, the next attempt finishes")
    func powerLoss() throws {
        let whole = try marked().disk
        let before = whole.operationCount
        try DirectoryClearing.clear(data: "/data", parts: parts, whole)
        for step in 1...whole.operationCount - before {
            let disk = try marked().disk
            disk.inject(.halt, at: disk.operationCount + step)
            try? DirectoryClearing.clear(data: "/data", parts: parts, disk)
            disk.crash(keeping: .some(seed: UInt64(step)))
            try DirectoryClearing.clear(data: "/data", parts: parts, disk)
            let names = try (parts + ["/data"]).flatMap { try disk.list($0) }
            #expect(names == ["LOCK"], "step \(step)")
        }
    }

    @Test("What a crash has left is deleted, and what others have put there stays")
    func knownNames() throws {
        let node = try marked()
        try node.create(
            "/fast-disk/kv/STORE.new", "/fast-disk/kv/exporting-1f/CURRENT", "/snapshots/taking.tmp/a", "/log/MARK.new")
        for part in parts { try node.create("\(part)/backups/file") }
        try DirectoryClearing.clear(data: "/data", parts: parts, node.disk)
        for part in parts { #expect(try node.disk.list(part) + node.disk.list("\(part)/backups") == ["backups", "file"]) }
    }

    @Test("A directory with another node's mark, or with none, is left alone")
    func foreign() throws {
        let node = try marked()
        try node.setMark(.bodies, try marked().mark(.bodies))
        try node.disk.unlink("/fast-disk/kv/MARK")
        try DirectoryClearing.clear(data: "/data", parts: parts, node.disk)
        #expect(try node.disk.exists("/mx/ab/body"))
        #expect(try node.disk.exists("/fast-disk/kv/CURRENT"))
        #expect(try node.disk.list("/log").isEmpty)
    }
}
