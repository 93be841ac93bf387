import BodyIdentity
import MetadataState
import NIOCore
import RandomTestKit
import Testing

@Suite struct OperationCodecTests {
    static let attributes = {
        var attributes = StoredAttributes(
            contentType: "text/plain", contentLanguage: "", storageClass: "STANDARD_IA",
            userMetadata: [MetadataField(name: "n", value: "ä"), MetadataField(name: "m", value: "")])
        attributes.accessControlList = "READ:AllUsers"
        return attributes
    }()
    static let documents = {
        var documents = BucketDocuments()
        documents[.ownershipControls] = [1, 2]
        return documents
    }()
    static let conditions = WriteConditions(
        ifMatch: [.any, .tag(EntityTag(high: 1, low: 2, partCount: 3))], ifNoneMatch: [.foreign],
        ifMatchLastModifiedMilliseconds: 1, ifMatchSize: 0)
    static let checksum = ObjectChecksum(algorithm: .crc32c, kind: .fullObject, digest: [1, 2, 3, 4])
    static let reference = BucketReference(name: "bucket", requiredOwner: "someone")
    static let key = ObjectKey(validated: Array("a\0/ключ".utf8))
    static let owner = Owner(canonicalID: "id", displayName: "")
    static let upload = MultipartUploadReference(
        bucket: reference, key: key, uploadID: UploadID(position: CommitPosition(index: 1 << 50, offset: 7)))

    static let storeCalls: [MetadataChange] = {
        let (long, body) = (EntityTag(digest: Array(0..<32)), Sample.external("far"))
        var changes: [MetadataChange] = [
            SetObjectAttributes(bucket: reference, key: key, expected: .tag(long), attributes: attributes).change,
            PutObject(bucket: reference, key: key, body: body, etag: long, owner: owner).change,
            PutPart(upload: upload, number: 1, body: body, etag: long, checksum: nil).change,
            CompleteMultipartUpload(upload: upload, parts: [CompletedPart(number: 1, etag: .tag(long), checksum: nil)]).change,
            CheckObject(bucket: reference, key: key, conditions: WriteConditions(ifNoneMatch: [.tag(long)])).change,
        ]
        let source = SharedSource(bucket: "other", key: key, versionID: .null, revision: 9, copyStore: "far")
        let (stored, etag) = (StoredBody(id: Sample.bodyID(1), length: 7), EntityTag(high: 1, low: 2))
        changes.append(ShareObject(source, bucket: reference, key: key, owner: owner).change)
        changes.append(
            ShareObject(
                source, bucket: reference, key: key, checksum: checksum, attributes: attributes, owner: owner,
                conditions: conditions, protection: Sample.encrypted
            ).change)
        changes.append(
            SharePart(source, upload: upload, number: 2, body: stored, etag: etag, checksum: checksum, crc64: 3).change)
        for user in [BodyUser.version(key: [1, 2]), .part(upload.uploadID, number: 3)] {
            changes.append(ReplaceBody(Sample.bodyID(2), of: user, by: stored).change)
        }
        if let check = try? CheckEmpty(bucket: reference, prefix: key.bytes) { changes.append(check.change) }
        return changes
    }()

