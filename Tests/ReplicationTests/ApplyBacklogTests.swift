import Replication
import Testing

@Suite("The applier's backlog")
struct ApplyBacklogTests {
    @Test("It dates from the commit of the oldest batch that is not fully applied")
    func batches() {
        var backlog = ApplyBacklog()
        for index in [5, 7, 9] as [UInt64] { backlog.committed(upTo: index, at: index * 100) }
        backlog.applied(upTo: 4)
        #expect(backlog.since == 500)
        backlog.applied(upTo: 7)
        #expect(backlog.since == 700)
        backlog.committed(upTo: 10, at: 1000)
        backlog.applied(upTo: 10)
        backlog.committed(upTo: 10, at: 1100)
        #expect(backlog.since == .max)
    }
}
