import MetadataState
import NIOCore
import ReplicaCore
import Testing

@Suite("The cluster version that an operation needs")
struct NeededVersionTests {
    private static let owner = Owner(canonicalID: "owner", displayName: "")
    private static let bucket = BucketReference(name: "bucket", requiredOwner: nil)
    private static let key = ObjectKey(validated: Array("key".utf8))
    private static let delete = MetadataChange.deleteObject(DeleteObject(bucket: bucket, key: key, owner: owner))
    private static let rename = MetadataChange.renameObject(
        RenameObject(bucket: bucket, source: key, destination: ObjectKey(validated: Array("other".utf8)), owner: owner))

    private static func put(_ body: VersionBody) -> MetadataChange {
        .putObject(PutObject(bucket: bucket, key: key, body: body, etag: EntityTag(high: 0, low: 1), owner: owner))
    }

    private static func createBucket(with kinds: BucketDocumentKind...) -> MetadataChange {
        var documents = BucketDocuments()
        for kind in kinds { documents[kind] = [1] }
        return .createBucket(CreateBucket(name: "bucket", owner: owner, location: "", documents: documents))
    }

    private static let cases: [(MetadataOperation.Payload, ClusterVersion)] = [
        (.change(put(.inline(ByteBuffer()))), .first),
        (.change(put(.external(description: ByteBuffer(), length: 1))), .changeFeed),
        (.change(.setBucketDocument(SetBucketDocument(bucket: bucket, kind: .policy, bytes: [1]))), .bucketDocuments),
        (.change(.changeAccess(ChangeAccess(expected: nil, changes: []))), .accessRecords),
        (.change(createBucket()), .first),
        (.change(createBucket(with: .policy)), .accessControlLists),
        (.change(createBucket(with: .policy, .notification)), .changeFeed),
        (.change(rename), .renaming),
        (.change(.setBucketTagging(SetBucketTagging(bucket: bucket, tags: []))), .first),
        (.change(.setBucketTagging(SetBucketTagging(bucket: bucket, tags: [], expected: []))), .swapsBucketTags),
        (.batchOps([delete]), .first),
        (.batchOps([delete, rename]), .renaming),
        (.transaction([delete]), .changeFeed),
        (.transaction([delete, rename]), .renaming),
    ]

    @Test("It is the version that brought the newest of its parts")
    func needed() {
        for (payload, version) in Self.cases { #expect(payload.neededVersion == version, "\(payload)") }
    }

    @Test("A newer checksum needs its version wherever it stands", arguments: ChecksumAlgorithm.allCases)
    func checksums(algorithm: ChecksumAlgorithm) {
        let (bucket, key, owner) = (Self.bucket, Self.key, Self.owner)
        let (body, etag) = (VersionBody.inline(ByteBuffer()), EntityTag(high: 0, low: 1))
        let checksum = ObjectChecksum(algorithm: algorithm, kind: .fullObject, digest: [])
        let upload = MultipartUploadReference(
            bucket: bucket, key: key, uploadID: UploadID(position: CommitPosition(index: 1, offset: 0)))
        let changes: [MetadataChange] = [
            .putObject(PutObject(bucket: bucket, key: key, body: body, etag: etag, checksum: checksum, owner: owner)),
            .createMultipartUpload(
                CreateMultipartUpload(
                    bucket: bucket, key: key, attributes: StoredAttributes(), owner: owner, checksumAlgorithm: algorithm)),
            .putPart(PutPart(upload: upload, number: 1, body: body, etag: etag, checksum: checksum)),
            .completeMultipartUpload(CompleteMultipartUpload(upload: upload, parts: [], checksum: checksum)),
            .completeMultipartUpload(
                CompleteMultipartUpload(upload: upload, parts: [CompletedPart(number: 1, etag: .tag(etag), checksum: checksum)])
            ),
        ]
        let expected: ClusterVersion = algorithm.rawValue > 5 ? .moreChecksums : .first
        for change in changes { #expect(MetadataOperation.Payload.change(change).neededVersion == expected, "\(change)") }
        let kept = PutPart(upload: upload, number: 1, body: body, etag: etag, checksum: checksum, crc64: 1)
        #expect(MetadataOperation.Payload.change(.putPart(kept)).neededVersion == .moreChecksums)
    }
}
