import Authorization
import BodyIdentity
import Encryption
import Engines
import MetadataState
import Metrics
import NIOCore
import SharedOperations

/// How the content of a copy came about.
enum CopyMethod: String, Sendable {
    case shared, written

    func count(_ byteCount: UInt64) {
        Counter(label: "rustfs_metadata_s3_copied_bytes_total", dimensions: [("method", rawValue)]).increment(by: byteCount)
    }
}

/// What CopyObject and UploadPartCopy need in order to use their source's stored bodies instead of writing new ones.
extension S3Operations {
    /// The bodies of a version or of one of its parts. Nil: the bytes have to be copied.
    func sharable(
        _ info: ObjectInfo, part: UInt16? = nil, readBy reading: ClientRequest, storageClass: String?, _ request: S3Request
    ) async throws(S3Error) -> (source: SharedSource, bodies: [StoredBody])? {
        guard info.size > VersionBody.inlineByteCountMax else { return nil }
        let source = SharedSource(
            bucket: reading.bucket, key: try reading.objectKey(), versionID: info.versionID, revision: info.revision,
            copyStore: storageClass.flatMap(engine.outsideStore(ofClass:)))
        let bodies = try await objects.inTurn(of: request.identity, bucket: request.bucket) {
            () async throws(S3Error) -> [StoredBody] in
            try await request.answering { () async throws(EngineError) in
                try await engine.sharableBodies(of: source, part: part, into: request.bucket)
            }
        }
        return bodies.isEmpty ? nil : (source, bodies)
    }

    /// Reads the bytes only if the hasher has something to compute.
    func hash(
        _ range: Range<UInt64>, from reader: Plaintext, _ hasher: ContentHasher, _ request: S3Request
    ) async throws(S3Error) -> ContentHasher {
        if hasher.isIdle { return hasher }
        return try await transfer(range, from: reader, to: nil, hasher, request)
    }

    /// As `writeCopy`, but reads the shared bytes first if they would take the place of other content.
    /// - Returns: nil if the source has changed since it was opened, or `make` has thrown `.notSharable`. The reader still holds the bytes,
    ///   so they can be copied.
    func writeShared<Change: WriteRequest>(
        of source: ObjectInfo, readBy reading: ClientRequest, _ request: S3Request,
        _ make: (S3Request, _ isRepeated: Bool) async throws(S3Error) -> Change
    ) async throws(S3Error) -> (change: Change, reply: Change.Reply)? {
        do throws(S3Error) {
            return try await writeCopy(.inline(ByteBuffer()), of: source, readBy: reading, request) {
                request, isRepeated async throws(S3Error) -> Change in
                let copy = try await make(request, isRepeated)
                try await objects.requireReadableSources(of: [copy.change], request.facts)
                try await access.credentials.requireValid(request.identity)
                return copy
            }
        } catch {
            guard error.code == S3Error.notSharable.code else { throw error }
            return nil
        }
    }
}

extension S3Error {
    /// As the state machine refuses a `SharedSource`. No client sees it.
    static var notSharable: S3Error { S3Error(EngineError(.noSuchVersion)) }
}
