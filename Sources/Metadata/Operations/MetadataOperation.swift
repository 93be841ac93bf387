package import StoredBodies

/// The unit of replication: one write as it goes through the log, and as `MetadataStateMachine` applies it, once, on each replica.
///
/// Everything that the result depends on is in it or in the replicated state: replicas that apply the same operations in the
/// same order hold the same bytes. docs/formats/operation.md has its layout.
package struct MetadataOperation: Hashable, Sendable {
    /// At most so many changes in one `batchOps`: what a DeleteObjects request may hold.
    package static let batchCountMax = 1000

    /// Ascending for its proposer. It names the operation in results and logs; `apply` does not depend on it.
    package var opID: UInt64
    /// Milliseconds UTC, taken once by the proposer, so that each replica writes the same times.
    package var timestamp: UInt64
    package var payload: Payload
    /// The nodes that hold the stored body that the payload names, as its proposer knows; ascending. Empty where it names none, and on a
    /// single node.
    package var bodyHolders: [UInt64] = []
    /// For the change feed. `nil`: the owner of the bucket asked for it, and an object was put in the plain way.
    package var cause: ChangeCause?

    /// At most so many bytes of inline bodies in one `transaction`. An entry of the log has 8 MiB, with keys and attributes.
    package static let transactionByteCountMax = 7 << 20

    /// What an operation does: one change, or several in order.
    package enum Payload: Hashable, Sendable {
        case change(MetadataChange)
        /// Each of them may fail without stopping the others.
        case batchOps([MetadataChange])
        /// All of them are made or none. Each sees what those before it did.
        case transaction([MetadataChange])
    }

    package init(opID: UInt64, timestamp: UInt64, payload: Payload) {
        self.opID = opID
        self.timestamp = timestamp
        self.payload = payload
    }

    package init(opID: UInt64, timestamp: UInt64, change: MetadataChange) {
        self.init(opID: opID, timestamp: timestamp, payload: .change(change))
    }

    package var opType: OperationType {
        switch payload {
        case .change(let change): change.opType
        case .batchOps: .batchOps
        case .transaction: .transaction
        }
    }
}

extension MetadataOperation.Payload {
    /// As the request says: all changes of an operation have the same, but for those of a bucket whose owner asked, which have none.
    package var cause: ChangeCause? {
        switch self {
        case .change(let change): change.bucket?.cause
        case .batchOps(let changes), .transaction(let changes): changes.lazy.compactMap { $0.bucket?.cause }.first
        }
    }

    /// A record of one of its changes is to name a stored body.
    package var namesBody: Bool {
        switch self {
        case .change(let change): change.storedBody != nil
        case .batchOps(let changes), .transaction(let changes): changes.contains { $0.storedBody != nil }
        }
    }
}

/// What kind of operation it is; the number is what the binary layout holds.
package enum OperationType: UInt8, Sendable, CaseIterable {
    case putObject = 1
    case deleteObject = 2
    case updateMetadata = 3
    case batchOps = 4
    case createBucket = 5
    case deleteBucket = 6
    case setBucketVersioning = 7
    case createMultipartUpload = 8
    case putPart = 9
    case completeMultipartUpload = 10
    case abortMultipartUpload = 11
    case setObjectTagging = 12
    case setBucketTagging = 13
    case abandonBodies = 14
    case setBucketDocument = 15
    case changeAccess = 16
    case createBucketWithDocuments = 17
    case setObjectACL = 18
    case transaction = 19
    case checkObject = 20
    case trimChanges = 21
    case setCursor = 22
    case renameObject = 23
    case putPartWithCRC64 = 24
    case swapBucketTagging = 25
}

