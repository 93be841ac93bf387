import Authorization
package import MetadataState
package import NIOCore
import NIOHTTP1
import S3API
import S3Requests
import SharedOperations

/// A version of an object that is to be copied: from another server, from this node, or from a backup.
package struct SourceObject: Sendable {
    let origin: any ObjectOrigin
    package let head: SourceHead
    /// Metadata and tags, as PutObject takes them.
    package private(set) var headers: [String: String]
    /// The modification time of its copy; nil: the time of copying.
    package var keptMilliseconds: UInt64?
    /// Of the pieces in which it must be copied, whatever S3's limits are.
    var fixedSizes: [UInt64]?
    /// When it was looked up.
    package let seenMilliseconds = S3ServiceConfiguration.systemClock()

    package var size: UInt64 { head.size }
    package var etag: EntityTag { head.etag }
    package var activeRetention: Retention? {
        head.lock.retention.flatMap { $0.untilMilliseconds > seenMilliseconds ? $0 : nil }
    }
    package var isLocked: Bool { activeRetention != nil || head.lock.legalHold == .on }

    init(_ head: SourceHead, tagging: String?, origin: any ObjectOrigin) {
        (self.head, self.origin, headers, keptMilliseconds) = (head, origin, head.metadata, head.modifiedMilliseconds)
        headers["x-amz-tagging"] = tagging
    }

    package func confirm() async throws { try await origin.confirm() }

    package func requireVisibleLock() async throws { try await origin.requireVisibleLock(at: seenMilliseconds) }

    package func attributes() throws -> StoredAttributes {
        do throws(S3Error) {
            return try StoredAttributes(HTTPHeaders(headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }))
        } catch {
            throw MigrationError("\(error.code): \(error.message)")
        }
    }

    func bytes(
        _ range: Range<UInt64>, checks: SourceBytes.Checks = .init(), progress: @escaping @Sendable (Int) -> Void = { _ in }
    ) async throws -> SourceBytes {
        SourceBytes(try await origin.open(range), byteCount: UInt64(range.count), checks: checks, progress: progress)
    }

    /// Reads all of it, or of the range.
    package func md5(of range: Range<UInt64>? = nil) async throws -> EntityTag {
        let all = try await bytes(range ?? 0..<size)
        while try await all.next() != nil {}
        return await all.md5
    }
}

/// Gives one piece after the other, and then nil.
package typealias BytePieces = @Sendable () async throws -> ByteBuffer?

/// Where the bytes of a `SourceObject` are.
protocol ObjectOrigin: Sendable {
    /// For a part whose copy has failed.
    var backoff: Backoff { get }
    func open(_ range: Range<UInt64>) async throws -> BytePieces
    /// Begins to read all of it, with the guarantees of `confirm`.
    func openConfirming() async throws -> BytePieces
    /// Those of the upload, for an object of several parts. Nil: they are unknown.
    func partSizes() async throws -> [UInt64]?
    /// Looks it up again, because no checksum covers its metadata, tags, time, lock and encryption.
    func confirm() async throws
    /// Fails if it may have a lock that its head does not show.
    func requireVisibleLock(at milliseconds: UInt64) async throws
}

extension [ResourceTag] {
    /// For `x-amz-tagging`, the same in whatever order the tags are. Nil if there are none.
    var sortedHeaderText: String? { isEmpty ? nil : sorted { $0.key < $1.key }.headerText }
}
