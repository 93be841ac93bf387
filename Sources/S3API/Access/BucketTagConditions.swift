import AccessPolicy
import Metadata
import NIOCore

/// `aws:RequestTag` and `aws:TagKeys` for the tags of buckets. These stand in the request's document, which is read only after the request
/// has been admitted. So where policies decide, such a request is decided a second time before its operation begins.
extension S3Operations {
    /// The request with its `bucketTags`, if it has any to give and policies decide about it. Its document can be read again.
    /// - Throws: `AccessDenied`, what is wrong with the document.
    func decidedByBucketTags(_ request: S3Request) async throws(S3Error) -> S3Request {
        guard request.isDecidedByPolicies, request.takesBucketTags else { return request }
        var request = request
        let (bytes, digests) = try await request.body.collect(upTo: Self.taggedDocumentByteCountMax)
        request.body = .collected(bytes, digests)
        let tags = try await document(of: request, root: nil, byteCountMax: Self.taggedDocumentByteCountMax) { document in
            // The operation refuses tags in any other form.
            (document.child("Tags")?.children ?? []).map { tag in
                ResourceTag(key: tag.child("Key")?.text ?? "", value: tag.child("Value")?.text ?? "")
            }
        }
        request.bucketTags = tags ?? []
        if request.right?.dependsOnObject == true { _ = try await access.right(of: request) }
        return request
    }

    /// No operation takes a larger one.
    private static var taggedDocumentByteCountMax: Int { 512 << 10 }
}

extension S3Request {
    /// Whether its document may have tags for the bucket that conditions see. As on AWS, they do not see those of PutBucketTagging.
    var takesBucketTags: Bool {
        key.isEmpty && neededActions.contains { $0.action == .createBucket || $0.action == .tagResource }
    }

    /// Of UntagResource.
    var removedTagKeys: ContextValue {
        .list(query.items.filter { $0.name == "tagKeys" }.map { String(decoding: $0.value ?? [], as: UTF8.self) })
    }
}

extension [ResourceTag] {
    /// The key of a condition is the same in any case, so several tags may answer it.
    func bucketValue(of key: ContextKey) -> ContextValue? {
        if key.name == .tagKeys { return .list(map(\.key)) }
        let wanted = key.tag?.lowercased()
        let values = filter { $0.key.lowercased() == wanted }.map(\.value)
        return values.count == 1 ? .text(values[0]) : .list(values)
    }
}
