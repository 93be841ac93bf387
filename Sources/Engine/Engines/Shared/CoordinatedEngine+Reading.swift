import NIOPosix
import KeyValueStore
package import MetadataState
import Metrics
package import NIOCore
import RequestLog

extension CoordinatedEngine {
    /// Reads one view where the caller is, if the store can answer from memory, else on the pool.
    package func read<Value: Sendable>(
        _ options: ReadOptions, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        try await read(in: try await view(options), body)
    }

    /// Reads one view on the pool: for work that looks at many records.
    package func scan<Value: Sendable>(
        _ options: ReadOptions, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        try await readOnPool(try await view(options), body)
    }

    private func read<Value: Sendable>(
        in view: EngineView, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        if let value = try view.readFromMemory(body) { value } else { try await readOnPool(view, body) }
    }

    /// - Returns: nil where a disk or a peer has to be asked.
    func readAtHand<Value>(
        _ options: ReadOptions, _ body: (EngineReader) throws(MetadataReadError) -> Value
    ) throws(EngineError) -> Value? {
        guard let view = try viewAtHand(options) else { return nil }
        return try view.readFromMemory(body)
    }

    private func readOnPool<Value: Sendable>(
        _ view: EngineView, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        try await view.read(on: readThreads, body)
    }

    /// Reads a page on the pool, step by step.
    private func read<Page: Sendable>(
        in view: EngineView, into partial: PartialPage<Page>,
        _ step: @escaping @Sendable (EngineReader, inout PartialPage<Page>) throws(MetadataReadError) -> Void
    ) async throws(EngineError) -> Page {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        let outcome = await readThreads.runBlocking(from: partial) { partial -> Result<Page, MetadataReadError>? in
            do throws(MetadataReadError) {
                try step(EngineReader(view, tier: .all), &partial)
                return partial.isComplete ? .success(partial.page) : nil
            } catch { return .failure(error) }
        }
        return try EngineView.value(outcome)
    }

    // MARK: Buckets

    package func getBucket(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(EngineError) -> BucketInfo {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.bucket(bucket).info(name: bucket.name)
        }
    }

    package func bucketAtHand(_ name: String) -> BucketInfo? {
        guard let view = try? viewAtHand(.eventual) else { return nil }
        return try? EngineReader(view, tier: .memory).bucket(named: name)?.info(name: name)
    }

    package var accessRecords: AccessRecords { publication.accessRecords }
    package var stateID: UInt64 { publication.stateID }

    package func getBucketDocuments(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(EngineError) -> BucketDocuments {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.documents(of: try reader.bucket(bucket))
        }
    }

    package func bucketUsage(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(EngineError) -> BucketTotals {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.usage(of: try reader.bucket(bucket))
        }
    }

