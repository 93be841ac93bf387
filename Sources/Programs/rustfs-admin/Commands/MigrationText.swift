import MigrationCopy

/// What `migrate` shows to people.
enum MigrationText {
    /// Without a terminal, the progress is a line for a log now and then.
    private static var progressSeconds: UInt64 { Console.showsProgress ? 1 : 30 }

    /// Counting begins shortly before the first line of progress.
    static var countingDelay: Duration { Console.showsProgress ? .zero : .seconds(progressSeconds - 5) }

    static func summary(_ report: MigrationReport) -> String {
        let counts = [
            ("buckets", report.buckets), ("users", report.users), ("copied", report.copied), ("already here", report.present),
            ("expired", report.expired), ("removed", report.removed), ("settled", report.settled),
            ("lost rights", report.lostRights.count),
        ]
        return counts.filter { $1 > 0 }.map { "\($0) \($1), " }.joined() + "not taken \(report.failed)"
            + (report.bytes > 0 ? ", \(Amount.bytes(report.bytes))" : "")
    }

    static func plan(_ report: MigrationReport) -> [String] {
        var table = TextTable([
            ("BUCKET", .left), ("COPY", .right), ("REPLACE", .right), ("REMOVE", .right), ("ALREADY THERE", .right),
            ("SETTINGS", .left),
        ])
        func cells(_ buckets: [MigrationReport.Bucket]) -> [String] {
            [\MigrationReport.Bucket.added, \.replaced, \.removed, \.present].map { column in
                let sum = buckets.reduce(Tally()) { $0 + $1[keyPath: column] }
                return sum.count == 0 ? "0" : "\(sum.count) (\(Amount.bytes(sum.bytes)))"
            }
        }
        for bucket in report.byBucket {
            let settings = (bucket.isNew ? ["new bucket"] : []) + bucket.settings
            table.add([bucket.name] + cells([bucket]) + [settings.joined(separator: ", ")])
        }
        if report.byBucket.count > 1 { table.add(["all buckets"] + cells(report.byBucket) + [""]) }
        return table.lines + ["This was a dry run, and nothing was written. A real run would end with: \(summary(report))"]
    }

    /// Until it is cancelled.
    static func showProgress(_ log: MigrationLog) async {
        let start = ContinuousClock.now
        var (before, time) = (UInt64(0), RemainingTime())
        while (try? await Task.sleep(for: .seconds(progressSeconds))) != nil {
            let (report, progress) = (log.report, log.progress)
            var parts = [position(progress) ?? summary(report)]
            if report.bytes > 0, !report.isDryRun {
                parts.append("\(Amount.bytes((report.bytes - before) / progressSeconds))/s")
            }
            if let left = time.estimate(progress, after: start.duration(to: .now)) {
                parts.append("\(Amount.duration(milliseconds: UInt64(left.components.seconds) * 1000)) left")
            }
            if report.failed > 0, progress.current != nil { parts.append("not taken \(report.failed)") }
            before = report.bytes
            let line = parts.joined(separator: ", ")
            if Console.showsProgress { Console.redraw(line) } else { Console.warn(line) }
        }
        Console.redraw("")
    }

    /// Nil before the first bucket.
    private static func position(_ progress: MigrationProgress) -> String? {
        guard let current = progress.current else { return nil }
        let (bucket, done) = ("\(progress.buckets[current]) (\(current + 1)/\(progress.buckets.count))", progress.done)
        guard let total = progress.remaining.map({ $0 + done }) else {
            return "\(bucket): \(Amount.count(done.count, "object")), \(Amount.bytes(done.bytes))"
        }
        return "\(bucket): \(done.count) of \(Amount.count(total.count, "object")), "
            + "\(Amount.bytes(done.bytes)) of \(Amount.bytes(total.bytes))"
    }
}
