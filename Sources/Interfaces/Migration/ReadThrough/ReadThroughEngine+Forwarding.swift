package import BodyIdentity
package import Engines
package import MetadataState
package import RequestLog

/// Reads that the engine below answers, unless they are impossible in a bucket that is read through.
extension ReadThroughEngine {
    package func getBucket(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketInfo {
        try refuseNotes(bucket.name)
        return try await base.getBucket(bucket, read: read)
    }

    package func findVersion(_ request: FindVersion) async throws(EngineError) -> ObjectVersionID {
        try await refuse("Reading a past state", in: request.bucket)
        return try await base.findVersion(request)
    }

    package func listAllObjects(_ request: ListObjects, _ body: (ListObjectsPage) async -> Int) async throws(EngineError) -> (
        history: UInt64, end: CommitPosition
    ) {
        try await refuse("A snapshot listing", in: request.bucket)
        return try await base.listAllObjects(request, body)
    }

    package func listAllVersions(_ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int)
        async throws(EngineError) -> (history: UInt64, end: CommitPosition)
    {
        try await refuse("Listing versions", in: request.bucket)
        return try await base.listAllVersions(request, body)
    }

    package func listObjectVersions(_ request: ListObjectVersions) async throws(EngineError) -> ListObjectVersionsPage {
        try await refuse("Listing versions", in: request.bucket)
        return try await base.listObjectVersions(request)
    }
}

/// What the source has no part in.
extension ReadThroughEngine {
    package func bucketUsage(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketTotals {
        try await base.bucketUsage(bucket, read: read)
    }

    package func checkRoom(_ request: CheckRoom, read: ReadOptions) async throws(EngineError) {
        try refuseNotes(request.bucket.name)
        try await base.checkRoom(request, read: read)
    }

    package func getBucketDocuments(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketDocuments {
        try await base.getBucketDocuments(bucket, read: read)
    }

    package func bucketAtHand(_ name: String) -> BucketInfo? { base.bucketAtHand(name) }

    package func getBucketTags(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> [ResourceTag] {
        try await base.getBucketTags(bucket, read: read)
    }

    package var accessRecords: AccessRecords { base.accessRecords }

    package var stateID: UInt64 { base.stateID }

    package func runs(_ version: ClusterVersion) -> Bool { base.runs(version) }
    package var isCutOff: Bool { base.isCutOff }

    package func probe(
        _ replacements: [Replacement], checkKey: @escaping KeyCheck
    ) async throws(EngineError) -> [Replacement: Unreadable] {
        var replacements = replacements
        for place in replacements.indices {
            replacements[place].mayHideRemoteObject = try isReadThrough(replacements[place].bucket)
        }
        return try await base.probe(replacements, checkKey: checkKey)
    }

    /// An object that is still at the source has no revision, so `base` finds nothing to share.
    package func sharableBodies(
        of source: SharedSource, part: UInt16?, into bucket: String
    ) async throws(EngineError) -> [StoredBody] { try await base.sharableBodies(of: source, part: part, into: bucket) }

    package func mustWait(toRead options: ReadOptions) throws(EngineError) -> Bool { try base.mustWait(toRead: options) }

    package func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void) {
        base.awaitRead(options, completion: completion)
    }

    package func index(of read: ReadOptions) async throws(EngineError) -> UInt64 { try await base.index(of: read) }

    package var answer: EngineAnswer { base.answer }
    package var appliedIndex: UInt64? { base.appliedIndex }

    package func listChanges(_ request: ListChanges) async throws(EngineError) -> ListChangesPage {
        try await base.listChanges(request)
    }

    package func awaitChange(after index: UInt64) async { await base.awaitChange(after: index) }

    package func getMultipartUpload(_ upload: MultipartUploadReference, read: ReadOptions) async throws(EngineError)
        -> MultipartUploadInfo
    { try await base.getMultipartUpload(upload, read: read) }

    package func listParts(_ request: ListParts) async throws(EngineError) -> ListPartsPage {
        try await base.listParts(request)
    }

    package func listMultipartUploads(_ request: ListMultipartUploads) async throws(EngineError) -> ListMultipartUploadsPage {
        try await base.listMultipartUploads(request)
    }

    package func makeBodyWriter(for body: NewBody) async throws(EngineError) -> any ObjectBodyWriter {
        try await base.makeBodyWriter(for: body)
    }

    package func outsideStore(ofClass storageClass: String) -> String? { base.outsideStore(ofClass: storageClass) }

    package func discardBody(_ body: StoredBody) async { await base.discardBody(body) }
}
