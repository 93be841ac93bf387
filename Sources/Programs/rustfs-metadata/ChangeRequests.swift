import AdminAPI
import AdminDocuments
import Authorization
import Engines
import MetadataState
import NIOHTTP1
import RustFSMetadata
import SharedOperations
import TextFormats

/// The change feed, as the administration interface asks for it.
struct ChangeRequests: ChangeFeed {
    let engine: any ServedEngine

    func changes(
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
            if token == nil, !fromOldest {
                request.after = CommitPosition(index: try await engine.view(.linearizable).applied.index, offset: .max)
                // Of one that is gone there are only old changes.
                if let bucket {
                    _ = try await engine.getBucket(BucketReference(name: bucket, requiredOwner: nil), read: .eventual)
                }
            }
            var page = try await engine.listChanges(request)
            if page.changes.isEmpty, page.isLast, waitMilliseconds > 0 {
                await engine.awaitChange(after: page.end.index, milliseconds: waitMilliseconds)
                (request.after, request.history) = (page.end, page.history)
                page = try await engine.listChanges(request)
            }
            return ChangesDocument(page)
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
