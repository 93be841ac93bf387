import AdminDocuments
import Authorization
import Engines
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

extension AdminRoute {
    private static let waitMillisecondsMax: UInt64 = 30_000

    static let changes = AdminRoute(
        .GET, "/metadata/changes", action: "changes", audit: .withCredentials,
        parameters: ["after", "bucket", "from", "wait_ms"]
    ) { call throws(AdminError) in
        let node = try call.node
        if let from = call.query["from"], from != "oldest" { throw .malformed("The parameter 'from' accepts only 'oldest'.") }
        let wait = call.query["wait_ms"].map { UInt64($0) } ?? 0
        guard let wait, wait <= waitMillisecondsMax else {
            throw .malformed("The parameter 'wait_ms' must be a number no greater than \(waitMillisecondsMax).")
        }
        return AdminJSON.encode(
            try await node.changes(
                after: call.query["after"], fromOldest: call.query["from"] != nil, bucket: call.query["bucket"],
                waitMilliseconds: wait))
    }
}

extension AdministeredNode {
    fileprivate func changes(
        after token: String?, fromOldest: Bool, bucket: String?, waitMilliseconds: UInt64
    ) async throws(AdminError) -> ChangesDocument {
        var request = ListChanges(after: nil, buckets: bucket.map { [$0] } ?? [])
        if let token {
            guard let place = FeedPosition(token) else {
                throw .malformed("The parameter 'after' must be a change's position.")
            }
            (request.after, request.history) = (place.position, place.history)
        }
        do throws(EngineError) {
            return ChangesDocument(
                try await administrator.changes(request, fromOldest: fromOldest, waitMilliseconds: waitMilliseconds))
        } catch {
            switch error.code {
            case .changesExpired: throw AdminError(.gone, "ChangesExpired", error.detail)
            case .noSuchBucket: throw AdminError(.notFound, "NoSuchBucket", "The bucket does not exist.")
            case .invalidArgument: throw .malformed("The parameter 'after' is not a valid position: \(error.detail).")
            case .historyChanged: throw AdminError(.gone, "HistoryChanged", error.detail)
            default:
                throw AdminError(
                    .serviceUnavailable, "NoLeader", "This node does not have the requested state: \(error)")
            }
        }
    }
}

/// A place in the feed as clients keep it: history, index and offset.
private struct FeedPosition {
    var history: UInt64
    var position: CommitPosition

    init(history: UInt64, position: CommitPosition) {
        self.history = history
        self.position = position
    }

    init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let history = UInt64(parts[0]), let index = UInt64(parts[1]), let offset = UInt32(parts[2])
        else { return nil }
        self.init(history: history, position: CommitPosition(index: index, offset: offset))
    }

    var text: String { "\(history)-\(position.index)-\(position.offset)" }
}

extension ChangesDocument {
    fileprivate init(_ page: ListChangesPage) {
        self.init(
            changes: page.changes.map { change in
                let record = change.record
                return Change(
                    position: FeedPosition(history: page.history, position: change.position).text, kind: record.kind.name,
                    time: ISODate.text(milliseconds: record.timestamp), bucket: record.bucket,
                    key: record.key.isEmpty ? nil : String(decoding: record.key, as: UTF8.self),
                    versionId: record.versionID?.text, size: record.kind == .objectCreated ? record.size : nil,
                    etag: record.kind == .objectCreated ? record.etag.unquoted : nil,
                    tags: record.tags.isEmpty ? nil : record.tags.map { Tag(key: $0.key, value: $0.value) },
                    actor: record.cause.actor, revision: record.revision == 0 ? nil : record.revision)
            },
            position: FeedPosition(history: page.history, position: page.end).text)
    }
}
