import Authorization
import GRPCServer
import MetadataState
import RequestLog
import SwiftProtobuf

/// A request that can tell records and audit lines what it is about.
protocol CallMessage: Message {
    typealias Subject = RequestNotes.Subject

    var subject: Subject { get }
}

extension RPCListBucketsRequest: CallMessage { var subject: Subject { .init() } }
extension RPCGrantLeaseRequest: CallMessage { var subject: Subject { .init() } }
extension RPCKeepAliveRequest: CallMessage { var subject: Subject { .init() } }
extension RPCRevokeLeaseRequest: CallMessage { var subject: Subject { .init() } }
extension RPCGetLeaseRequest: CallMessage { var subject: Subject { .init() } }
extension RPCGetFeaturesRequest: CallMessage { var subject: Subject { .init() } }
extension RPCCreateBucketRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCDeleteBucketRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCGetBucketRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCSetBucketVersioningRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCRenamePrefixRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCDeletePrefixRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCListObjectsRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCListObjectVersionsRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCListMultipartUploadsRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCListReleasedBodiesRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCAcknowledgeReleasedBodiesRequest: CallMessage { var subject: Subject { .init(bucket: bucket) } }
extension RPCGetObjectRequest: CallMessage { var subject: Subject { .init(bucket: bucket, key: key, version: versionID) } }
extension RPCDownloadObjectRequest: CallMessage { var subject: Subject { .init(bucket: bucket, key: key, version: versionID) } }
extension RPCDeleteObjectRequest: CallMessage { var subject: Subject { .init(bucket: bucket, key: key, version: versionID) } }
extension RPCSetObjectTagsRequest: CallMessage { var subject: Subject { .init(bucket: bucket, key: key, version: versionID) } }
extension RPCPutObjectRequest: CallMessage { var subject: Subject { object.subject } }
extension RPCUploadObjectRequest: CallMessage { var subject: Subject { .init(bucket: object.bucket, key: object.key) } }
extension RPCCreateMultipartUploadRequest: CallMessage { var subject: Subject { .init(bucket: bucket, key: key) } }
extension RPCCompleteMultipartUploadRequest: CallMessage { var subject: Subject { upload.subject } }
extension RPCAbortMultipartUploadRequest: CallMessage { var subject: Subject { upload.subject } }
extension RPCListPartsRequest: CallMessage { var subject: Subject { upload.subject } }
extension RPCUploadPartRequest: CallMessage { var subject: Subject { target.upload.subject } }
extension RPCRenameObjectRequest: CallMessage {
    var subject: Subject { .init(bucket: bucket, key: newKey, source: "\(bucket)/\(key)") }
}
extension RPCWatchRequest: CallMessage { var subject: Subject { .init(bucket: buckets.first ?? "") } }
extension RPCCommitRequest: CallMessage { var subject: Subject { operations.first?.subject ?? .init() } }

extension RPCObjectToPut {
    fileprivate var subject: RequestNotes.Subject { .init(bucket: bucket, key: key) }
}

extension RPCMultipartUpload {
    fileprivate var subject: RequestNotes.Subject { .init(bucket: bucket, key: key) }
}

extension RPCOperation {
    var subject: RequestNotes.Subject {
        switch operation {
        case .put(let put)?: put.subject
        case .delete(let delete)?: delete.subject
        case .setTags(let tagging)?: tagging.subject
        case .check(let check)?: .init(bucket: check.bucket, key: check.key, version: check.versionID)
        case .checkEmpty(let check)?: .init(bucket: check.bucket)
        case .get(let read)?: .init(bucket: read.bucket, key: read.key)
        case .setAttributes(let update)?: .init(bucket: update.bucket, key: update.key)
        case nil: .init()
        }
    }
}

extension GRPCContext {
    /// Encodes a response, and notes its version if anybody wants the call's record.
    func encode(_ response: some Message) throws(GRPCStatus) -> GRPCEncodedMessage {
        if notes.hub.wants(nanoseconds: 0) { noteVersion(in: response) }
        return try GRPCEncodedMessage(response)
    }

    /// For a response that is encoded directly.
    func note(version: ObjectVersionID) {
        guard notes.hub.wants(nanoseconds: 0), version != .null else { return }
        notes.withFacts { facts -> Void in facts.subject?.version = version.text }
    }

    /// Notes the version that the call has read or made.
    func noteVersion<Response>(in response: Response) {
        let version: String
        switch response {
        case let read as RPCGetObjectResponse: version = read.object.versionID
        case let put as RPCPutObjectResponse: version = put.versionID
        case let deleted as RPCDeleteObjectResponse:
            version = deleted.versionID
            guard deleted.isDeleteMarker else { break }
            notes.withFacts { facts -> Void in facts.deleteMarker = facts.subject?.version == "" ? .created : .removed }
        case let renamed as RPCRenameObjectResponse: version = renamed.versionID
        case let object as RPCObject: version = object.versionID
        default: return
        }
        guard !version.isEmpty, version != "null" else { return }
        notes.withFacts { facts -> Void in facts.subject?.version = version }
    }
}
