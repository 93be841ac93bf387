import MigrationCopy
import Testing

@Suite("The progress of a migration")
struct ProgressTests {
    private func progress(_ totals: [Int]?, current: Int = 0, before: Int = 0, done: Int) -> MigrationProgress {
        var progress = MigrationProgress()
        (progress.totals, progress.current) = (totals?.map { Tally(count: $0) }, current)
        (progress.doneBefore, progress.doneInCurrent) = (Tally(count: before), Tally(count: done))
        return progress
    }

    @Test("Neither a bucket that has failed nor one that has grown distorts what remains")
    func remaining() {
        #expect(progress([100, 10, 5], current: 1, before: 3, done: 4).remaining == Tally(count: 11))
        #expect(progress([10, 5], done: 30).remaining == Tally(count: 5))
    }

    @Test("There is no estimate without a total, or without any advance")
    func unknown() {
        var (uncounted, stalled) = (RemainingTime(), RemainingTime())
        #expect(uncounted.estimate(progress(nil, done: 5), after: .seconds(1)) == nil)
        #expect(stalled.estimate(progress([10], done: 0), after: .seconds(1)) == nil)
    }

    @Test("A resumed run forgets how quickly it passed over what was there")
    func resumed() {
        var time = RemainingTime()
        let estimates = (1...100).map { time.estimate(progress([10_000], done: 9000 + $0), after: .seconds($0)) }
        #expect(estimates.last == .seconds(900))
    }
}