    static let changes: [MetadataChange] = {
        let later = (ControlFormatTests.changes + CoordinationFormatTests.changes).map { $0.change }
        return plainChanges + later + storeCalls
    }()
    private static let plainChanges: [MetadataChange] = [
        .putObject(
            PutObject(
                bucket: reference, key: key, body: .inline(ByteBuffer(bytes: [0, 1, 255])), etag: EntityTag(high: 1, low: 2),
                checksum: checksum, attributes: attributes, owner: owner, conditions: conditions)),
        .putObject(
            PutObject(
                bucket: BucketReference(name: "", requiredOwner: nil), key: key,
                body: .stored(StoredBody(id: BodyID(origin: 1, sequence: 2), length: 3)), etag: EntityTag(high: 1, low: 2),
                owner: owner)),
        .deleteObject(DeleteObject(bucket: reference, key: key, owner: owner)),
        .deleteObject(DeleteObject(bucket: reference, key: key, versionID: .null, owner: owner, conditions: conditions)),
        .deleteObject(
            DeleteObject(
                bucket: reference, key: key, versionID: .version(CommitPosition(index: 3, offset: 4)), owner: owner)),
        .renameObject(
            RenameObject(
                bucket: reference, source: key, destination: ObjectKey(validated: [1]), owner: owner,
                sourceConditions: conditions, conditions: conditions, emptiedPrefix: [1, 0],
                token: IdempotencyToken(high: 1, low: 2, parameters: .max))),
        .renameObject(RenameObject(bucket: reference, source: key, destination: key, owner: owner)),
        GrantLease(account: "a", holder: "h", ttlMilliseconds: 5, user: "u").change,
        .updateMetadata(
            UpdateObjectMetadata(
                bucket: reference, key: key, expectedETag: EntityTag(high: 5, low: 6), attributes: attributes, keepsTags: true,
                conditions: conditions)),
        .createBucket(CreateBucket(name: "bucket", owner: owner, location: "here")),
        .createBucket(CreateBucket(name: "bucket", owner: owner, location: "", documents: documents)),
        .deleteBucket(DeleteBucket(bucket: reference)),
        .setBucketVersioning(SetBucketVersioning(bucket: reference, versioning: .suspended)),
        .createMultipartUpload(
            CreateMultipartUpload(
                bucket: reference, key: key, attributes: attributes, owner: owner, checksumAlgorithm: .sha256,
                checksumKind: .composite)),
        .createMultipartUpload(
            CreateMultipartUpload(bucket: reference, key: key, attributes: StoredAttributes(), owner: owner)),
        .putPart(
            PutPart(
                upload: upload, number: 1, body: .inline(ByteBuffer()), etag: EntityTag(high: 1, low: 2), checksum: checksum,
                crc64: .max - 1)),
        .putPart(
            PutPart(
                upload: upload, number: 10_000, body: .inline(ByteBuffer()), etag: EntityTag(high: 1, low: 2),
                checksum: checksum)),
        .completeMultipartUpload(
            CompleteMultipartUpload(
                upload: upload,
                parts: [
                    CompletedPart(number: 1, etag: .tag(EntityTag(high: 1, low: 2)), checksum: checksum),
                    CompletedPart(number: 2, etag: .foreign, checksum: nil),
                ], checksum: checksum, expectedSize: 9, conditions: conditions)),
        .abortMultipartUpload(upload),
        .setObjectTagging(SetObjectTagging(bucket: reference, key: key, tags: attributes.tags)),
        .setObjectTagging(SetObjectTagging(bucket: reference, key: key, versionID: .null, tags: [])),
        .setObjectTagging(
            SetObjectTagging(
                bucket: reference, key: key, versionID: .version(CommitPosition(index: 3, offset: 4)), tags: attributes.tags)),
        .setObjectACL(
            SetObjectACL(
                bucket: reference, key: key, versionID: .null, expectedOwner: "id", expected: "READ:AllUsers",
                accessControlList: "")),
        .checkObject(CheckObject(bucket: reference, key: key, versionID: .null, tags: attributes.tags, conditions: conditions)),
        .trimChanges(CommitPosition(index: 3, offset: 4)),
        .setCursor(SetCursor(name: "a/ключ", position: CommitPosition(index: 3, offset: 4))),
        .setCursor(SetCursor(name: "a", position: nil)),
        .setBucketTagging(SetBucketTagging(bucket: reference, tags: attributes.tags)),
        .setBucketTagging(SetBucketTagging(bucket: reference, tags: [])),
        .setBucketTagging(SetBucketTagging(bucket: reference, tags: attributes.tags, expected: [])),
        .setBucketTagging(SetBucketTagging(bucket: reference, tags: [], expected: attributes.tags)),
        .setBucketDocument(SetBucketDocument(bucket: reference, kind: .policy, bytes: [1, 2, 3])),
        .setBucketDocument(
            SetBucketDocument(
                bucket: BucketReference(name: "b", documents: CommitPosition(index: 3, offset: 4)), kind: .cors, bytes: [])),
        .deleteBucket(
            DeleteBucket(bucket: BucketReference(name: "b", requiredOwner: "o", access: CommitPosition(index: 5, offset: 6)))),
        .changeAccess(ChangeAccess(expected: nil, changes: [AccessChange(key: "user", value: [1, 2])])),
        .changeAccess(
            ChangeAccess(
                expected: CommitPosition(index: 3, offset: 4),
                changes: [AccessChange(key: "user", value: nil), AccessChange(key: "ключ", value: [])])),
        .outside(.renew(OutsideFormatTests.copy)),
        .recoverBodies([BodyID(origin: 1, sequence: 2)]),
        SetQuota(.account, "a", quota: Quota(metadataByteCountMax: 5)).change,
        SetQuota(.bucket, "b", quota: Quota(metadataByteCountMax: 5), keeping: .bytes).change,
        .outside(.amendPlace(bucket: "b", .store("a"), move: true, from: nil, expected: .local)),
        CountMetadata(quotaKey: [1], epoch: 2, inherited: 3).change,
        FenceRequest(attempt: RequestAttempt(IdempotencyToken(high: 1, low: 2, parameters: 3), number: 4, account: "a")).change,
        .tidyParts(.run([PartTask.ID(.releaseList, UploadID(position: CommitPosition(index: 3, offset: 4)))])),
        .tidyParts(.link(bucket: "b", key: Sample.key("k"), position: CommitPosition(index: 3, offset: 4))),
        NoteBackup(LastBackup(id: "a", createdMilliseconds: 1, index: 2, byteCount: 3, isDifferential: true)).change,
        .abandonBodies([]),
        .abandonBodies([BodyID(origin: 1, sequence: 2), BodyID(origin: .max, sequence: 0)]),
    ]

