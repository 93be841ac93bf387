import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// The tags of a bucket through the S3 Control API, which changes single tags where PutBucketTagging replaces all of them.
extension S3Operations {
    /// ListTagsForResource. Unlike GetBucketTagging, it answers a bucket without tags with an empty list.
    func listTagsForResource(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try checkAccountOfResource(request)
        let tags = try await bucketTags(request)
        var document = XMLWriter(root: "ListTagsForResourceResult", hasNamespace: false)
        document.open("Tags")
        document.tags(tags)
        document.close("Tags")
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document.finish(root: "ListTagsForResourceResult")))
    }

    /// TagResource: adds tags, and replaces the values of those whose keys the bucket has already.
    func tagResource(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try checkAccountOfResource(request)
        let added = try await document(of: request, root: "TagResourceRequest", byteCountMax: TagSet.documentByteCountMax) {
            document throws(S3Error) in
            guard document.children.count == 1, let list = document.child("Tags") else { throw .malformedXML }
            return try TagSet(list: list, of: .bucket).tags
        }
        guard let added else { throw .malformedXML }
        try await changeBucketTags(request) { tags throws(S3Error) in
            try TagSet(checking: tags.without(keys: added.map { Array($0.key.utf8) }) + added, of: .bucket).tags
        }
        return HTTPResponse(status: .noContent, headers: [:])
    }

    /// UntagResource. A key that the bucket does not have is no error.
    func untagResource(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try checkAccountOfResource(request)
        let keys = request.query.items.filter { $0.name == "tagKeys" }.map { $0.value ?? [] }
        guard !keys.isEmpty else { throw .invalidArgument("At least one tag key is required.", name: "tagKeys", value: "") }
        try await changeBucketTags(request) { $0.without(keys: keys) }
        return HTTPResponse(status: .noContent, headers: [:])
    }

    /// Writes what `change` makes of the newest tags, and begins again if somebody else has changed them in between.
    func changeBucketTags(
        _ request: S3Request, _ change: ([ResourceTag]) throws(S3Error) -> [ResourceTag]
    ) async throws(S3Error) {
        var newest = request
        newest.facts.read = .linearizable
        for _ in 0..<Self.tagChangeAttemptCountMax {
            let old = try await bucketTags(newest)
            let swap = SetBucketTagging(bucket: try request.bucketReference(), tags: try change(old), expected: old)
            if swap.tags.elementsEqual(old, by: { $0.isSame(as: $1) }) { return }
            let isMade = try await request.answering { () async throws(EngineError) in
                do throws(EngineError) { try await engine.write(swap) } catch {
                    guard error.code == .preconditionFailed else { throw error }
                    return false
                }
                return true
            }
            if isMade { return }
        }
        throw S3Error("SlowDown", .serviceUnavailable, "Too many clients are changing this bucket's tags at once.")
    }

    /// In each round one of the clients succeeds, so this many can each add a tag at once: more than a bucket may have.
    private static var tagChangeAttemptCountMax: Int { 64 }

    /// S3 Control takes the account of the resource's owner, or that of the caller.
    private func checkAccountOfResource(_ request: S3Request) throws(S3Error) {
        let named = request.headers.first(name: "x-amz-account-id")
        guard [request.facts.bucketOwner, request.identity.owner].contains(where: { AccountID(of: $0).text == named }) else {
            throw .accessDenied("x-amz-account-id matches neither the caller's account nor the bucket owner's account.")
        }
    }
}

extension [ResourceTag] {
    fileprivate func without(keys: [[UInt8]]) -> [ResourceTag] {
        let keys = Set(keys)
        return filter { !keys.contains([UInt8]($0.key.utf8)) }
    }
}
