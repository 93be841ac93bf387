package import BodyIdentity
package import MetadataState
package import NIOCore
package import RequestLog

/// The one interface to objects and their metadata: what the S3 layer knows, whether one node or a cluster stands behind it.
///
/// Every call may be made from any executor. Calls run on the caller's executor and suspend, never block, while a disk or a
/// peer is at work. A write returns once it is durable and applied; a thrown error other than `.unknownOutcome` says that
/// nothing was changed. Bodies named by a write that failed (`VersionBody.stored`) are discarded by the engine.
package protocol ObjectEngine: Sendable {
    associatedtype BodyReader: ObjectBodyReader

    // MARK: Writes

    /// Every write comes through here. Most callers use one of the typed forms in ObjectEngine+Writing.swift.
    ///
    /// Calls `completion` once, on any thread; it must not block. A write that the state refuses has an outcome, too. An eventual
    /// write has none while it is only durable on the leader.
    func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void)

    /// Says how a wait for `write` or `awaitRead` was spent, if it ends now. Read it in their `completion`. It takes no lock.
    var answer: EngineAnswer { get }
    /// Whether a write to the bucket may first wait for another server. Only a caller in a task learns how long that took.
    func readsThrough(_ bucket: String) -> Bool

    // MARK: Buckets

    func getBucket(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketInfo
    func bucketUsage(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketTotals
    /// - Throws: what `getBucket` throws, and `.quotaExceeded`.
    func checkRoom(_ request: CheckRoom, read: ReadOptions) async throws(EngineError)
    func listBuckets(_ request: ListBuckets, read: ReadOptions) async throws(EngineError) -> ListBucketsPage
    func getBucketDocuments(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketDocuments
    /// The bucket in the newest state that is here, whoever asks: what decisions of access begin with, since operations check that they
    /// hold. Never suspends nor blocks. - Returns: nil: it is not there, or a disk has to be asked.
    func bucketAtHand(_ name: String) -> BucketInfo?
    /// Empty: the bucket has none.
    func getBucketTags(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> [ResourceTag]

    // MARK: Access records

    /// Of the newest state that is here: operations check that they hold (`BucketReference.access`). Never suspends nor blocks.
    var accessRecords: AccessRecords { get }
    /// That of the newest state that is here (`AccessRecords.stateID`): for who keeps things by their position in the log.
    var stateID: UInt64 { get }
    /// Whether this node has applied the entry that raises the cluster to that version. Never suspends nor blocks.
    func runs(_ version: ClusterVersion) -> Bool

    /// The node cannot reach a quorum, so streams of changes should end.
    var isCutOff: Bool { get }

    // MARK: Objects

    /// - Throws: `.noSuchKey` (with `deleteMarker` if one hid it then), `.pastUnknown`, `.invalidArgument` for a moment that is to come.
    func findVersion(_ request: FindVersion) async throws(EngineError) -> ObjectVersionID
    /// - Throws: `.noSuchKey` (with `deleteMarker` if one hides it), `.noSuchVersion`, `.deleteMarker` (the named version is one).
    func headObject(_ request: GetObject) async throws(EngineError) -> ObjectInfo
    /// As `headObject`, with a reader over the bytes of that same version, whatever happens to the object meanwhile.
    /// The bytes are those that are stored, so they are ciphertext if the version is encrypted.
    func getObjectReader(_ request: GetObject) async throws(EngineError) -> (info: ObjectInfo, body: BodyReader)
    /// As `headObject`, and `nil` where a disk or a peer has to be asked. Never suspends nor blocks.
    func headAtHand(_ request: GetObject) throws(EngineError) -> ObjectInfo?
    /// As `headAtHand`, with the bytes of the version, and `nil` also where they are not kept inline.
    func objectAtHand(_ request: GetObject) throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer)?
    /// Whether the state that the read asks for is not known to be here: `awaitRead` waits for it.
    func mustWait(toRead options: ReadOptions) throws(EngineError) -> Bool
    /// Calls `completion` once, on any thread, when the requested state is available; it must not block. It receives options
    /// for a read that no longer has to wait. Fails with `.staleRead`, `.timeout` or `.unavailable`.
    func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void)
    /// Where the log is in the state that such a read sees, also on a single node.
    func index(of read: ReadOptions) async throws(EngineError) -> UInt64
    /// The last entry of the replicated log that this node's reads see; `nil` where there is no such log.
    var appliedIndex: UInt64? { get }

    // MARK: Changes

    /// Changes that were made, in their order. - Throws: `.changesExpired`, `.historyChanged`.
    func listChanges(_ request: ListChanges) async throws(EngineError) -> ListChangesPage
    /// Returns when this node's state has come beyond that entry of the log; also when the task is cancelled or the engine closed.
    func awaitChange(after index: UInt64) async

    // MARK: Listing

    /// - Throws: for a moment of the past `.pastUnknown`, and `.invalidArgument` if it is still to come.
    func listObjects(_ request: ListObjects) async throws(EngineError) -> ListObjectsPage
    /// All keys that the request asks for, from one state, however many there are. `body` gets one page after the other, and says how many
    /// keys the next one may have; 0 ends it.
    /// - Returns: where that state is in the change feed.
    func listAllObjects(
        _ request: ListObjects, _ body: (ListObjectsPage) async -> Int
    ) async throws(EngineError) -> (history: UInt64, end: CommitPosition)
    /// As `listAllObjects`, of versions.
    func listAllVersions(
        _ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int
    ) async throws(EngineError) -> (history: UInt64, end: CommitPosition)
    func listObjectVersions(_ request: ListObjectVersions) async throws(EngineError) -> ListObjectVersionsPage

    // MARK: Multipart uploads

    /// What the upload was started with. - Throws: `.noSuchUpload`.
    func getMultipartUpload(
        _ upload: MultipartUploadReference, read: ReadOptions
    ) async throws(EngineError) -> MultipartUploadInfo
    func listParts(_ request: ListParts) async throws(EngineError) -> ListPartsPage
    func listMultipartUploads(_ request: ListMultipartUploads) async throws(EngineError) -> ListMultipartUploadsPage

    // MARK: Bodies above the inline size

    /// Starts writing a body; the caller either finishes it and names the result in a write, or aborts it.
    func makeBodyWriter(for body: NewBody) async throws(EngineError) -> any ObjectBodyWriter
    /// The name of the outside store that this node's configuration gives the class to.
    func outsideStore(ofClass storageClass: String) -> String?
    /// Looks for the bodies and keys that replacements need. - Returns: those whose sources were not found readable.
    func probe(
        _ replacements: [Replacement], checkKey: @escaping KeyCheck
    ) async throws(EngineError) -> [Replacement: Unreadable]
    /// The stored bodies of a version, or of one of its parts, if a copy may use them instead of new ones. Each was found readable
    /// at a few places. The caller holds a reader of the version. - Returns: none if the bytes have to be copied.
    func sharableBodies(
        of source: SharedSource, part: UInt16?, into bucket: String
    ) async throws(EngineError) -> [StoredBody]
    /// Gives up a finished body that no write will name.
    func discardBody(_ body: StoredBody) async
}

extension ObjectEngine {
    /// An engine without peers waits for no quorum.
    package var answer: EngineAnswer { EngineAnswer(at: NIODeadline.now().uptimeNanoseconds, applyingSince: 0) }

    package func readsThrough(_ bucket: String) -> Bool { false }

    /// Charges the current request with the quorum and with applying. End the wait in the engine's `completion`.
    func enterWait() -> Phase.Wait? { PhaseClock.current?.enter(.quorum) { self.answer } }

    package func awaitRead(_ options: ReadOptions) async throws(EngineError) -> ReadOptions {
        let waiting = enterWait()
        let result: Result<ReadOptions, EngineError> = await withCheckedContinuation { caller in
            awaitRead(options) { result in
                waiting?.end()
                caller.resume(returning: result)
            }
        }
        return try result.get()
    }

    /// As the other, and returns after that time at the latest.
    package func awaitChange(after index: UInt64, milliseconds: UInt64) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await awaitChange(after: index) }
            group.addTask { try? await Task.sleep(for: .milliseconds(milliseconds)) }
            await group.next()
            group.cancelAll()
        }
    }
}