/// One change of the metadata, with its request. Indirect, because a request has many fields, and a change passes through many hands.
package indirect enum MetadataChange: Hashable, Sendable {
    case putObject(PutObject)
    case deleteObject(DeleteObject)
    case renameObject(RenameObject)
    case updateMetadata(UpdateObjectMetadata)
    case createBucket(CreateBucket)
    case deleteBucket(DeleteBucket)
    case setBucketVersioning(SetBucketVersioning)
    case createMultipartUpload(CreateMultipartUpload)
    case putPart(PutPart)
    case completeMultipartUpload(CompleteMultipartUpload)
    case abortMultipartUpload(MultipartUploadReference)
    case setObjectTagging(SetObjectTagging)
    case setObjectACL(SetObjectACL)
    case setBucketTagging(SetBucketTagging)
    case setBucketDocument(SetBucketDocument)
    case changeAccess(ChangeAccess)
    /// Changes nothing, and fails if the object is not as it says: what the other changes of a transaction depend on.
    case checkObject(CheckObject)
    /// The change feed forgets what was before.
    case trimChanges(CommitPosition)
    /// How far somebody has come in the change feed.
    case setCursor(SetCursor)
    /// Of uploads that came to no record: none may name them from now on. At most `MetadataOperation.batchCountMax`.
    case abandonBodies([BodyID])

    package var opType: OperationType {
        switch self {
        case .putObject: .putObject
        case .deleteObject: .deleteObject
        case .renameObject: .renameObject
        case .updateMetadata: .updateMetadata
        case .createBucket(let request): request.documents.isEmpty ? .createBucket : .createBucketWithDocuments
        case .deleteBucket: .deleteBucket
        case .setBucketVersioning: .setBucketVersioning
        case .createMultipartUpload: .createMultipartUpload
        case .putPart(let request): request.crc64 == nil ? .putPart : .putPartWithCRC64
        case .completeMultipartUpload: .completeMultipartUpload
        case .abortMultipartUpload: .abortMultipartUpload
        case .setObjectTagging: .setObjectTagging
        case .setObjectACL: .setObjectACL
        case .setBucketTagging(let request): request.expected == nil ? .setBucketTagging : .swapBucketTagging
        case .setBucketDocument: .setBucketDocument
        case .changeAccess: .changeAccess
        case .checkObject: .checkObject
        case .trimChanges: .trimChanges
        case .setCursor: .setCursor
        case .abandonBodies: .abandonBodies
        }
    }

    /// The body that a record of the change is to name.
    package var storedBody: StoredBody? {
        let body: ObjectBody
        switch self {
        case .putObject(let request): body = request.body
        case .putPart(let request): body = request.body
        case .deleteObject, .renameObject, .updateMetadata, .createBucket, .deleteBucket, .setBucketVersioning,
            .createMultipartUpload,
            .completeMultipartUpload, .abortMultipartUpload, .abandonBodies, .setObjectTagging, .setBucketTagging,
            .setObjectACL, .setBucketDocument, .changeAccess, .checkObject, .trimChanges, .setCursor:
            return nil
        }
        if case .stored(let stored) = body { return stored }
        return nil
    }
}

extension MetadataChange {
    /// Places in the order of all changes that it takes: a renaming makes an object and removes one.
    package var positionCount: UInt32 { if case .renameObject = self { 2 } else { 1 } }

    /// Where it is made; nil: in none that exists before.
    package var bucket: BucketReference? {
        switch self {
        case .putObject(let request): request.bucket
        case .deleteObject(let request): request.bucket
        case .renameObject(let request): request.bucket
        case .updateMetadata(let request): request.bucket
        case .deleteBucket(let request): request.bucket
        case .setBucketVersioning(let request): request.bucket
        case .createMultipartUpload(let request): request.bucket
        case .putPart(let request): request.upload.bucket
        case .completeMultipartUpload(let request): request.upload.bucket
        case .abortMultipartUpload(let upload): upload.bucket
        case .setObjectTagging(let request): request.bucket
        case .setObjectACL(let request): request.bucket
        case .setBucketTagging(let request): request.bucket
        case .setBucketDocument(let request): request.bucket
        case .checkObject(let request): request.bucket
        case .createBucket, .changeAccess, .trimChanges, .setCursor, .abandonBodies: nil
        }
    }
}
