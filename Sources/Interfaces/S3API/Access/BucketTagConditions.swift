import Authorization
import MetadataState
import SharedOperations
import TextFormats

/// `aws:RequestTag` and `aws:TagKeys` for the tags of buckets. These stand in the request's document, which is read only after the request
/// has been admitted. So where policies decide, such a request is decided a second time before its operation begins.
extension S3Operations {
    /// The request with its `bucketTags`, if it has any to give and policies decide about it. Its document can be read again.
    /// - Throws: `AccessDenied`, what is wrong with the document.
    func decidedByBucketTags(_ request: S3Request) async throws(S3Error) -> S3Request {
        guard request.facts.isDecidedByPolicies, request.facts.takesBucketTags else { return request }
        var request = request
        let (bytes, digests) = try await request.body.collect(upTo: Self.taggedDocumentByteCountMax)
        request.body = .collected(bytes, digests)
        let tags = try await document(of: request, root: nil, byteCountMax: Self.taggedDocumentByteCountMax) { document in
            // The operation refuses tags in any other form.
            (document.child("Tags")?.children ?? []).map { tag in
                ResourceTag(key: tag.child("Key")?.text ?? "", value: tag.child("Value")?.text ?? "")
            }
        }
        request.facts.bucketTags = tags ?? []
        if request.facts.right?.dependsOnObject == true { _ = try await access.right(of: request.facts) }
        return request
    }

    /// No operation takes a larger one.
    private static var taggedDocumentByteCountMax: Int { 512 << 10 }
}
