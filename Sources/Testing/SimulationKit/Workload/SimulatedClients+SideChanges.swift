import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore

/// Changes that later cluster versions have brought, and that no history of an object follows. The reference replica judges their
/// outcomes, and digests and change feeds show whether all replicas made them alike.
extension SimulatedClients {
    /// Comes and goes, and stays empty.
    private static let passingBucket = "passing"

    func drawSideChange(on node: SimulatedNode) -> Action {
        let bucket = Action.reference(Workload.plainBucket)
        let text = "\(workload.operationCount)"
        // Nil removes what is there.
        let value = workload.random.chance(1, in: 4) ? nil : Array(text.utf8)
        let name = workload.random.pick(["first", "second"])
        // The engine parses the first two, so they cannot hold arbitrary bytes. No client writes the third.
        let kinds = BucketDocumentKind.allCases.filter { $0 != .lifecycle && $0 != .encryption && $0 != .readThrough }
        let kind = workload.random.pick(kinds)
        switch workload.random.next(below: 7) {
        case 0: return .side(.setBucketDocument(SetBucketDocument(bucket: bucket, kind: kind, bytes: value ?? [])))
        case 1:
            let state = try? StoredRecords.read(
                node.store.makeSnapshot(), KeySchema.accessState, in: KeySchema.system, AccessStateRecord.decode)
            let request = ChangeAccess(expected: state?.version, changes: [AccessChange(key: name, value: value)])
            return .side(.changeAccess(request), refusals: [.accessChanged])
        case 2:
            let request = SetObjectACL(
                bucket: bucket, key: Action.key(Workload.keys(of: Workload.plainBucket)[0]), versionID: nil,
                expectedOwner: Workload.owner.canonicalID, expected: "", accessControlList: text)
            return .side(.setObjectACL(request), refusals: [.accessChanged, .noSuchKey])
        case 3:
            let position = value.map { _ in CommitPosition(index: workload.operationCount / 4, offset: 0) }
            return .side(.setCursor(SetCursor(name: name, position: position)))
        case 4:
            let request = PutObject(
                bucket: bucket, key: Action.key("external"),
                body: .external(description: ByteBuffer(string: text), length: 1 << 30),
                etag: EntityTag(high: 0, low: workload.operationCount), owner: Workload.owner)
            return .side(.putObject(request))
        case 5:
            var documents = BucketDocuments()
            documents[kind] = value ?? []
            let request = CreateBucket(name: Self.passingBucket, owner: Workload.owner, location: "", documents: documents)
            return .side(.createBucket(request), refusals: [.bucketAlreadyOwnedByYou])
        default:
            return .side(.deleteBucket(DeleteBucket(bucket: Action.reference(Self.passingBucket))), refusals: [.noSuchBucket])
        }
    }
}
