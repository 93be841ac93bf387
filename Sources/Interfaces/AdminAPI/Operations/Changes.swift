package import AdminDocuments
import NIOHTTP1

/// What the administration interface asks of the change feed.
package protocol ChangeFeed: Sendable {
    /// - Parameters:
    ///   - token: the position that an earlier answer had; nil: from now on.
    ///   - fromOldest: from the first change that is kept, if there is no position.
    ///   - bucket: nil: all.
    ///   - waitMilliseconds: how long to wait for a change if there is none.
    func changes(
        after token: String?, fromOldest: Bool, bucket: String?, waitMilliseconds: UInt64
    ) async throws(AdminError) -> ChangesDocument
}

extension AdminRoute {
    private static let waitMillisecondsMax: UInt64 = 30_000

    static let changes = AdminRoute(
        .GET, "/metadata/changes", action: "changes", parameters: ["after", "bucket", "from", "wait_ms"]
    ) { call throws(AdminError) in
        guard let feed = call.changesIfAny else { throw .notInCluster }
        if let from = call.query["from"], from != "oldest" { throw .malformed("The parameter 'from' accepts only 'oldest'.") }
        let wait = call.query["wait_ms"].map { UInt64($0) } ?? 0
        guard let wait, wait <= waitMillisecondsMax else {
            throw .malformed("The parameter 'wait_ms' must be a number no greater than \(waitMillisecondsMax).")
        }
        return AdminJSON.encode(
            try await feed.changes(
                after: call.query["after"], fromOldest: call.query["from"] != nil, bucket: call.query["bucket"],
                waitMilliseconds: wait))
    }
}
