import MetadataState
import Migration
import S3Requests

/// Fetches the source's current object into a bucket that clients and a mirror may be using.
extension KeyCopy {
    func fetchIfNewer() async throws {
        guard let theirs = history.last else { return }
        let (ours, log) = (present.last, run.log)
        let replaces = ours?.isDeleteMarker == false
        if let ours {
            if replaces, theirs.size == ours.size, try await hasSameBytes(theirs, ours) {
                log.count { $0.present += 1 }
                return log.countInBucket { $0.present += Tally([theirs]) }
            }
            guard theirs.modifiedMilliseconds > ours.modifiedMilliseconds + clock.leadMilliseconds else {
                return log.remark(
                    name,
                    replaces ? "it differs and is newer here, so it is kept" : "it was deleted here later, and stays deleted")
            }
            // A running mirror may have delivered an earlier write of ours after a client made the next one.
            guard theirs.modifiedMilliseconds < clock.measuredMilliseconds else {
                return log.remark(name, "it was written at the source during the run, so it stays as it is here")
            }
        }
        let match = Match(missing: [theirs], overwrites: replaces)
        if run.options.isDryRun {
            if !replaces { log.plan(name, "add") }
            return try await plan(match)
        }
        func hasChanged() async throws -> Bool { try await destination.history(of: key).last != ours }
        // Our listing may be minutes old, and the write's condition only compares ETags.
        if try await !hasChanged() {
            do { return try await addMissing(of: match) } catch let error as MigrationError
                where [404, 409, 412].contains(error.status)
            {
                guard try await hasChanged() else { throw error }
            }
        }
        log.remark(name, "a client has changed it during the run, so it stays as it is here")
    }
}
