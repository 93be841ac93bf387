import FileAccess
import FileAccessTestKit
import Foundation
import MetadataState
import Raft
import RaftStorage
import ReplicaCore
import Replication
import Testing

@Suite("The directories of a node belong together")
struct NodeDirectoriesTests {
    /// The files by which a start knows directories that an engine has opened.
    struct Node {
        let disk = FaultyFileSystem()
        var isReplica = false

        init(isReplica: Bool) throws {
            try create("/fast-disk/kv/CURRENT", "/mx/START", "/mx/ab/body", "/data/LOCK")
            if isReplica { try becomeReplica() }
        }

        mutating func becomeReplica() throws {
            isReplica = true
            try create("/log/\(LogFormat.segmentName(1))", "/snapshots/incoming/piece")
            let file = NodeIdentityFile(dataDirectory: "/data", fileSystem: disk)
            _ = try file.create(node: NodeID(1))
            _ = try file.join(ClusterID(7))
        }

        func create(_ paths: String...) throws {
            for path in paths {
                let directory = URL(filePath: path).deletingLastPathComponent().path
                try disk.makeDirectories(directory)
                try disk.replaceFile(path, in: directory, with: [])
            }
        }

        func directories(version: UInt32 = 9) -> NodeDirectories {
            NodeDirectories(
                data: "/data", keyValue: "/fast-disk/kv", bodies: "/mx", raft: isReplica ? ("/log", "/snapshots") : nil,
                version: ClusterVersion(version), fileSystem: disk)
        }

        func path(_ part: DirectoryPart) -> String {
            ["/data", "/fast-disk/kv", "/mx", "/log", "/snapshots"][Int(part.rawValue)]
        }

        func mark(_ part: DirectoryPart) throws -> [UInt8] {
            try disk.readFile("\(path(part))/\(part.markName)", byteCountMax: 1000)
        }

        func setMark(_ part: DirectoryPart, _ bytes: [UInt8]) throws {
            try disk.replaceFile("\(path(part))/\(part.markName)", in: path(part), with: bytes)
        }

