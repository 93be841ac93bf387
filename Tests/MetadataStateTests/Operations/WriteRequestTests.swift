import BodyIdentity
import MetadataState
import NIOCore
import Testing

@Suite struct WriteRequestTests {
    private static let bucket = BucketReference(name: "bucket", requiredOwner: nil)
    private static let key = ObjectKey(validated: Array("key".utf8))
    private static let owner = Owner(canonicalID: "owner", displayName: "")
    private static let etag = EntityTag(high: 0, low: 1)
    private static let changes = OperationCodecTests.operations.compactMap { operation -> MetadataChange? in
        if case .change(let change) = operation.payload { change } else { nil }
    }

    private static func put(_ body: VersionBody, _ conditions: WriteConditions = WriteConditions()) -> MetadataChange {
        PutObject(bucket: bucket, key: key, body: body, etag: etag, owner: owner, conditions: conditions).change
    }

    @Test("Only an unconditional inline put and a plain delete may be answered before they are applied")
    func predictedReplies() {
        let inline = VersionBody.inline(ByteBuffer(string: "abc"))
        let exists = WriteConditions(ifMatch: [.any])
        let result = PutObjectResult(
            versionID: .null, etag: Self.etag, size: 3, lastModifiedMilliseconds: 0, checksum: nil,
            bucketVersioning: .unversioned)
        #expect(Self.put(inline).predictedReply == .put(result))
        #expect(
            DeleteObject(bucket: Self.bucket, key: Self.key, owner: Self.owner).change.predictedReply
                == .deleted(DeleteObjectResult(versionID: nil, isDeleteMarker: false)))

        let others =
            [
                Self.put(inline, exists), Self.put(.stored(StoredBody(id: BodyID(origin: 1, sequence: 1), length: 3))),
                DeleteObject(bucket: Self.bucket, key: Self.key, versionID: .null, owner: Self.owner).change,
                DeleteObject(bucket: Self.bucket, key: Self.key, owner: Self.owner, conditions: exists).change,
            ] + Self.changes.filter { ![.putObject, .deleteObject].contains($0.opType) }
        for change in others { #expect(change.predictedReply == nil, "\(change.opType)") }
    }

    @Test("A change names the keys of the objects that it reads or changes")
    func objectKeys() {
        let counts: [OperationType: Int] = [
            .putObject: 1, .deleteObject: 1, .renameObject: 2, .updateMetadata: 1, .completeMultipartUpload: 1,
            .setObjectTagging: 1, .setObjectACL: 1, .checkObject: 1, .putProtectedObject: 1, .deleteWithRelease: 1,
            .setObjectLock: 1, .expireObjects: 1, .rewrapKey: 1, .readObject: 1, .setAttributes: 1, .shareObject: 1,
        ]
        for change in Self.changes { #expect(change.objectKeys.count == counts[change.opType, default: 0], "\(change.opType)") }
    }
}
