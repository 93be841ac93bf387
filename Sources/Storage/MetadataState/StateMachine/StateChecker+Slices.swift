import KeyValueStore
import Synchronization

/// Checking on several threads. The versions are nearly all of the work, so the threads take slices of them in turn.
extension StateChecker where Reader: Sendable {
    /// - Parameter run: calls its argument on any number of threads, at least one, and returns when all calls have returned.
    @specialized(where Reader == RocksDBSnapshot)
    package static func check(
        _ reader: Reader, sliceVersionCount: Int, onThreads run: (@escaping @Sendable () -> Void) -> Void
    ) throws(MetadataStoreFailure) -> Report {
        var checker = StateChecker(reader: reader, pause: { true })
        try checker.checkSystem()
        try checker.checkBuckets()
        let slices = Mutex(Slices(report: checker.report, ledger: checker.ledger, neededBodyCount: checker.neededBodyCount))
        run { [coordination = checker.coordination, buckets = checker.buckets] in
            do throws(MetadataStoreFailure) {
                while true {
                    let range = try slices.withLock { slices throws(MetadataStoreFailure) in
                        try slices.take(sliceVersionCount, of: reader)
                    }
                    guard let range else { return }
                    var slice = StateChecker(reader: reader, pause: { true }, coordination: coordination, buckets: buckets)
                    try slice.checkVersions(from: range.start, to: range.end)
                    slices.withLock { $0.add(slice) }
                }
            } catch {
                slices.withLock { $0.failure = $0.failure ?? error }
            }
        }
        let found = slices.withLock { $0 }
        if let failure = found.failure { throw failure }
        (checker.report, checker.ledger) = (found.report, found.ledger)
        (checker.counted, checker.neededBodyCount) = (found.counted, found.neededBodyCount)
        return try checker.finish()
    }

    /// Where the next slice starts, and the sum of what the finished ones have found.
    private struct Slices: Sendable {
        var report: Report
        var ledger: CountLedger
        var counted: [BucketID: BucketCounters] = [:]
        var neededBodyCount = 0
        var failure: MetadataStoreFailure?
        var next: [UInt8]? = []

        /// The next `count` versions, and the remaining ones of the last key.
        mutating func take(_ count: Int, of reader: Reader) throws(MetadataStoreFailure) -> (start: [UInt8], end: [UInt8]?)? {
            guard failure == nil, let start = next else { return nil }
            do throws(KeyValueStoreError) {
                var cursor = try reader.makeCursor(in: KeySchema.objects, from: start, to: nil, tier: .all)
                try cursor.seekToFirst()
                for _ in 1..<count where cursor.isValid { try cursor.next() }
                let last = cursor.isValid ? cursor.copiedKey.dropLast(KeySchema.positionByteCount) : []
                while cursor.isValid, cursor.copiedKey.dropLast(KeySchema.positionByteCount) == last { try cursor.next() }
                next = cursor.isValid ? cursor.copiedKey : nil
            } catch { throw .store(error) }
            return (start, next)
        }

        mutating func add(_ slice: StateChecker) {
            report.problems += slice.report.problems.prefix(StateCheckLimits.problemCountMax - report.problems.count)
            report.problemCount += slice.report.problemCount
            report.versionCount += slice.report.versionCount
            report.digest.add(slice.report.digest)
            ledger.add(slice.ledger)
            neededBodyCount += slice.neededBodyCount
            counted.merge(slice.counted) { (sum: BucketCounters, more: BucketCounters) in
                BucketCounters(
                    objects: sum.objects + more.objects, versions: sum.versions + more.versions, bytes: sum.bytes &+ more.bytes)
            }
        }
    }
}
