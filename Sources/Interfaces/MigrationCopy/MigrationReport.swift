import Migration
import S3Requests
import Synchronization

/// What a run has come to, or what a dry run expects of a real one.
package struct MigrationReport: Sendable, Encodable {
    package struct Entry: Sendable, Encodable {
        package var what: String
        package var why: String
    }

    package struct Bucket: Sendable, Encodable {
        package let name: String
        package var isNew = false
        /// The subresources that were set or deleted, such as `lifecycle`.
        package var settings: [String] = []
        package var added = Tally()
        /// Copied over an object that differed.
        package var replaced = Tally()
        package var removed = Tally()
        package var present = Tally()
    }

    package var isDryRun = false
    package var byBucket: [Bucket] = []
    package var buckets = 0
    package var users = 0
    /// Versions and delete markers.
    package var copied = 0
    /// Of those copied: the source has no checksum to compare with.
    package var unchecked = 0
    /// Versions and delete markers that were here already.
    package var present = 0
    /// Versions and delete markers that lifecycle rules have removed here, or would remove at once.
    package var expired = 0
    /// Versions and delete markers that an earlier run copied, and that the source has deleted since.
    package var removed = 0
    /// Keys of buckets that are read through, for which the server needs the source no more.
    package var settled = 0
    /// That went through this program.
    package var bytes: UInt64 = 0
    package var failed = 0
    /// The first of what has failed.
    package var failures: [Entry] = []
    /// The first of the rights that a policy gave at the source and does not give here.
    package var lostRights: [Entry] = []
    /// The first of what is different here, and no failure.
    package var remarks: [Entry] = []
    /// In a dry run, the first of what would be replaced, removed or unlocked.
    package var changes: [Entry] = []
}

/// The report while it grows.
package final class MigrationLog: Sendable {
    /// Of each list. `tell` hears of all.
    private static let entryCountMax = 1000

    private let state = Mutex(MigrationReport())
    private let position = Mutex(MigrationProgress())
    private let explain: @Sendable (String) -> String
    private let tell: @Sendable (String) -> Void

    /// - Parameter explain: may add a remedy to the reason for a failure.
    package init(
        isDryRun: Bool, explain: @escaping @Sendable (String) -> String = { $0 }, tell: @escaping @Sendable (String) -> Void
    ) {
        (self.explain, self.tell) = (explain, tell)
        count { $0.isDryRun = isDryRun }
    }

    package var progress: MigrationProgress { position.withLock { $0 } }

    package var report: MigrationReport { state.withLock { $0 } }

    func count(_ change: (inout MigrationReport) -> Void) { state.withLock { change(&$0) } }

    func advance(_ change: (inout MigrationProgress) -> Void) { position.withLock { change(&$0) } }

    /// Buckets are copied one after the other.
    func begin(_ bucket: String) {
        count { $0.byBucket.append(.init(name: bucket)) }
        advance { ($0.current, $0.doneBefore, $0.doneInCurrent) = (($0.current ?? -1) + 1, $0.done, Tally()) }
    }

    func countInBucket(_ change: (inout MigrationReport.Bucket) -> Void) {
        count { change(&$0.byBucket[$0.byBucket.count - 1]) }
    }

    /// Names a change that a dry run leaves undone.
    func plan(_ what: String, _ change: String) {
        count { if $0.changes.count < Self.entryCountMax { $0.changes.append(.init(what: what, why: change)) } }
        tell("Planned: \(what): \(change)")
    }

    func fail(_ what: String, _ reason: String) {
        let why = explain(reason)
        count {
            $0.failed += 1
            if $0.failures.count < Self.entryCountMax { $0.failures.append(.init(what: what, why: why)) }
        }
        tell("Not taken: \(what): \(why)")
    }

    func remark(_ what: String, _ why: String) {
        count { if $0.remarks.count < Self.entryCountMax { $0.remarks.append(.init(what: what, why: why)) } }
        tell("Note: \(what): \(why)")
    }

    func lose(_ what: String, _ why: String) {
        count { if $0.lostRights.count < Self.entryCountMax { $0.lostRights.append(.init(what: what, why: why)) } }
        tell("Right lost: \(what): \(why)")
    }

    func note(_ policy: TranslatedPolicy, of what: String) {
        for loss in policy.losses { lose(what, loss) }
        for text in policy.remarks { remark(what, text) }
    }

    /// Notes a failure and goes on. - Parameter body: may be repeated.
    func attempt(_ what: String, _ body: () async throws -> Void) async {
        do { try await retrying(body) } catch { fail(what, "\(error)") }
    }
}

/// Adds one key to the progress: its bytes as they are transferred, and the rest at the end. No retry counts twice.
final class KeyProgress: Sendable {
    private let log: MigrationLog
    private let rest: Mutex<Tally>

    init(_ history: [SourceVersion], in log: MigrationLog) {
        self.log = log
        rest = Mutex(Tally(history))
    }

    func add(byteCount: Int) {
        let bytes = rest.withLock { rest in
            let bytes = min(rest.bytes, UInt64(byteCount))
            rest.bytes -= bytes
            return bytes
        }
        log.advance { $0.doneInCurrent.bytes += bytes }
    }

    func finish() {
        let rest = rest.withLock { $0 }
        log.advance { $0.doneInCurrent += rest }
    }
}
