import BodyIdentity
import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import NIOCore
import Testing

/// Counts what operations do on their worst states, with cold caches and under both kinds of quota.
@Suite struct OperationCostTests {
    /// No number of parts or versions takes an entry beyond this.
    private static let bound = OperationCost(reads: 32_000, steps: 32_000, writes: 32_000, bytes: 24 << 20)
    private static let store = OutsideID(high: 1, low: 1)
    private static let quotas: [MetadataChange] = [
        SetQuota(.bucket, "b", quota: Quota(byteCountMax: 1 << 60)).change,
        SetQuota(.account, Sample.owner.canonicalID, quota: Quota(byteCountMax: 1 << 60)).change,
    ]

    private var harness: ApplyHarness

    init() throws {
        harness = try ApplyHarness(coordinating: .unversioned)
        harness.hasSafeDefaults = true
        try harness.makeEach(Self.quotas + [.outside(.register(store: "far", id: Self.store, lineage: Self.store))])
    }

    /// Leaves the state as it is.
    @discardableResult
    private func measure(
        _ payload: MetadataOperation.Payload, within declared: OperationCost? = nil, succeeds: Bool = true,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> CountingTransaction {
        var (machine, effects) = (try MetadataStateMachine(loading: harness.store.makeSnapshot()), ApplyEffects())
        let transaction = CountingTransaction(harness.store.makeTransaction())
        let operation = MetadataOperation(opID: 1, timestamp: 1 << 40, payload: payload)
        let outcome = try machine.apply(operation, at: harness.index + 1, in: transaction, effects: &effects)
        let (name, work): (Comment, OperationCost) = ("\(operation.opType)", transaction.work)
        let refusal = outcome.results.compactMap(\.code).first
        #expect((refusal == nil) == succeeds, name, sourceLocation: sourceLocation)
        for limit in [declared ?? payload.cost, Self.bound] {
            #expect(limit.covers(work), name, sourceLocation: sourceLocation)
        }
        return transaction
    }

    private mutating func tidy() throws {
        while case let tasks = try harness.reader.partTasks(), !tasks.isEmpty {
            try measure(.change(.tidyParts(.run(tasks))))
            try harness.make(.tidyParts(.run(tasks)))
        }
    }

    @Test("Removing versions with the longest keys and records, when the ring of vanished keys is full")
    mutating func gaps() throws {
        try harness.make(Sample.versioning("b", .enabled))
        func put(_ key: String) throws -> ObjectVersionID {
            let attributes = StoredAttributes(contentType: String(repeating: "a", count: 30_000))
            _ = try harness.write(
                PutObject(
                    bucket: Sample.reference("b"), key: Sample.key(key), body: .inline(ByteBuffer()),
                    etag: EntityTag(high: 1, low: 1), attributes: attributes, owner: Sample.owner))
            return .version(CommitPosition(index: harness.index, offset: 0))
        }
        let stem = String(repeating: "\0", count: 1020)
        for number in 0..<VanishedKeys.countMax {
            let id = try put("\(stem)\(number)")
            try harness.make(Sample.delete("b", "\(stem)\(number)", id))
        }
        try measure(.change(Sample.deleteBucket("b")))
        for id in try (0..<3).map({ _ in try put(stem) }) {
            try measure(.change(Sample.delete("b", stem, id)), within: Sample.delete("b", stem, id).cost)
            try harness.make(Sample.delete("b", stem, id))
        }
    }

    @Test("An upload and an object of 10,000 parts", arguments: [false, true])
    mutating func longestObject(external: Bool) throws {
        let upload = try harness.upload("0", parts: 10_000, external: external)
        let (completion, page) = (Sample.complete(upload, Array(1...10_000)), MetadataChange.outside(.advanceJob(bucket: "b")))
        try harness.make(.outside(.place(bucket: "b", .store("far"), move: true)))
        try harness.make(Sample.rules(LifecycleRule(id: "r", expirationDays: 1, abortUploadDays: 1)))
        let ends: [MetadataChange] = [.abortMultipartUpload(upload), Sample.complete(upload, [1]), Sample.deleteBucket("b")]
        for change in try ends + [completion, page, harness.expiry(at: 9000).change] { try measure(.change(change)) }

        try harness.makeEach([completion, page])
        for change in try [completion, page, Sample.put("b", "0"), harness.expiry(at: 9000).change] {
            try measure(.change(change))
        }
        try measure(.transaction(Array(repeating: Sample.read("0").change, count: 1000)), succeeds: !external)

        try harness.make(Sample.versioning("b", .enabled))
        let renames: [MetadataChange] = (0..<999).map { (number: Int) in Sample.rename("\(number)", to: "\(number + 1)") }
        try measure(.transaction(renames))
        try harness.makeEach(renames)
        let deletes: [MetadataChange] = try (0..<1000).map { Sample.delete("b", "\($0)", try harness.ids("\($0)").last) }
        try measure(.batchOps(deletes))
        try harness.makeEach(deletes)
        try tidy()
        try harness.expectConsistent()
    }

    @Test("A lease and a prefix with 1,000 objects, each with the longest manifest that is not in a list")
    mutating func mostObjects() throws {
        let (lease, keys) = (try harness.grant(), (0..<1000).map { "p/\($0)" })
        for key in keys { try harness.putObject(key, parts: UInt16(PartLimits.unlistedCountMax), external: true, lease: lease) }
        let epoch = try harness.write(ClaimLeases())
        try measure(.change(KeepLeases(epoch: epoch, elapsedMilliseconds: 1, confirmed: [], expired: [lease.id]).change))
        try measure(.change(RevokeLease(lease: lease).change))
        try measure(.transaction(keys.map { Sample.put("b", $0) }))
        try measure(.transaction(keys.map { Sample.rename($0, to: "q/\($0)") }))
        try harness.make(RevokeLease(lease: lease).change)
        try tidy()
        try measure(.change(AcknowledgeReleased(bucket: Sample.bucket, ids: harness.queue().map(\.id)).change))
        try harness.expectConsistent()
    }

    @Test("Work on long descriptions that need not be atomic is divided")
    mutating func longDescriptions() throws {
        let (keys, pieceCount) = ((100..<140).map { "\($0)" }, OperationCost.pieceByteCount / VersionBody.externalByteCountMax)
        var leases: [UInt64] = []
        for key in keys {
            let lease = try harness.grant()
            let body = Sample.external(key + String(repeating: "e", count: VersionBody.externalByteCountMax - 3))
            try harness.make(Sample.put("b", key, body, conditions: WriteConditions(lease: lease)))
            leases.append(lease.id)
            // Lifecycle rules pass over leased objects.
            let other = Sample.external(key + String(repeating: "u", count: VersionBody.externalByteCountMax - 3))
            try harness.make(Sample.put("b", "0" + key, other))
        }
        let deletes: [MetadataChange] = keys.map { Sample.delete("b", $0) }
        try measure(.transaction(deletes))

        try harness.make(Sample.rules(LifecycleRule(id: "r", expirationDays: 1, abortUploadDays: 1)))
        let due = try harness.scan(at: 1 << 40)
        var scan = try #require(due)
        let found = try scan.step(harness.reader, passed: 1 << 40, recordCountMax: 1000, costMax: 500)
        #expect((1...pieceCount).contains(found.count))

        let epoch = try harness.write(ClaimLeases())
        for count in [pieceCount, keys.count] {
            try harness.make(KeepLeases(epoch: epoch, elapsedMilliseconds: 1, confirmed: [], expired: leases).change)
            #expect(try harness.reader.releaseQueues().first?.count == UInt64(count))
        }
        try harness.expectConsistent()
    }

    @Test("A bucket with the most uploads, and a prefix with the most delete markers")
    mutating func searches() throws {
        for number in 0..<1000 { _ = try harness.upload("\(number)", parts: 20, external: false) }
        try measure(.change(Sample.deleteBucket("b")))
        try harness.make(SetQuota(.bucket, "b", quota: Quota()).change)
        try measure(.change(Self.quotas[0]))

        try harness.makeEach([Sample.versioning("b", .enabled), Sample.put("b", "p/k")])
        try harness.makeEach((0..<10_000).map { Sample.delete("b", "p/\($0)") })
        let rename = RenameObject(
            bucket: Sample.bucket, source: Sample.key("p/k"), destination: Sample.key("q"), owner: Sample.owner,
            emptiedPrefix: Array("p/".utf8))
        try measure(.change(rename.change), succeeds: false)
        let check = try CheckEmpty(bucket: Sample.bucket, prefix: Array("p/".utf8)).change
        try measure(.change(check), within: check.cost, succeeds: false)
    }

    @Test("A batch does not search again through the versions that it has deleted")
    mutating func mostVersions() throws {
        try harness.make(Sample.versioning("b", .enabled))
        try harness.makeEach(Array(repeating: Sample.put("b", "k"), count: 1000))
        let newest = try harness.reader.version(of: Sample.key("k"), id: nil, in: harness.bucket()).storeKey
        let ranges = try measure(.batchOps(harness.ids().map { Sample.delete("b", "k", $0) })).versionRanges
        let passes = ranges.filter { !newest.lexicographicallyPrecedes($0.start) && newest.lexicographicallyPrecedes($0.end) }
        #expect(passes.count == 2)
    }

    @Test("Each kind of operation, on the largest records", arguments: OperationType.allCases)
    mutating func largestRecords(type: OperationType) throws {
        // Without what an entry may add, which would hide a declaration that is too low.
        guard let change = try prepare(type) else { return }
        try measure(.change(change), within: change.cost)
    }

    /// The switch has no default, so a new operation needs a state here. Nil: one of the tests above has its worst state.
    private mutating func prepare(_ type: OperationType) throws -> MetadataChange? {
        let (name, other) = (String(repeating: "\0", count: 1024), String(repeating: "\0", count: 1023))
        let (bucket, key) = (Sample.bucket, Sample.key(name))
        let attributes = StoredAttributes(contentType: String(repeating: "t", count: 30_000))
        let inline = Sample.inline(String(repeating: "i", count: VersionBody.inlineByteCountMax))
        let external = Sample.external(String(repeating: "e", count: VersionBody.externalByteCountMax))
        let tags = (0..<50).map { ResourceTag(key: "\($0)", value: String(repeating: "v", count: 1000)) }
        let ids: [BodyID] = (1...1000).map { Sample.bodyID($0) }
        let attempts = ids.map { RequestAttempt(IdempotencyToken(high: 1, low: $0.sequence, parameters: 0), number: 1) }
        let document = [UInt8](repeating: 1, count: BucketDocumentKind.lifecycle.byteCountMax)
        let leased = WriteConditions(lease: try harness.grant())
        try harness.make(Sample.put("b", name, external, conditions: leased, attributes: attributes))
        try harness.make(Sample.put("b", other, inline, conditions: leased, attributes: attributes))

        switch type {
        case .batchOps, .transaction, .completeMultipartUpload, .abortMultipartUpload, .deleteBucket, .expireObjects, .setQuota,
            .setQuotaWithAllowance, .amendQuota, .revokeLease, .keepLeases, .tidyParts, .checkEmpty:
            return nil
        case .putObject, .putProtectedObject:
            return Sample.put(
                "b", name, inline, conditions: WriteConditions(lease: try harness.grant()), attributes: attributes)
        case .deleteObject, .deleteWithRelease:
            try harness.make(Sample.versioning("b", .suspended))
            return Sample.delete("b", name)
        case .renameObject: return Sample.rename(other, to: name)
        case .shareObject:
            try harness.putObject("parts", parts: 1024, external: false)
            return ShareObject(
                try harness.source("parts"), partCount: 1024, bucket: bucket, key: key, attributes: attributes,
                owner: Sample.owner
            ).change
        case .replaceBody:
            let id = OutsideID(high: 1, low: 1)
            try harness.putObject("parts", parts: 1024, external: false)
            try harness.make(
                ShareObject(try harness.source("parts"), partCount: 1024, bucket: bucket, key: key, owner: Sample.owner).change)
            try harness.make(.outside(.register(store: "far", id: id, lineage: id)))
            try harness.queueBodies(of: "b", to: .store("far"))
            return try harness.replacement(for: harness.reader.moves(after: nil, countMax: 1)[0]).change
        case .sharePart:
            let upload = try harness.begin(name)
            try harness.makeEach([Sample.part(upload, 1, external), Sample.delete("b", name)])
            try harness.make(Sample.put("b", other, Sample.stored(1), attributes: attributes))
            let body = StoredBody(id: Sample.bodyID(1), length: 200_000)
            return SharePart(try harness.source(other), upload: upload, number: 1, body: body, etag: Sample.partETag(1)).change
        case .setAttributes:
            try harness.make(Sample.versioning("b", .enabled))
            return SetObjectAttributes(bucket: bucket, key: Sample.key(other), attributes: attributes).change
        case .updateMetadata:
            return UpdateObjectMetadata(
                bucket: bucket, key: key, expectedETag: EntityTag(high: 1, low: 2), attributes: attributes
            )
            .change
        case .setObjectTagging: return SetObjectTagging(bucket: bucket, key: key, tags: [tags[0]]).change
        case .setObjectACL:
            return SetObjectACL(
                bucket: bucket, key: key, versionID: nil, expectedOwner: Sample.owner.canonicalID, expected: "",
                accessControlList: "list"
            ).change
        case .setBucketLock:
            try harness.make(Sample.versioning("b", .enabled))
            return Sample.enableLock
        case .setObjectLock:
            try harness.makeEach([
                Sample.versioning("b", .enabled), Sample.enableLock, Sample.put("b", name, attributes: attributes),
            ])
            return SetObjectLock(bucket: bucket, key: key, versionID: .null, .legalHold(isOn: true)).change
        case .rewrapKey:
            let position = try harness.begin(name, Sample.encrypted).uploadID.position
            let old = Sample.encryption.key
            return RewrapKey(bucket: bucket, key: key, isUpload: true, position: position, expected: old, new: old).change
        case .checkObject: return CheckObject(bucket: bucket, key: key, mayHaveMoreTags: false).change
        case .readObject: return Sample.read(other).change
        case .createMultipartUpload, .createProtectedUpload:
            return CreateMultipartUpload(bucket: bucket, key: key, attributes: attributes, owner: Sample.owner).change
        case .putPart, .putPartWithCRC64:
            let upload = try harness.begin(name)
            try harness.makeEach([Sample.part(upload, 1, external), Sample.delete("b", name)])
            return Sample.part(upload, 1, inline)
        case .createBucket, .createBucketWithDocuments:
            var documents = BucketDocuments()
            documents[.lifecycle] = document
            return CreateBucket(name: "c", owner: Sample.owner, location: "", documents: documents).change
        case .setBucketDocument:
            try harness.write(SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: document))
            return SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: Array(document.dropLast())).change
        case .setBucketVersioning: return Sample.versioning("b", .enabled)
        case .setBucketTagging, .swapBucketTagging:
            try harness.write(SetBucketTagging(bucket: bucket, tags: tags))
            return SetBucketTagging(bucket: bucket, tags: tags, expected: tags).change
        case .changeAccess:
            let changes = (0..<100).map {
                AccessChange(key: "\($0)", value: Array(document[..<AccessLimits.valueByteCountMax]))
            }
            try harness.write(ChangeAccess(expected: nil, changes: changes))
            return ChangeAccess(expected: CommitPosition(index: harness.index, offset: 0), changes: changes).change
        case .trimChanges: return .trimChanges(CommitPosition(index: harness.index, offset: 0))
        case .setCursor:
            let position = CommitPosition(index: 1, offset: 0)
            try harness.makeEach((1..<CursorLimits.countMax).map { SetCursor(name: "\($0)", position: position).change })
            return SetCursor(name: "last", position: position).change
        case .countMetadata:
            return CountMetadata(quotaKey: KeySchema.quota(of: try harness.bucket().id), epoch: 0, inherited: 0).change
        case .pauseLifecycle: return PauseLifecycle(true).change
        case .noteBackup:
            return NoteBackup(LastBackup(id: "a", createdMilliseconds: 1, index: 2, byteCount: 3, isDifferential: true)).change
        case .markTime: return MarkTime(TimeMark(milliseconds: 5000)).change
        case .grantLease, .grantUserLease: return Sample.grant.change
        case .claimLeases: return ClaimLeases().change
        case .acknowledgeReleased:
            try harness.make(Sample.delete("b", name))
            return AcknowledgeReleased(bucket: bucket, ids: try harness.queue().map(\.id)).change
        case .countExternalBodies:
            harness = try ApplyHarness(.unversioned)
            try harness.makeEach((0..<2500).map { Sample.put("b", "\($0)", Sample.external("\($0)")) })
            harness.coordinates = true
            try harness.make(Sample.put("b", "k"))
            return CountExternalBodies().change
        case .fenceRequest, .fenceOwnedRequest: return FenceRequest(attempt: attempts[0]).change
        case .fenceSessionCall:
            let ticket = try harness.reader.sessionTicket()
            return FenceRequest(attempt: RequestAttempt(attempts[0].token, number: 1, account: "a", ticket: ticket)).change
        case .forgetRequests:
            try harness.makeEach(attempts.map { FenceRequest(attempt: $0).change })
            return ForgetRequests(requests: attempts).change
        case .abandonBodies: return .abandonBodies(ids)
        case .recoverBodies:
            try harness.makeEach(ids.map { Sample.put("b", "\($0)", Sample.stored($0.sequence)) })
            try harness.promote(lacking: ids)
            return .recoverBodies(ids)
        case .outside:
            try harness.makeEach(ids.map { Sample.put("b", "\($0)", Sample.stored($0.sequence)) })
            try harness.makeEach([.outside(.place(bucket: "b", .store("far"), move: true)), .outside(.advanceJob(bucket: "b"))])
            return .outside(.advanceJob(bucket: "b"))
        }
    }
}
