import S3Requests
import Synchronization

/// What a run has come to.
package struct MigrationReport: Sendable, Encodable {
    package struct Entry: Sendable, Encodable {
        package var what: String
        package var why: String
    }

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
}

/// The report while it grows.
package final class MigrationLog: Sendable {
    /// Of each list. `tell` hears of all.
    private static let entryCountMax = 1000

    private let state = Mutex(MigrationReport())
    private let tell: @Sendable (String) -> Void

    package init(tell: @escaping @Sendable (String) -> Void) { self.tell = tell }

    package var report: MigrationReport { state.withLock { $0 } }

    func count(_ change: (inout MigrationReport) -> Void) { state.withLock { change(&$0) } }

    func fail(_ what: String, _ why: String) {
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
