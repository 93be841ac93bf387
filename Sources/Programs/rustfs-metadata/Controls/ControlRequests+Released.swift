import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension ControlRequests {
    func released() async throws(AdminError) -> ReleasedDocument {
        try await read { reader throws(MetadataReadError) in try released(in: reader, countMax: .max) }
    }

    /// The queues with the oldest entries come first.
    func released(in reader: Reader, countMax: Int) throws(MetadataReadError) -> ReleasedDocument {
        let (state, now) = (try reader.coordination(), engine.time.now)
        var all = ReleasedDocument(revision: state?.lastRevision ?? 0, censusRunning: state?.censusKey.isEmpty == false)
        for record in try reader.releaseQueues().sorted(by: { $0.firstID < $1.firstID }).prefix(countMax) {
            var queue = ReleasedDocument.Queue(
                bucket: record.bucket, account: accountName(record.account), accountId: record.account, length: record.count)
            queue.bucketDeleted = try reader.bucket(named: record.bucket)?.owner.canonicalID != record.account
            let oldest = try reader.releasedBodies(of: record.bucket, account: record.account, after: 0, countMax: 1).bodies
                .first
            if let oldest { queue.oldestAgeSeconds = (now - min(now, oldest.milliseconds)) / 1000 }
            all.queues.append(queue)
        }
        return all
    }

    func discard(_ request: DiscardRequest) async throws(AdminError) -> RemovedDocument {
        let page = try await read { reader throws(MetadataReadError) in
            try reader.releasedBodies(
                of: request.bucket, account: request.accountId, after: 0, countMax: MetadataOperation.batchCountMax)
        }
        if page.bodies.isEmpty, page.queueLength > 0 {
            throw AdminError(
                .conflict, "Busy", "The census of external bodies is still running. Nothing was changed: try again later.")
        }
        let ids = page.bodies.map(\.id).filter { $0 <= request.revision }
        if ids.isEmpty { return RemovedDocument(removed: 0) }
        let write = AcknowledgeReleased(
            bucket: BucketReference(name: request.bucket, requiredOwner: nil), ids: ids, account: request.accountId)
        return try await answering { () async throws(EngineError) in RemovedDocument(removed: try await engine.write(write)) }
    }
}