/// What decides where a large body goes: to the outside store of its class, or else to its bucket's place.
package struct NewBody: Sendable {
    let bucket: String
    let storageClass: String?
    /// Before encryption; nil if it is not known yet.
    let byteCount: UInt64?

    package init(bucket: String, storageClass: String? = nil, byteCount: UInt64? = nil) {
        (self.bucket, self.storageClass, self.byteCount) = (bucket, storageClass, byteCount)
    }
}

/// Writes one body to durable storage. Used by one task at a time.
package protocol ObjectBodyWriter: Sendable {
    /// Returns when there is room for more (back-pressure); the bytes are not yet durable.
    func write(_ bytes: ByteBuffer) async throws(EngineError)
    /// Makes the body durable. Pass the receipt to a write as `VersionBody.stored`.
    func finish() async throws(EngineError) -> BodyReceipt
    /// Removes what was written. Safe after a failed `write` or `finish`, and when called twice.
    func abort() async
}

/// Reads one version's bytes. It holds them: they stay readable until the reader is released, whatever is deleted meanwhile.
package protocol ObjectBodyReader: Sendable {
    /// The whole body where it is held in memory already (inline bodies): no suspension needed.
    var inlineBytes: ByteBuffer? { get }
    /// Up to `maxByteCount` bytes from `offset`, at least one unless `offset` is at the end (then an empty buffer).
    /// - Throws: `.corruption` when a block's checksum is wrong; never wrong bytes.
    func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer
    /// The same, for a caller that will go on reading up to `end`. An outside store then streams exactly that range.
    func read(at offset: UInt64, maxByteCount: Int, until end: UInt64?) async throws(EngineError) -> ByteBuffer
}

extension ObjectBodyReader {
    package func read(at offset: UInt64, maxByteCount: Int, until end: UInt64?) async throws(EngineError) -> ByteBuffer {
        try await read(at: offset, maxByteCount: maxByteCount)
    }
}