    package func allowance(of bucket: BucketReference, read options: ReadOptions) async throws(EngineError) -> UInt64? {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.allowance(of: try reader.bucket(bucket))
        }
    }

    package func checkRoom(_ request: CheckRoom, read options: ReadOptions) async throws(EngineError) {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.checkRoom(request, in: try reader.bucket(request.bucket))
        }
    }

    package func getBucketTags(
        _ bucket: BucketReference, read options: ReadOptions
    ) async throws(EngineError) -> [ResourceTag] {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.tags(of: try reader.bucket(bucket))
        }
    }

    package func listBuckets(
        _ request: ListBuckets, read options: ReadOptions
    ) async throws(EngineError) -> ListBucketsPage {
        try await read(in: try await view(options), into: PartialPage(.empty)) { reader, partial throws(MetadataReadError) in
            try reader.metadata.listBuckets(request, into: &partial)
        }
    }

    // MARK: Changes

    package func listChanges(_ request: ListChanges) async throws(EngineError) -> ListChangesPage {
        var view = try await view(request.read)
        // A node that is further may have told the position. What the newest state does not have either is of no node of this cluster.
        if let after = request.after, after.index > view.applied.index { view = try await self.view(.linearizable) }
        // It may pass over thousands that are not asked for.
        return try await readOnPool(view) { reader throws(MetadataReadError) in
            try reader.metadata.changes(request, upTo: reader.view.applied.index)
        }
    }

    /// Where the change feed has to begin to have no more than so many bytes and nothing expired; nil: it is so already.
    /// - Parameter index: later changes stay, however large they are.
    package func changesStart(
        keepingByteCount byteCount: UInt64, without expired: ExpiredChanges, sparingAfter index: UInt64
    ) async throws(EngineError) -> CommitPosition? {
        try await scan(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.changesStart(keepingByteCount: byteCount, without: expired, sparingAfter: index)
        }
    }

    package func index(of read: ReadOptions) async throws(EngineError) -> UInt64 { try await view(read).applied.index }

    package func awaitChange(after index: UInt64) async {
        guard let applied = publication.appliedIndex, applied <= index else { return }
        // Thousands of views are published in a second, and the caller should not read the feed for each.
        let earliest = ContinuousClock.now + .milliseconds(10)
        await publication.wait(beyond: index)
        if earliest > .now { try? await Task.sleep(until: earliest) }
    }

    // MARK: Objects

    package func findVersion(_ request: FindVersion) async throws(EngineError) -> ObjectVersionID {
        let found = try await read(in: try await view(request.read), into: PartialPage(ObjectVersionID?.none)) {
            reader, partial throws(MetadataReadError) in
            try reader.metadata.findVersion(
                request, in: try reader.bucket(request.bucket), into: &partial, present: self.time.now,
                isUpgraded: self.runs(.safeDefaults))
        }
        guard let found else { throw EngineError(.noSuchKey) }
        return found
    }

    package func headObject(_ request: GetObject) async throws(EngineError) -> ObjectInfo {
        try await read(request.read) { reader throws(MetadataReadError) in try reader.info(of: request) }
    }

    package func headAtHand(_ request: GetObject) throws(EngineError) -> ObjectInfo? {
        try readAtHand(request.read) { reader throws(MetadataReadError) in try reader.info(of: request) }
    }

    package func getObjectReader(
        _ request: GetObject
    ) async throws(EngineError) -> (info: ObjectInfo, body: VersionReader) {
        try await read(request.read) { [self] reader throws(MetadataReadError) in try open(request, reader) }
    }

    package func objectAtHand(
        _ request: GetObject
    ) throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        guard let view = try viewAtHand(request.read) else { return nil }
        return try view.objectAtHand(request)
    }

    /// Looks a version up, and pins its stored bodies.
    private func open(
        _ request: GetObject, _ reader: EngineReader
    ) throws(MetadataReadError) -> (info: ObjectInfo, body: VersionReader) {
        var (info, content) = try reader.object(request)
        // Bytes kept inline are copied out of the view.
        if content.inlineBytes != nil { return (info, VersionReader(content)) }
        // `BodyLifetimes` asks for a view that was taken after the lookup was announced. It is the same one unless there was a
        // commit.
        let lifetimes = bodies.lifetimes
        let lookup = lifetimes.beginLookup()
        do throws(MetadataReadError) {
            let newest: EngineView
            do throws(EngineError) { newest = try publication.view() } catch { throw .failed(error) }
            if newest.applied.index != reader.view.applied.index {
                (info, content) = try EngineReader(newest, tier: reader.metadata.tier).object(request)
            }
        } catch {
            lifetimes.endLookup(lookup, pinning: [])
            throw error
        }
        if content.bodySet != nil {
            // Only the `PartCache` has a long manifest in memory.
            let isHit = reader.metadata.tier == .memory
            Counter(label: isHit ? "rustfs_metadata_part_cache_hits_total" : "rustfs_metadata_part_cache_misses_total")
                .increment()
        }
        return (info, VersionReader(content, reader: makeBodyReader(for: .request), ending: lookup, in: lifetimes))
    }

    // MARK: Listing

    package func listObjects(_ request: ListObjects) async throws(EngineError) -> ListObjectsPage {
        try await listObjects(request, in: try await view(request.read))
    }

    private func listObjects(_ request: ListObjects, in view: EngineView) async throws(EngineError) -> ListObjectsPage {
        try await read(in: view, into: PartialPage(.empty)) { reader, partial throws(MetadataReadError) in
            try reader.metadata.listObjects(
                request, in: try reader.bucket(request.bucket), into: &partial, present: self.time.now,
                isUpgraded: request.moment != nil && self.runs(.safeDefaults))
        }
    }

    package func listAllObjects(
        _ request: ListObjects, _ body: (ListObjectsPage) async -> Int
    ) async throws(EngineError) -> (history: UInt64, end: CommitPosition) {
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
    ) async throws(EngineError) -> (history: UInt64, end: CommitPosition) {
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

    private func feedPosition(of view: EngineView) async throws(EngineError) -> (history: UInt64, end: CommitPosition) {
        let history = try await read(in: view) { reader throws(MetadataReadError) in try reader.metadata.changeHistory() }
        return (history?.id ?? 0, CommitPosition(index: view.applied.index, offset: .max))
    }

    package func listObjectVersions(
        _ request: ListObjectVersions
    ) async throws(EngineError) -> ListObjectVersionsPage {
        try await listObjectVersions(request, in: try await view(request.read))
    }

    private func listObjectVersions(
        _ request: ListObjectVersions, in view: EngineView
    ) async throws(EngineError) -> ListObjectVersionsPage {
        try await readOnPool(view) { reader throws(MetadataReadError) in
            try reader.metadata.listObjectVersions(request, in: try reader.bucket(request.bucket))
        }
    }

    // MARK: Multipart uploads

    package func getMultipartUpload(
        _ upload: MultipartUploadReference, read options: ReadOptions
    ) async throws(EngineError) -> MultipartUploadInfo {
        try await read(options) { reader throws(MetadataReadError) in
            try reader.metadata.upload(upload.uploadID, of: upload.key, in: try reader.bucket(upload.bucket))
        }
    }

    package func listParts(_ request: ListParts) async throws(EngineError) -> ListPartsPage {
        try await readOnPool(try await view(request.read)) { reader throws(MetadataReadError) in
            try reader.metadata.listParts(request, in: try reader.bucket(request.upload.bucket))
        }
    }

    package func listMultipartUploads(
        _ request: ListMultipartUploads
    ) async throws(EngineError) -> ListMultipartUploadsPage {
        try await readOnPool(try await view(request.read)) { reader throws(MetadataReadError) in
            try reader.metadata.listMultipartUploads(request, in: try reader.bucket(request.bucket))
        }
    }
}

extension EngineView {
    /// Reads this view on threads that may wait for the disk.
    func read<Value: Sendable>(
        on threads: NIOThreadPool, _ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value
    ) async throws(EngineError) -> Value {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        let outcome = await threads.runBlocking {
            Result { () throws(MetadataReadError) in try body(EngineReader(self, tier: .all)) }
        }
        return try Self.value(outcome)
    }

    /// - Parameter outcome: of work on the pool; `nil`: the pool has stopped.
    fileprivate static func value<Value>(_ outcome: Result<Value, MetadataReadError>?) throws(EngineError) -> Value {
        guard let outcome else { throw EngineError(.unavailable, "the engine is stopping") }
        do throws(MetadataReadError) { return try outcome.get() } catch { throw error.onDisk }
    }
}
