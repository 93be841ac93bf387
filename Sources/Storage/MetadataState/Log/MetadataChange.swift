package import BodyIdentity

// The list of log operations. Each one has a file in `Operations`, a line in each of the four lists here, and a handler in
// `MetadataStateMachine.perform`. No switch has a default, so the compiler finds a line that is missing.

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
    case putProtectedObject = 26
    case createProtectedUpload = 27
    case deleteWithRelease = 28
    case setBucketLock = 29
    case setObjectLock = 30
    case setQuota = 31
    case expireObjects = 32
    case pauseLifecycle = 33
    case markTime = 34
    case rewrapKey = 35
    case readObject = 36
    case grantLease = 37
    case revokeLease = 38
    case claimLeases = 39
    case keepLeases = 40
    case acknowledgeReleased = 41
    case countExternalBodies = 42
    case fenceRequest = 43
    case forgetRequests = 44
    case outside = 45
    case recoverBodies = 46
    case grantUserLease = 47
    case tidyParts = 48
    case setQuotaWithAllowance = 50
    case countMetadata = 51
    case fenceOwnedRequest = 52
    case amendQuota = 53
    case noteBackup = 54
    case checkEmpty = 55
    case setAttributes = 56
    case fenceSessionCall = 59
    case shareObject = 60
    case sharePart = 61
    case replaceBody = 62

    /// It changes nothing, and its reply says nothing.
    package var isCheck: Bool { self == .checkObject || self == .checkEmpty }
    package var onlyReads: Bool { self == .readObject || isCheck }
}

/// One change of the metadata, with its request. Indirect, because a request has many fields, and a change passes through many hands.
/// A put is a class already.
package enum MetadataChange: Hashable, Sendable {
    case putObject(PutObject)
    indirect case deleteObject(DeleteObject)
    indirect case renameObject(RenameObject)
    indirect case updateMetadata(UpdateObjectMetadata)
    indirect case createBucket(CreateBucket)
    indirect case deleteBucket(DeleteBucket)
    indirect case setBucketVersioning(SetBucketVersioning)
    indirect case createMultipartUpload(CreateMultipartUpload)
    indirect case putPart(PutPart)
    indirect case completeMultipartUpload(CompleteMultipartUpload)
    indirect case abortMultipartUpload(MultipartUploadReference)
    indirect case setObjectTagging(SetObjectTagging)
    indirect case setObjectACL(SetObjectACL)
    indirect case setBucketTagging(SetBucketTagging)
    indirect case setBucketDocument(SetBucketDocument)
    indirect case changeAccess(ChangeAccess)
    indirect case checkObject(CheckObject)
    indirect case trimChanges(CommitPosition)
    indirect case setCursor(SetCursor)
    indirect case abandonBodies([BodyID])
    indirect case setBucketLock(SetBucketLock)
    indirect case setObjectLock(SetObjectLock)
    indirect case setQuota(SetQuota)
    indirect case countMetadata(CountMetadata)
    indirect case expireObjects(ExpireObjects)
    indirect case pauseLifecycle(PauseLifecycle)
    indirect case markTime(MarkTime)
    indirect case rewrapKey(RewrapKey)
    indirect case readObject(ReadObject)
    indirect case grantLease(GrantLease)
    indirect case revokeLease(RevokeLease)
    indirect case claimLeases(ClaimLeases)
    indirect case keepLeases(KeepLeases)
    indirect case acknowledgeReleased(AcknowledgeReleased)
    indirect case countExternalBodies(CountExternalBodies)
    indirect case fenceRequest(FenceRequest)
    indirect case forgetRequests(ForgetRequests)
    indirect case outside(OutsideChange)
    indirect case recoverBodies([BodyID])
    indirect case tidyParts(TidyParts)
    indirect case noteBackup(NoteBackup)
    indirect case checkEmpty(CheckEmpty)
    indirect case setAttributes(SetObjectAttributes)
    indirect case shareObject(ShareObject)
    indirect case sharePart(SharePart)
    indirect case replaceBody(ReplaceBody)
}

