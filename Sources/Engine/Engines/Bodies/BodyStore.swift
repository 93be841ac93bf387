package import BodyIdentity
package import FileAccess
package import MetadataState
package import NIOCore

/// Keeps the bodies that are too large to be inline.
///
/// A body is written first, and an operation names it afterwards. A body that an operation has named is released through
/// `lifetimes`; one that none will name is discarded.
package protocol BodyStore: AnyObject, Sendable {
    /// Deletes released bodies once no reader needs them.
    var lifetimes: BodyLifetimes { get }
    /// The number of orphaned bodies that are kept until an operator allows their deletion.
    var heldCount: Int { get }
    /// False on a reader, which gets every body from other nodes.
    var keepsFiles: Bool { get }
    /// This node's disk returns errors or hangs.
    var isDiskFailing: Bool { get }
    /// It has hung for so long that nobody should wait for it.
    var isDiskStuck: Bool { get }

    func makeWriter() async throws(EngineError) -> any ObjectBodyWriter
    /// The same for a body of about this size. A store may leave the failures of a short one to `finish`.
    func makeWriter(expecting byteCount: UInt64?) async throws(EngineError) -> any ObjectBodyWriter
    /// The caller keeps the bodies that it reads from being deleted, through `lifetimes`.
    func makeReader(for purpose: BodyReadPurpose) -> any StoredBodyReader
    /// Deletes every copy of bodies that no record names or will name.
    func discard(_ ids: [BodyID]) async
    /// Takes as long as a new body would wait behind the others.
    func passQueues() async

    /// An id that no body has had.
    func makeBodyID() -> BodyID
    /// Writes the files of a body that is moving back from an outside store.
    func makeWriter(returning id: BodyID) async throws(EngineError) -> any ObjectBodyWriter
    /// For each body, the nodes that have applied `index` and keep its file; nil where they are no quorum. A single node reports none.
    func findKeepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?]
    /// Deletes the files of a move back that was overtaken, unless the state needs them.
    func abandonReturn(of ids: [BodyID])
}

extension BodyStore {
    package var keepsFiles: Bool { true }
    package var isDiskFailing: Bool { false }
    package var isDiskStuck: Bool { false }
    package func passQueues() async {}
    package func makeWriter(expecting byteCount: UInt64?) async throws(EngineError) -> any ObjectBodyWriter {
        try await makeWriter()
    }
}

package enum BodyReadPurpose: Sendable {
    /// Another copy is tried only if the first one is at fault, since the client can retry.
    case request
    /// Another copy is tried after any failure.
    case backup
}

/// Reads stored bodies, and may keep the last one open. May be used from several tasks.
package protocol StoredBodyReader: Sendable {
    /// Returns between one and `maxByteCount` verified bytes from `offset`, which must be below the body's length.
    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer
    /// - Parameter plan: begins with this read.
    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int, plan: ReadPlan?) async throws(BodyStoreError)
        -> ByteBuffer
    /// The offset of this node's last read that found the body damaged.
    func failedOffset(in body: BodyID) -> UInt64?
}

extension StoredBodyReader {
    package func failedOffset(in body: BodyID) -> UInt64? { nil }

    /// Reads the range only to see that it can be read.
    package func verify(_ body: StoredBody, _ range: Range<UInt64>) async throws(BodyStoreError) {
        var rest = range
        while !rest.isEmpty {
            if Task.isCancelled { throw BodyStoreError(reported: EngineError(.unavailable, "it was cancelled"), isLoss: false) }
            rest = rest.dropFirst(
                try await read(body, at: rest.lowerBound, maxByteCount: min(rest.count, 1 << 20)).readableBytes)
        }
    }

    package func read(
        _ body: StoredBody, at offset: UInt64, maxByteCount: Int, plan: ReadPlan?
    ) async throws(BodyStoreError) -> ByteBuffer { try await read(body, at: offset, maxByteCount: maxByteCount) }
}

package struct BodyStoreError: Error {
    /// What a caller of the engine is told.
    package var reported: EngineError
    /// The body is missing or damaged. Other failures, such as a lack of file descriptors, say nothing about the body.
    package var isLoss: Bool
    /// The file operation that failed, if there was one.
    package var fileError: FileSystemError?

    package init(reported: EngineError, isLoss: Bool, fileError: FileSystemError? = nil) {
        (self.reported, self.isLoss, self.fileError) = (reported, isLoss, fileError)
    }
}
