import BodyIdentity
import Engines
import MetadataState
import Synchronization

/// The calls that no test interferes with.
extension TestEngine {
    var accessRecords: AccessRecords { real.accessRecords }
    var stateID: UInt64 { real.stateID }
    var appliedIndex: UInt64? { real.appliedIndex }

    func getBucket(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketInfo {
        try await real.getBucket(bucket, read: read)
    }
    func bucketUsage(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketTotals {
        try await real.bucketUsage(bucket, read: read)
    }
    func checkRoom(_ request: CheckRoom, read: ReadOptions) async throws(EngineError) {
        try await real.checkRoom(request, read: read)
    }
    func listBuckets(_ request: ListBuckets, read: ReadOptions) async throws(EngineError) -> ListBucketsPage {
        try await real.listBuckets(request, read: read)
    }
    func getBucketDocuments(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> BucketDocuments {
        try await real.getBucketDocuments(bucket, read: read)
    }
    func bucketAtHand(_ name: String) -> BucketInfo? { real.bucketAtHand(name) }
    func getBucketTags(_ bucket: BucketReference, read: ReadOptions) async throws(EngineError) -> [ResourceTag] {
        try await real.getBucketTags(bucket, read: read)
    }
    func runs(_ version: ClusterVersion) -> Bool { real.runs(version) }
    var isCutOff: Bool { real.isCutOff }

    func sharableBodies(of source: SharedSource, part: UInt16?, into bucket: String) async throws(EngineError) -> [StoredBody] {
        guard state.withLock({ $0.sharesBodies }) else { return [] }
        return try await real.sharableBodies(of: source, part: part, into: bucket)
    }

    func probe(
        _ replacements: [Replacement], checkKey: @escaping KeyCheck
    ) async throws(EngineError) -> [Replacement: Unreadable] { try await real.probe(replacements, checkKey: checkKey) }

    func findVersion(_ request: FindVersion) async throws(EngineError) -> ObjectVersionID {
        try await real.findVersion(request)
    }
    func index(of read: ReadOptions) async throws(EngineError) -> UInt64 { try await real.index(of: read) }
    func listChanges(_ request: ListChanges) async throws(EngineError) -> ListChangesPage {
        try await real.listChanges(request)
    }
    func awaitChange(after index: UInt64) async { await real.awaitChange(after: index) }
    func listObjects(_ request: ListObjects) async throws(EngineError) -> ListObjectsPage {
        try await real.listObjects(request)
    }
    func listAllObjects(_ request: ListObjects, _ body: (ListObjectsPage) async -> Int) async throws(EngineError) -> (
        history: UInt64, end: CommitPosition
    ) { try await real.listAllObjects(request, body) }
    func listAllVersions(_ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int) async throws(EngineError)
        -> (history: UInt64, end: CommitPosition)
    { try await real.listAllVersions(request, body) }
    func listObjectVersions(_ request: ListObjectVersions) async throws(EngineError) -> ListObjectVersionsPage {
        try await real.listObjectVersions(request)
    }
    func getMultipartUpload(_ upload: MultipartUploadReference, read: ReadOptions) async throws(EngineError)
        -> MultipartUploadInfo
    { try await real.getMultipartUpload(upload, read: read) }
    func listParts(_ request: ListParts) async throws(EngineError) -> ListPartsPage { try await real.listParts(request) }
    func listMultipartUploads(_ request: ListMultipartUploads) async throws(EngineError) -> ListMultipartUploadsPage {
        try await real.listMultipartUploads(request)
    }
    func makeBodyWriter(for body: NewBody) async throws(EngineError) -> any ObjectBodyWriter {
        try await real.makeBodyWriter(for: body)
    }

    func outsideStore(ofClass storageClass: String) -> String? { real.outsideStore(ofClass: storageClass) }
    func discardBody(_ body: StoredBody) async { await real.discardBody(body) }
}
