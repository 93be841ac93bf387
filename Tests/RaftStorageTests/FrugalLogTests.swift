import FileAccess
import FileAccessTestKit
import Raft
import RaftStorage
import Testing

@Suite("A log on a full disk")
struct FrugalLogTests {
    @Test("gives up retained segments and spare reserves, and goes on from there")
    func shrinks() throws {
        var fixture = LogFixture()
        fixture.settings.reserveCountMax = 3
        fixture.settings.retainedByteCountMin = 100_000
        let log = try fixture.open().log
        func write(_ indexes: ClosedRange<UInt64>) throws {
            for index in indexes {
                let payload = [UInt8](repeating: 7, count: 1000)
                try log.commit(LogBatch(hardState: state(1, commit: index), entries: [entry(index, payload)]))
                try log.maintain()
            }
        }
        try write(1...300)
        log.retentionFloor = LogIndex(300)
        try log.commit(LogBatch(snapshot: .compaction(mark(300)), hardState: state(1, commit: 300)))
        try log.maintain()
        #expect(log.segmentCount > 1 && log.reserveCount == 3)

        log.isFrugal = true
        try log.maintain()
        #expect(log.segmentCount == 1 && log.reserveCount == 1 && !log.needsMaintenance)
        #expect(try fixture.disk.list(LogFixture.directory).filter { $0.hasSuffix(".log") }.count == 2)

        // Into segments with the numbers of those that were deleted.
        try write(301...400)
        let reopened = try fixture.open().log
        #expect(reopened.contents.lastIndex == LogIndex(400) && reopened.contents.baseIndex <= LogIndex(300))
    }
}
