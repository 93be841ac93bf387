package import BodyIdentity
import FileAccess
package import MetadataState
package import NIOCore
package import ObjectDataStore
import RequestLog
import Synchronization

/// Reads bodies from this node's files. The file of each is opened when it is reached, and one is open at a time.
package final class FileBodyReader: StoredBodyReader {
    private let files: ObjectDataStore
    private let fallback: (any BodyFallback)?
    private let purpose: BodyReadPurpose
    /// The one opened last.
    private let openBody = Mutex<ObjectDataReader?>(nil)

    package init(_ files: ObjectDataStore, fallback: (any BodyFallback)?, for purpose: BodyReadPurpose) {
        self.files = files
        self.fallback = fallback
        self.purpose = purpose
    }

    package func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
        do throws(ObjectDataStoreError) {
            if let open = openBody.withLock({ $0 }), open.body == body {
                return try await open.read(at: offset, maxByteCount: maxByteCount)
            }
            let (opened, bytes) = try await ObjectDataReader.open(
                body, in: files, readingAt: offset, maxByteCount: maxByteCount)
            openBody.withLock { $0 = opened }
            return bytes
        } catch let failure {
            if failure.isOfBody { files.failedReads.add(body.id, at: offset) }
            guard let fallback, failure.isOfBody || purpose == .backup else { throw BodyStoreError(failure) }
            // It may be another file next time.
            openBody.withLock { $0 = nil }
            let waiting = Phase.replication.enter()
            defer { waiting.end() }
            do throws(EngineError) {
                return try await fallback.read(body, at: offset, maxByteCount: maxByteCount, after: failure)
            } catch { throw BodyStoreError(failure, reported: error) }
        }
    }

    package func failedOffset(in body: BodyID) -> UInt64? { files.failedReads[body] }
}

/// Where the bytes of a stored body come from that this node's own store cannot give.
package protocol BodyFallback: Sendable {
    /// Up to `maxByteCount` bytes from `offset`, at least one.
    ///
    /// - Parameters:
    ///   - offset: below the body's length.
    ///   - error: why the store does not give them.
    /// - Throws: `.unavailable` where no node has the body now; else what `error` means.
    func read(
        _ body: StoredBody, at offset: UInt64, maxByteCount: Int, after error: ObjectDataStoreError
    ) async throws(EngineError) -> ByteBuffer
}

extension ObjectDataStoreError {
    /// Another copy of the body may do.
    fileprivate var isOfBody: Bool {
        switch self {
        case .missing, .damaged, .failed: true
        case .noSpace, .reserved, .tooManyOpenFiles, .closed, .writerEnded: false
        }
    }
}

extension BodyStoreError {
    package init(_ error: ObjectDataStoreError, reported: EngineError? = nil) {
        let reported = reported ?? EngineError(error)
        switch error {
        case .missing, .damaged: self.init(reported: reported, isLoss: true)
        case .failed(let cause): self.init(reported: reported, isLoss: cause.code == .io, fileError: cause)
        case .noSpace(let cause), .tooManyOpenFiles(let cause): self.init(reported: reported, isLoss: false, fileError: cause)
        case .reserved, .closed, .writerEnded: self.init(reported: reported, isLoss: false)
        }
    }
}
