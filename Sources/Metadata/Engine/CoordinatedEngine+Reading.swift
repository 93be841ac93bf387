import KeyValueStore
package import NIOCore
import NIOPosix
import StoredBodies

extension CoordinatedEngine {
    /// Reads one view where the caller is, if the store can answer from memory, else on the pool.
    func read<Value: Sendable>(
        _ options: ReadOptions, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(MetadataError) -> Value {
        try await read(in: try await view(options), body)
    }

    private func read<Value: Sendable>(
        in view: EngineView, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(MetadataError) -> Value {
        if let value = try view.readFromMemory(body) { value } else { try await readOnPool(view, body) }
    }

    /// - Returns: nil where a disk or a peer has to be asked.
    func readAtHand<Value>(
        _ options: ReadOptions, _ body: (EngineReader) throws(MetadataReadError) -> Value
    ) throws(MetadataError) -> Value? {
        guard let view = try viewAtHand(options) else { return nil }
        return try view.readFromMemory(body)
    }

    private func readOnPool<Value: Sendable>(
        _ view: EngineView, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(MetadataError) -> Value {
        let outcome = await readThreads.runBlocking {
            Result { () throws(MetadataReadError) in try body(EngineReader(view, tier: .all)) }
        }
        return try Self.value(outcome)
    }

    /// Reads a page on the pool, step by step.
    private func read<Page: Sendable>(
        in view: EngineView, into partial: PartialPage<Page>,
        _ step: @escaping @Sendable (EngineReader, inout PartialPage<Page>) throws(MetadataReadError) -> Void
    ) async throws(MetadataError) -> Page {
        let outcome = await readThreads.runBlocking(from: partial) { partial -> Result<Page, MetadataReadError>? in
            do throws(MetadataReadError) {
                try step(EngineReader(view, tier: .all), &partial)
                return partial.isComplete ? .success(partial.page) : nil
            } catch { return .failure(error) }
        }
        return try Self.value(outcome)
    }

    /// - Parameter outcome: of work on the pool; `nil`: the pool has stopped.
    private static func value<Value>(_ outcome: Result<Value, MetadataReadError>?) throws(MetadataError) -> Value {
        guard let outcome else { throw MetadataError(.unavailable, "the engine is stopping") }
        do throws(MetadataReadError) { return try outcome.get() } catch { throw error.onDisk }
    }

    // MARK: Buckets

    package func getBucket(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(MetadataError) -> BucketInfo {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.bucket(bucket).info(name: bucket.name)
        }
    }

    package func bucketAtHand(_ name: String) -> BucketInfo? {
        guard let view = try? viewAtHand(.eventual) else { return nil }
        return try? view.buckets.record(named: name, MetadataReader(view.snapshot, tier: .memory))?.info(name: name)
    }

    package var accessRecords: AccessRecords { publication.accessRecords }
    package var stateID: UInt64 { publication.stateID }

    package func getBucketDocuments(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(MetadataError) -> BucketDocuments {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.documents(of: try reader.bucket(bucket))
        }
    }

    package func bucketUsage(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(MetadataError) -> BucketUsage {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.usage(of: try reader.bucket(bucket))
        }
    }

    package func getBucketTags(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(MetadataError) -> [ResourceTag] {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.tags(of: try reader.bucket(bucket))
        }
    }

    package func listBuckets(
        _ request: ListBuckets, read options: ReadOptions
    ) async throws(MetadataError) -> ListBucketsPage {
        try await read(in: try await view(options), into: PartialPage(.empty)) { reader, partial throws(MetadataReadError) in
            try reader.metadata.listBuckets(request, into: &partial)
        }
    }

    // MARK: Changes

    package func listChanges(_ request: ListChanges) async throws(MetadataError) -> ListChangesPage {
        var view = try await view(request.read)
        // A node that is further may have told the position. What the newest state does not have either is of no node of this cluster.
        if let after = request.after, after.index > view.applied.index { view = try await self.view(.linearizable) }
        // It may pass over thousands that are not asked for.
        return try await readOnPool(view) { reader throws(MetadataReadError) in
            try reader.metadata.changes(request, upTo: reader.view.applied.index)
        }
    }

    /// Where the change feed has to begin to have no more than so many bytes and nothing expired; nil: it is so already.
    package func changesStart(
        keepingByteCount byteCount: UInt64, without expired: ExpiredChanges
    ) async throws(MetadataError) -> CommitPosition? {
        try await read(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.changesStart(keepingByteCount: byteCount, without: expired)
        }
    }

    package func index(of read: ReadOptions) async throws(MetadataError) -> UInt64 { try await view(read).applied.index }

    package func awaitChange(after index: UInt64) async { await publication.wait(beyond: index) }

    // MARK: Objects

    package func findVersion(_ request: FindVersion) async throws(MetadataError) -> VersionID {
        let found = try await read(in: try await view(request.read), into: PartialPage(VersionID?.none)) {
            reader, partial throws(MetadataReadError) in
            try reader.metadata.findVersion(
                request, in: try reader.bucket(request.bucket), into: &partial, present: self.time.now)
        }
        guard let found else { throw MetadataError(.noSuchKey) }
        return found
    }

    package func headObject(_ request: GetObject) async throws(MetadataError) -> ObjectInfo {
        try await read(request.read) { reader throws(MetadataReadError) in try reader.info(of: request) }
    }

    package func headAtHand(_ request: GetObject) throws(MetadataError) -> ObjectInfo? {
        try readAtHand(request.read) { reader throws(MetadataReadError) in try reader.info(of: request) }
    }

    package func getObjectReader(
        _ request: GetObject
    ) async throws(MetadataError) -> (info: ObjectInfo, body: LocalObjectBodyReader) {
        try await read(request.read) { [self] reader throws(MetadataReadError) in try open(request, reader) }
    }

    package func objectAtHand(
        _ request: GetObject
    ) throws(MetadataError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        guard let view = try viewAtHand(request.read) else { return nil }
        return try view.objectAtHand(request)
    }

    /// Looks a version up, and pins its stored bodies.
    private func open(
        _ request: GetObject, _ reader: EngineReader
    ) throws(MetadataReadError) -> (info: ObjectInfo, body: LocalObjectBodyReader) {
        var (info, content) = try reader.object(request)
        // Bytes kept inline are copied out of the view.
        if content.inlineBytes != nil { return (info, LocalObjectBodyReader(content)) }
        // `BodyLifetimes` asks for a view that was taken after the lookup was announced. It is the same one unless there was a
        // commit.
        let lookup = lifetimes.beginLookup()
        do throws(MetadataReadError) {
            let newest: EngineView
            do throws(MetadataError) { newest = try publication.view() } catch { throw .failed(error) }
            if newest.applied.index != reader.view.applied.index {
                (info, content) = try EngineReader(newest, tier: reader.metadata.tier).object(request)
            }
        } catch {
            lifetimes.endLookup(lookup, pinning: [])
            throw error
        }
        lifetimes.endLookup(lookup, pinning: content.storedBodies)
        return (info, LocalObjectBodyReader(content, store: bodies, lifetimes: lifetimes, fallback: bodyFallback))
    }

    // MARK: Listing

    package func listObjects(_ request: ListObjects) async throws(MetadataError) -> ListObjectsPage {
        try await listObjects(request, in: try await view(request.read))
    }

    private func listObjects(_ request: ListObjects, in view: EngineView) async throws(MetadataError) -> ListObjectsPage {
        try await read(in: view, into: PartialPage(.empty)) { reader, partial throws(MetadataReadError) in
            try reader.metadata.listObjects(
                request, in: try reader.bucket(request.bucket), into: &partial, present: self.time.now)
        }
    }

    package func listAllObjects(
        _ request: ListObjects, _ body: (ListObjectsPage) async -> Int
    ) async throws(MetadataError) -> (history: UInt64, end: CommitPosition) {
        let view = try await view(request.read)
        var request = request
        while request.maxKeys > 0 {
            let page = try await listObjects(request, in: view)
            request.maxKeys = await body(page)
            guard let next = page.nextStartAfter else { break }
            request.startAfter = next
        }
        return try await feedPosition(of: view)
    }

    package func listAllVersions(
        _ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int
    ) async throws(MetadataError) -> (history: UInt64, end: CommitPosition) {
        let view = try await view(request.read)
        var request = request
        while request.maxKeys > 0 {
            let page = try await listObjectVersions(request, in: view)
            request.maxKeys = await body(page)
            guard let next = page.next else { break }
            (request.keyMarker, request.versionMarker) = (next.key, next.versionID)
        }
        return try await feedPosition(of: view)
    }

    private func feedPosition(of view: EngineView) async throws(MetadataError) -> (history: UInt64, end: CommitPosition) {
        let history = try await read(in: view) { reader throws(MetadataReadError) in try reader.metadata.changeHistory() }
        return (history?.id ?? 0, CommitPosition(index: view.applied.index, offset: .max))
    }

    package func listObjectVersions(
        _ request: ListObjectVersions
    ) async throws(MetadataError) -> ListObjectVersionsPage {
        try await listObjectVersions(request, in: try await view(request.read))
    }

    private func listObjectVersions(
        _ request: ListObjectVersions, in view: EngineView
    ) async throws(MetadataError) -> ListObjectVersionsPage {
        try await readOnPool(view) { reader throws(MetadataReadError) in
            try reader.metadata.listObjectVersions(request, in: try reader.bucket(request.bucket))
        }
    }

    // MARK: Multipart uploads

    package func getMultipartUpload(
        _ upload: MultipartUploadReference, read options: ReadOptions
    ) async throws(MetadataError) -> MultipartUploadInfo {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.upload(upload.uploadID, of: upload.key, in: try reader.bucket(upload.bucket))
        }
    }

    package func listParts(_ request: ListParts) async throws(MetadataError) -> ListPartsPage {
        try await readOnPool(try await view(request.read)) { reader throws(MetadataReadError) in
            try reader.metadata.listParts(request, in: try reader.bucket(request.upload.bucket))
        }
    }

    package func listMultipartUploads(
        _ request: ListMultipartUploads
    ) async throws(MetadataError) -> ListMultipartUploadsPage {
        try await readOnPool(try await view(request.read)) { reader throws(MetadataReadError) in
            try reader.metadata.listMultipartUploads(request, in: try reader.bucket(request.bucket))
        }
    }
}

// Not of `CoordinatedEngine`, whose extensions are generic code that other modules do not specialize.
extension EngineView {
    /// - Returns: nil where the disk has to be asked.
    @inline(__always)
    fileprivate func readFromMemory<Value>(
        _ body: (EngineReader) throws(MetadataReadError) -> Value
    ) throws(MetadataError) -> Value? {
        do throws(MetadataReadError) {
            return try body(EngineReader(self, tier: .memory))
        } catch {
            switch error {
            case .needsDisk: return nil
            case .failed(let error): throw error
            }
        }
    }

    fileprivate func objectAtHand(_ request: GetObject) throws(MetadataError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        let found = try readFromMemory { reader throws(MetadataReadError) -> (info: ObjectInfo, bytes: ByteBuffer)? in
            let (info, content) = try reader.object(request)
            guard let bytes = content.inlineBytes else { return nil }
            return (info, bytes)
        }
        guard case let found?? = consume found else { return nil }
        return found
    }
}

/// One view, read at one tier.
struct EngineReader {
    let view: EngineView
    let metadata: MetadataReader<RocksDBSnapshot>

    init(_ view: EngineView, tier: ReadTier) {
        self.view = view
        metadata = MetadataReader(view.snapshot, tier: tier)
    }

    /// - Throws: `.noSuchBucket`, `.accessDenied`, `.accessChanged`.
    func bucket(_ reference: BucketReference) throws(MetadataReadError) -> BucketRecord {
        try view.buckets.bucket(reference, access: view.access.version, metadata)
    }

    func info(of request: GetObject) throws(MetadataReadError) -> ObjectInfo {
        let bucket = try bucket(request.bucket)
        let version = try version(request, in: bucket)
        return metadata.info(version, manifest: try metadata.manifest(of: version), in: bucket)
    }

    func object(_ request: GetObject) throws(MetadataReadError) -> (info: ObjectInfo, content: ObjectContent) {
        let bucket = try bucket(request.bucket)
        let version = try version(request, in: bucket)
        let manifest = try metadata.manifest(of: version)
        let content = try metadata.content(of: version, manifest: manifest)
        return (metadata.info(version, manifest: manifest, in: bucket), content)
    }

    private func version(_ request: GetObject, in bucket: BucketRecord) throws(MetadataReadError) -> FoundVersion {
        let version = try metadata.version(of: request.key, id: request.versionID, in: bucket)
        // A version with an id is the one that was found for the moment, whatever its date.
        if case .version? = request.versionID { return version }
        if let moment = request.moment, !moment.includes(version.position, version.record.modifiedMilliseconds) {
            throw .replacedNullVersion
        }
        return version
    }
}

extension MetadataReadError {
    /// As it is where the disk was allowed.
    var onDisk: MetadataError {
        switch self {
        case .failed(let error): error
        case .needsDisk: MetadataError(.ioError, "the store could not answer although it was allowed to read the disk")
        }
    }
}