        func expectRefusal(
            of part: DirectoryPart, _ problem: DirectoryRefusal.Problem, version: UInt32 = 9,
            sourceLocation: SourceLocation = #_sourceLocation
        ) {
            let refusal = #expect(throws: DirectoryRefusal.self, sourceLocation: sourceLocation) {
                try directories(version: version).check()
            }
            #expect(
                refusal?.part == part && refusal?.problem == problem, "\(refusal?.description ?? "")",
                sourceLocation: sourceLocation)
        }
    }

    enum Occasion: CaseIterable {
        case firstMarking, laterMarking, becomingReplica, acceptedBodies, acceptedData

        func node() throws -> Node {
            var node = try Node(isReplica: self == .laterMarking)
            if self != .firstMarking { try node.directories().markStart() }
            switch self {
            case .firstMarking, .laterMarking: break
            case .becomingReplica: try node.becomeReplica()
            case .acceptedBodies, .acceptedData:
                let part: DirectoryPart = self == .acceptedData ? .data : .bodies
                try node.disk.unlink("\(node.path(part))/\(part.markName)")
                try node.create("\(node.path(part))/ACCEPT")
            }
            return node
        }
    }

    @Test(
        "Power loss at any step of a marking, and at the same step of the next, leaves directories that start",
        arguments: Occasion.allCases)
    func powerLoss(_ occasion: Occasion) throws {
        let whole = try occasion.node()
        let before = whole.disk.operationCount
        try whole.directories().markStart()
        for step in 1...whole.disk.operationCount - before {
            for survival in [.nothing, .everything, .some(seed: UInt64(step))] as [FaultyFileSystem.Survival] {
                let node = try occasion.node()
                for _ in 0..<2 {
                    node.disk.inject(.halt, at: node.disk.operationCount + step)
                    try? node.directories().markStart()
                    node.disk.crash(keeping: survival)
                    #expect(throws: Never.self, "step \(step)") { try node.directories().check() }
                }
                try node.directories().markStart()
                try node.disk.removeAll("/mx")
                node.expectRefusal(of: .bodies, .missing)
            }
        }
    }

    @Test("A directory from before the last start or stop is older", arguments: DirectoryPart.allCases)
    func older(_ part: DirectoryPart) throws {
        let node = try Node(isReplica: true)
        try node.directories().markStart()
        let old = try node.mark(part)
        try node.directories().markStop()
        try node.setMark(part, old)
        node.expectRefusal(of: part, .older)
    }

    @Test("A directory of another node is foreign, and so is one of a copy that has been started as often")
    func foreign() throws {
        let (node, other) = (try Node(isReplica: false), try Node(isReplica: false))
        for each in [node, other] { try each.directories().markStart() }
        let own = try node.mark(.bodies)
        try node.setMark(.bodies, try other.mark(.bodies))
        node.expectRefusal(of: .bodies, .foreign)
        try node.setMark(.bodies, try node.mark(.keyValue))
        node.expectRefusal(of: .bodies, .misplaced(.keyValue))

        try node.setMark(.bodies, own)
        for part in [.data, .keyValue, .bodies] as [DirectoryPart] { try other.setMark(part, try node.mark(part)) }
        for each in [node, other] { try each.directories().markStart() }
        try node.setMark(.bodies, try other.mark(.bodies))
        node.expectRefusal(of: .bodies, .foreign)
    }

    @Test(
        "A directory that is gone or empty is refused, with marks and before there are any", arguments: DirectoryPart.allCases,
        [false, true])
    func absent(_ part: DirectoryPart, isMarked: Bool) throws {
        let node = try Node(isReplica: true)
        if isMarked { try node.directories().markStart() }
        try node.disk.removeAll(node.path(part))
        node.expectRefusal(of: part, .missing)
        try node.disk.makeDirectories(node.path(part))
        node.expectRefusal(of: part, .empty)
        try node.create("\(node.path(part))/ACCEPT")
        if part == .bodies || part == .snapshots {
            try node.directories().check()
        } else {
            node.expectRefusal(of: part, .empty)
        }
    }

    @Test("Any changed byte of a mark is damage, and a whole one of another layout is newer")
    func bytes() throws {
        let node = try Node(isReplica: false)
        try node.directories().markStart()
        let mark = try node.mark(.bodies)
        #expect(mark.count == DirectoryMark.byteCount)
        #expect(Array(mark.prefix(18)) == Array("RFSMMARK".utf8) + [1, 0, 0, 0, 2, 2, 9, 0, 0, 0])
        #expect(Array(mark[26..<34]) == [1, 0, 0, 0, 0, 0, 0, 0] && mark[26..<42] == mark[42..<58])
        for offset in mark.indices {
            var changed = mark
            changed[offset] ^= 1
            try node.setMark(.bodies, changed)
            node.expectRefusal(of: .bodies, .damagedMark)
        }
        let content = DirectoryMark.magic + [2, 0, 0, 0]
        try node.setMark(.bodies, content + (0..<4).map { UInt8(truncatingIfNeeded: content.checksum >> (8 * $0)) })
        node.expectRefusal(of: .bodies, .newer(nil, supported: ClusterVersion(9)))
    }

    @Test("A single node takes the version of its build, which nothing overrides; a replica leaves versions to its cluster")
    func versions() throws {
        let single = try Node(isReplica: false)
        try single.directories(version: 9).markStart()
        try single.directories(version: 10).markStart()
        try single.disk.removeAll("/data")
        try single.create("/data/ACCEPT", "/fast-disk/kv/ACCEPT")
        single.expectRefusal(of: .keyValue, .newer(ClusterVersion(10), supported: ClusterVersion(9)))

        let replica = try Node(isReplica: true)
        try replica.directories(version: 10).markStart()
        try replica.directories(version: 9).check()
    }
}
