package import MetadataState

/// A round deletes more than half of what the cluster has in a store only if an operator has confirmed it.
package struct DeletionLimit: Sendable {
    /// Less is always plausible, or a store that is nearly empty would need attention all the time.
    private let floor: BodyCount

    package init(floor: BodyCount = BodyCount(count: 1000, bytes: 10 << 30)) { self.floor = floor }

    func isExceeded(by due: BodyCount, of all: BodyCount) -> Bool {
        (due.count >= floor.count && due.count > all.count / 2) || (due.bytes >= floor.bytes && due.bytes > all.bytes / 2)
    }

    /// Lifts the limit for the next round.
    package static func confirmation(in store: String, lineage: OutsideID) -> OutsideChange {
        .lineage(LineageChange(.confirmDeletion, store: store, lineage: lineage))
    }
}

extension CollectionRound {
    /// Counts what the round would delete, and takes the steps only if that is within the limit.
    func ifPlausible(_ progress: Progress, _ steps: @escaping @Sendable () -> OutsideSteps<Report>) -> OutsideSteps<Report> {
        if progress.isConfirmed { return steps() }
        return countUnrecorded(progress).then { unrecorded in
            read { (state, _) throws(MetadataReadError) in
                guard let record = try state.outsideState()?[store: store] else { return .refused(Self.outdated) }
                let most = BodyCount(
                    count: record.released.count + unrecorded.count, bytes: record.released.bytes &+ unrecorded.bytes)
                let all = BodyCount(count: most.count + record.live.count, bytes: most.bytes &+ record.live.bytes)
                guard limit.isExceeded(by: most, of: all) else { return steps() }
                return countDue(after: nil, progress, unrecorded).then { due, progress in
                    guard limit.isExceeded(by: due, of: all) else { return steps() }
                    var report = progress.report
                    report.unconfirmedCount = due.count
                    report.problem =
                        "more than half of the store would be deleted at once (\(due.count) of \(all.count) bodies); if that is intended, run `rustfs-admin store confirm-deletion \(store)`"
                    return .done(report)
                }
            }
        }
    }

    private func countDue(after last: CopyRecord?, _ progress: Progress, _ count: BodyCount) -> OutsideSteps<
        (BodyCount, Progress)
    > {
        readDue(after: last, progress) { due, progress, last in
            var count = count
            for record in due where record.isWhole && progress.owned.contains(record.copy.lineage) { count.add(record.length) }
            return last == nil ? .done((count, progress)) : countDue(after: last, progress, count)
        }
    }
}