extension MetadataChange {
    /// Hands the request to the visitor as its concrete type.
    func accept<Visitor: RequestVisitor>(_ visitor: inout Visitor) -> Visitor.Answer {
        switch self {
        case .putObject(let request): visitor.visit(request)
        case .deleteObject(let request): visitor.visit(request)
        case .renameObject(let request): visitor.visit(request)
        case .updateMetadata(let request): visitor.visit(request)
        case .createBucket(let request): visitor.visit(request)
        case .deleteBucket(let request): visitor.visit(request)
        case .setBucketVersioning(let request): visitor.visit(request)
        case .createMultipartUpload(let request): visitor.visit(request)
        case .putPart(let request): visitor.visit(request)
        case .completeMultipartUpload(let request): visitor.visit(request)
        case .abortMultipartUpload(let upload): visitor.visit(AbortMultipartUpload(upload))
        case .setObjectTagging(let request): visitor.visit(request)
        case .setObjectACL(let request): visitor.visit(request)
        case .setBucketTagging(let request): visitor.visit(request)
        case .setBucketDocument(let request): visitor.visit(request)
        case .changeAccess(let request): visitor.visit(request)
        case .checkObject(let request): visitor.visit(request)
        case .trimChanges(let position): visitor.visit(TrimChanges(before: position))
        case .setCursor(let request): visitor.visit(request)
        case .abandonBodies(let ids): visitor.visit(AbandonBodies(ids: ids))
        case .setBucketLock(let request): visitor.visit(request)
        case .setObjectLock(let request): visitor.visit(request)
        case .setQuota(let request): visitor.visit(request)
        case .countMetadata(let request): visitor.visit(request)
        case .expireObjects(let request): visitor.visit(request)
        case .pauseLifecycle(let request): visitor.visit(request)
        case .markTime(let request): visitor.visit(request)
        case .rewrapKey(let request): visitor.visit(request)
        case .readObject(let request): visitor.visit(request)
        case .grantLease(let request): visitor.visit(request)
        case .revokeLease(let request): visitor.visit(request)
        case .claimLeases(let request): visitor.visit(request)
        case .keepLeases(let request): visitor.visit(request)
        case .acknowledgeReleased(let request): visitor.visit(request)
        case .countExternalBodies(let request): visitor.visit(request)
        case .fenceRequest(let request): visitor.visit(request)
        case .forgetRequests(let request): visitor.visit(request)
        case .outside(let request): visitor.visit(request)
        case .recoverBodies(let ids): visitor.visit(RecoverBodies(ids: ids))
        case .tidyParts(let request): visitor.visit(request)
        case .noteBackup(let request): visitor.visit(request)
        case .checkEmpty(let request): visitor.visit(request)
        case .setAttributes(let request): visitor.visit(request)
        case .shareObject(let request): visitor.visit(request)
        case .sharePart(let request): visitor.visit(request)
        case .replaceBody(let request): visitor.visit(request)
        }
    }

    /// Reads a change of the type `decoder.changeType`.
    static func decode(from decoder: inout OperationDecoder) throws(DecodingError) -> MetadataChange {
        switch decoder.changeType {
        case .putObject, .putProtectedObject: try PutObject(from: &decoder).change
        case .deleteObject, .deleteWithRelease: try DeleteObject(from: &decoder).change
        case .renameObject: try RenameObject(from: &decoder).change
        case .updateMetadata: try UpdateObjectMetadata(from: &decoder).change
        case .createBucket, .createBucketWithDocuments: try CreateBucket(from: &decoder).change
        case .deleteBucket: try DeleteBucket(from: &decoder).change
        case .setBucketVersioning: try SetBucketVersioning(from: &decoder).change
        case .createMultipartUpload, .createProtectedUpload: try CreateMultipartUpload(from: &decoder).change
        case .putPart, .putPartWithCRC64: try PutPart(from: &decoder).change
        case .completeMultipartUpload: try CompleteMultipartUpload(from: &decoder).change
        case .abortMultipartUpload: try AbortMultipartUpload(from: &decoder).change
        case .setObjectTagging: try SetObjectTagging(from: &decoder).change
        case .setObjectACL: try SetObjectACL(from: &decoder).change
        case .setBucketTagging, .swapBucketTagging: try SetBucketTagging(from: &decoder).change
        case .setBucketDocument: try SetBucketDocument(from: &decoder).change
        case .changeAccess: try ChangeAccess(from: &decoder).change
        case .checkObject: try CheckObject(from: &decoder).change
        case .trimChanges: try TrimChanges(from: &decoder).change
        case .setCursor: try SetCursor(from: &decoder).change
        case .abandonBodies: try AbandonBodies(from: &decoder).change
        case .setBucketLock: try SetBucketLock(from: &decoder).change
        case .setObjectLock: try SetObjectLock(from: &decoder).change
        case .countMetadata: try CountMetadata(from: &decoder).change
        case .setQuota, .setQuotaWithAllowance, .amendQuota: try SetQuota(from: &decoder).change
        case .expireObjects: try ExpireObjects(from: &decoder).change
        case .pauseLifecycle: try PauseLifecycle(from: &decoder).change
        case .markTime: try MarkTime(from: &decoder).change
        case .rewrapKey: try RewrapKey(from: &decoder).change
        case .readObject: try ReadObject(from: &decoder).change
        case .grantLease, .grantUserLease: try GrantLease(from: &decoder).change
        case .revokeLease: try RevokeLease(from: &decoder).change
        case .claimLeases: try ClaimLeases(from: &decoder).change
        case .keepLeases: try KeepLeases(from: &decoder).change
        case .acknowledgeReleased: try AcknowledgeReleased(from: &decoder).change
        case .countExternalBodies: try CountExternalBodies(from: &decoder).change
        case .fenceRequest, .fenceOwnedRequest, .fenceSessionCall: try FenceRequest(from: &decoder).change
        case .forgetRequests: try ForgetRequests(from: &decoder).change
        case .outside: try OutsideChange(from: &decoder).change
        case .recoverBodies: try RecoverBodies(from: &decoder).change
        case .tidyParts: try TidyParts(from: &decoder).change
        case .noteBackup: try NoteBackup(from: &decoder).change
        case .checkEmpty: try CheckEmpty(from: &decoder).change
        case .setAttributes: try SetObjectAttributes(from: &decoder).change
        case .shareObject: try ShareObject(from: &decoder).change
        case .sharePart: try SharePart(from: &decoder).change
        case .replaceBody: try ReplaceBody(from: &decoder).change
        case .batchOps, .transaction: throw DecodingError("a batch is nested in a batch")
        }
    }
}