    static let operations: [MetadataOperation] =
        changes.map { MetadataOperation(opID: 1 << 63 | 5, timestamp: 1_700_000_000_000, change: $0) } + [
            MetadataOperation(opID: 0, timestamp: 0, payload: .batchOps([])),
            MetadataOperation(opID: 1, timestamp: 2, payload: .batchOps(changes)),
            MetadataOperation(opID: 1, timestamp: 2, payload: .transaction(changes)),
        ]

    @Test("An operation whose body's holders are named comes back with them; each has one form")
    func holders() throws {
        var operation = MetadataOperation(opID: 1, timestamp: 2, change: Self.changes[1])
        operation.bodyHolders = [1, 7, .max]
        let bytes = operation.encoded
        #expect(try MetadataOperation(decoding: bytes) == operation)
        // Bytes 18…: the count, then 8 for each.
        for (offset, byte) in [(18, UInt8(0)), (18, 2), (18, 4), (19, 9), (0, 1)] {
            var damaged = bytes
            damaged[offset] = byte
            #expect(throws: MetadataOperation.DecodingError.self) { try MetadataOperation(decoding: damaged) }
        }
    }

    @Test("An operation that says who asked for it comes back with that, with holders and without")
    func cause() throws {
        var operation = MetadataOperation(opID: 1, timestamp: 2, change: Self.changes[1])
        operation.cause = ChangeCause(actor: "AIDA", means: .copy)
        #expect(try MetadataOperation(decoding: operation.encoded) == operation)
        operation.bodyHolders = [1, 7]
        var bytes = operation.encoded
        #expect(try MetadataOperation(decoding: bytes) == operation)
        // The means stand behind the header.
        bytes[18] = 9
        #expect(throws: MetadataOperation.DecodingError.self) { try MetadataOperation(decoding: bytes) }
    }

    @Test("Operations come back as they were written", arguments: operations)
    func roundTrip(operation: MetadataOperation) throws {
        #expect(try MetadataOperation(decoding: operation.encoded) == operation)
    }

