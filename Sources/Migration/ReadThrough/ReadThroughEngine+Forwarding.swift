package import Metadata
package import StoredBodies

/// What the engine below does, once it is prepared for or found possible.
extension ReadThroughEngine {
    package func createBucket(_ request: CreateBucket) async throws(MetadataError) {
        try await refuseCreating(request.name)
        try await base.createBucket(request)
    }

    package func deleteBucket(_ request: DeleteBucket) async throws(MetadataError) {
        try await prepare([.deleteBucket(request)])
        try await base.deleteBucket(request)
    }

    package func getBucket(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketInfo {
        try refuseNotes(bucket.name)
        return try await base.getBucket(bucket, read: read)
    }

    package func setBucketVersioning(_ request: SetBucketVersioning) async throws(MetadataError) {
        try await prepare([.setBucketVersioning(request)])
        try await base.setBucketVersioning(request)
    }

    package func setBucketTagging(_ request: SetBucketTagging) async throws(MetadataError) {
        try refuseNotes(request.bucket.name)
        try await base.setBucketTagging(request)
    }

    package func setBucketDocument(_ request: SetBucketDocument) async throws(MetadataError) {
        try refuseNotes(request.bucket.name)
        try await base.setBucketDocument(request)
    }

    package func updateObjectMetadata(_ request: UpdateObjectMetadata) async throws(MetadataError) -> PutObjectResult {
        try await prepare([.updateMetadata(request)])
        return try await base.updateObjectMetadata(request)
    }

    package func setObjectTagging(_ request: SetObjectTagging) async throws(MetadataError) -> PutObjectResult {
        try await prepare([.setObjectTagging(request)])
        return try await base.setObjectTagging(request)
    }

    package func findVersion(_ request: FindVersion) async throws(MetadataError) -> VersionID {
        try await refuse("Reading the past", in: request.bucket)
        return try await base.findVersion(request)
    }

    package func deleteObject(_ request: DeleteObject, consistency: WriteConsistency) async throws(MetadataError)
        -> DeleteObjectResult
    {
        try await prepare([.deleteObject(request)])
        return try await base.deleteObject(request, consistency: consistency)
    }

    package func deleteObjects(_ requests: [DeleteObject]) async throws(MetadataError) -> [Result<
        DeleteObjectResult, MetadataError
    >] {
        try await prepare(requests.map { .deleteObject($0) })
        return try await base.deleteObjects(requests)
    }

    package func commit(_ changes: [MetadataChange]) async throws(MetadataError) -> TransactionOutcome {
        try await prepare(changes, isAtomic: true)
        return try await base.commit(changes)
    }

    package func listAllObjects(_ request: ListObjects, _ body: (ListObjectsPage) async -> Int) async throws(MetadataError) -> (
        history: UInt64, end: CommitPosition
    ) {
        try await refuse("Listing from one state", in: request.bucket)
        return try await base.listAllObjects(request, body)
    }

    package func listAllVersions(_ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int)
        async throws(MetadataError) -> (history: UInt64, end: CommitPosition)
    {
        try await refuse("Listing versions", in: request.bucket)
        return try await base.listAllVersions(request, body)
    }

    package func listObjectVersions(_ request: ListObjectVersions) async throws(MetadataError) -> ListObjectVersionsPage {
        try await refuse("Listing versions", in: request.bucket)
        return try await base.listObjectVersions(request)
    }

    package func createMultipartUpload(_ request: CreateMultipartUpload) async throws(MetadataError) -> UploadID {
        try refuseNotes(request.bucket.name)
        return try await base.createMultipartUpload(request)
    }

    package func completeMultipartUpload(_ request: CompleteMultipartUpload) async throws(MetadataError) -> PutObjectResult {
        try await prepare([.completeMultipartUpload(request)])
        return try await base.completeMultipartUpload(request)
    }
}

/// What the source has no part in.
extension ReadThroughEngine {
    package func bucketUsage(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketUsage {
        try await base.bucketUsage(bucket, read: read)
    }

    package func getBucketDocuments(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketDocuments
    { try await base.getBucketDocuments(bucket, read: read) }

    package func bucketAtHand(_ name: String) -> BucketInfo? { base.bucketAtHand(name) }

    package func getBucketTags(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> [ResourceTag] {
        try await base.getBucketTags(bucket, read: read)
    }

    package func changeAccess(_ request: ChangeAccess) async throws(MetadataError) { try await base.changeAccess(request) }

    package var accessRecords: AccessRecords { base.accessRecords }

    package var stateID: UInt64 { base.stateID }

    package func canStore(_ feature: StoredFeature) -> Bool { base.canStore(feature) }

    package func mustWait(toRead options: ReadOptions) throws(MetadataError) -> Bool { try base.mustWait(toRead: options) }

    package func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, MetadataError>) -> Void)
    { base.awaitRead(options, completion: completion) }

    package func index(of read: ReadOptions) async throws(MetadataError) -> UInt64 { try await base.index(of: read) }

    package var appliedIndex: UInt64? { base.appliedIndex }

    package func listChanges(_ request: ListChanges) async throws(MetadataError) -> ListChangesPage {
        try await base.listChanges(request)
    }

    package func awaitChange(after index: UInt64) async { await base.awaitChange(after: index) }

    package func getMultipartUpload(_ upload: MultipartUploadReference, read: ReadOptions) async throws(MetadataError)
        -> MultipartUploadInfo
    { try await base.getMultipartUpload(upload, read: read) }

    package func putPart(_ request: PutPart) async throws(MetadataError) { try await base.putPart(request) }

    package func abortMultipartUpload(_ upload: MultipartUploadReference) async throws(MetadataError) {
        try await base.abortMultipartUpload(upload)
    }

    package func listParts(_ request: ListParts) async throws(MetadataError) -> ListPartsPage {
        try await base.listParts(request)
    }

    package func listMultipartUploads(_ request: ListMultipartUploads) async throws(MetadataError) -> ListMultipartUploadsPage {
        try await base.listMultipartUploads(request)
    }

    package func makeBodyWriter() async throws(MetadataError) -> Base.BodyWriter { try await base.makeBodyWriter() }

    package func discardBody(_ body: StoredBody) async { await base.discardBody(body) }
}
