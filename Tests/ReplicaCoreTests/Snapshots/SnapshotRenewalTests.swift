import Raft
import ReplicaCore
import Testing

@Suite("A snapshot that keeps old files is replaced")
struct SnapshotRenewalTests {
    @Test("soon if that is urgent, and else at the usual spacing", arguments: [true, false])
    func renewed(isUrgent: Bool) throws {
        var settings = TestCluster.settings
        settings.snapshots.entryCountMax = 1_000_000
        settings.snapshots.byteCountMax = 1 << 40
        settings.snapshots.intervalMilliseconds = nil
        settings.snapshots.spacingMilliseconds = 2400
        let cluster = try TestCluster.ready(1, settings: settings)
        let node = cluster.nodes[0]
        _ = cluster.command(.takeSnapshot, on: node)
        let first = node.compactedTo
        for number in 0..<30 { try cluster.putAndWait("k\(number)", 1, on: node) }
        cluster.run(milliseconds: 200)
        node.handle(.snapshotOutdated(isUrgent: isUrgent), at: cluster.now)
        cluster.run(milliseconds: 2400)
        #expect((node.compactedTo != first) == isUrgent)
        node.handle(.snapshotOutdated(isUrgent: isUrgent), at: cluster.now)
        cluster.run(milliseconds: 100)
        #expect(node.compactedTo != first)
        try cluster.expectSound()
    }

    @Test("and the whole log is cut when it fills the disk", arguments: [true, false])
    func logIsCut(hasSnapshot: Bool) throws {
        var settings = TestCluster.settings
        settings.snapshots.keptByteCount = 1 << 30
        let cluster = try TestCluster.ready(1, settings: settings)
        let node = cluster.nodes[0]
        for number in 0..<5 { try cluster.putAndWait("k\(number)", 1, on: node) }
        if hasSnapshot { _ = cluster.command(.takeSnapshot, on: node) }
        cluster.run(milliseconds: 1000)
        #expect(node.compactedTo == nil)
        node.handle(.logFillsDisk, at: cluster.now)
        cluster.run(milliseconds: 100)
        #expect(node.replica?.local.core.baseIndex == node.replica?.local.applied)
        try cluster.putAndWait("after", 1, on: node)
        try cluster.expectSound()
    }
}