    @Test("Only the source of a bucket that is read through needs a version above the oldest that is served")
    func neededVersions() {
        for kind in BucketDocumentKind.allCases {
            var documents = BucketDocuments()
            documents[kind] = [1]
            let changes = [
                SetBucketDocument(bucket: Sample.bucket, kind: kind, bytes: [1]).change,
                CreateBucket(name: "b", owner: Sample.owner, location: "", documents: documents).change,
            ]
            for change in changes {
                let all = [Sample.put("b", "k"), change]
                for payload in [MetadataOperation.Payload.change(change), .batchOps(all), .transaction(all)] {
                    #expect(payload.neededVersion == (kind == .readThrough ? .safeDefaults : .oldestServed), "\(kind)")
                }
            }
        }
    }

    @Test("There is an example of every type here")
    func complete() {
        #expect(Set(Self.operations.map(\.opType)) == Set(OperationType.allCases))
    }

    @Test("An operation cut short anywhere, or with bytes behind it, is refused", arguments: operations)
    func cutShort(operation: MetadataOperation) {
        let bytes = operation.encoded
        for length in bytes.indices {
            #expect(throws: MetadataOperation.DecodingError.self) {
                try MetadataOperation(decoding: Array(bytes.prefix(length)))
            }
        }
        #expect(throws: MetadataOperation.DecodingError.self) { try MetadataOperation(decoding: bytes + [0]) }
    }

    @Test("An operation with any byte changed is refused, or encodes to exactly those bytes", arguments: operations)
    func flipped(operation: MetadataOperation) {
        let original = operation.encoded
        for position in original.indices {
            for mask: UInt8 in [0x01, 0x02, 0x80, 0xFF] {
                var bytes = original
                bytes[position] ^= mask
                guard let read = try? MetadataOperation(decoding: bytes) else { continue }
                if read.encoded != bytes { Issue.record("byte \(position) ^ \(mask)") }
            }
        }
    }

    @Test("Random bytes behind a valid header are refused or encode to themselves", arguments: UInt64(1)...20)
    func random(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        for _ in 0..<2_000 {
            var bytes: [UInt8] = [MetadataOperation.layoutVersion, UInt8(random.below(OperationType.allCases.count + 1))]
            // Mostly small numbers, so that lengths and presence bytes are often plausible.
            for _ in 0..<random.below(120) {
                bytes.append(UInt8(random.chance(3, in: 4) ? random.below(3) : random.below(256)))
            }
            guard let read = try? MetadataOperation(decoding: bytes) else { continue }
            if read.encoded != bytes { Issue.record("seed \(seed): \(bytes)") }
        }
    }

    @Test("A batch in a batch, and one of too many members, are refused")
    func nested() {
        let header: [UInt8] = [MetadataOperation.layoutVersion, 4] + [UInt8](repeating: 0, count: 16)
        let nested = header + [1, 0, 0, 0] + [4, 0, 0, 0, 0]
        #expect(throws: MetadataOperation.DecodingError("a batch is nested in a batch")) {
            try MetadataOperation(decoding: nested)
        }
        let change = MetadataChange.deleteBucket(DeleteBucket(bucket: BucketReference(name: "b", requiredOwner: nil)))
        let many = MetadataOperation(
            opID: 1, timestamp: 1, payload: .batchOps(Array(repeating: change, count: MetadataOperation.batchCountMax + 1)))
        #expect(throws: MetadataOperation.DecodingError("a batch has too many members")) {
            try MetadataOperation(decoding: many.encoded)
        }
    }

    @Test("A count that the input cannot hold is refused before memory is reserved for it")
    func hugeCount() {
        let bytes = Self.operations[0].encoded
        let headerByteCount = MetadataOperation.headerByteCount
        // The length of the bucket's name.
        let hostile = bytes.prefix(headerByteCount) + [0xFF, 0xFF, 0xFF, 0xFF] + bytes.dropFirst(headerByteCount + 4)
        #expect(throws: MetadataOperation.DecodingError("a count exceeds the data")) {
            try MetadataOperation(decoding: Array(hostile))
        }
    }
}

extension MetadataOperation {
    fileprivate init(decoding bytes: [UInt8]) throws(DecodingError) { try self.init(decoding: bytes.span) }
}
