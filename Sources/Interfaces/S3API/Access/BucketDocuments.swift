import AccessPolicy
package import Authorization
import Engines
import HTTP1Server
import MetadataState
package import NIOCore
import NIOHTTP1

/// Get, Put and Delete of what a bucket's owner can say about it: policy, CORS, public access block (also that of the account).
/// Access control lists and ownership controls are in `AccessControl.swift`.
extension S3Operations {
    // MARK: Policy

    func getBucketPolicy(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var text = try await storedPolicy(request).text
        if request.headers.areOfMinIOClient, let plain = AnonymousPolicy(text)?.forMinIOClient { text = plain }
        return HTTPResponse(status: .ok, headers: ["Content-Type": "application/json"], body: .bytes(ByteBuffer(bytes: text)))
    }

    func putBucketPolicy(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        // First of all: strangers learn nothing of their policies' faults.
        let stored = try await stored(.publicAccessBlock, request)
        var block = stored.isEmpty ? PublicAccessBlock() : try PublicAccessBlock(stored: stored)
        var facts = request.facts
        block.formUnion(engine.accountBlock(guarding: &facts))
        let tooLarge = S3Error("MalformedPolicy", .badRequest, "Policy is larger than \(Policy.byteCountMax) bytes")
        var bytes = Array(try await request.body.collect(upTo: Policy.byteCountMax, else: tooLarge).bytes.readableBytesView)
        if request.headers.areOfMinIOClient, let restricted = AnonymousPolicy(bytes)?.fromMinIOClient {
            let old = BucketPolicy(stored: try await self.stored(.policy, request))
            if AnonymousPolicy(old.text)?.forMinIOClient != nil { bytes = restricted }
        }
        let policy = try await BucketPolicy(toPut: bytes, on: request.bucket, engine, accounts: access.credentials)
        if block.contains(.blockPublicPolicy), try isPublic(policy, request) {
            throw .accessDenied(
                "The public access block of the bucket or its owner's account does not allow public policies.")
        }
        return try await store(.policy, policy.stored, request.with(facts), status: .noContent)
    }

    func deleteBucketPolicy(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var bucket = try request.bucketReference()
        let caller = request.identity.owner.canonicalID
        // No document can forbid this to the owner's root user, so a guest must not prevent it by changing them all the time.
        if request.identity.isRoot, caller == request.facts.bucketOwner.canonicalID {
            bucket = BucketReference(name: bucket.name, requiredOwner: caller)
            bucket.ignoresDocuments = true
        }
        try await store(SetBucketDocument(bucket: bucket, kind: .policy, bytes: []), request)
        return HTTPResponse(status: .noContent, headers: [:])
    }

    func getBucketPolicyStatus(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let isPublic = try isPublic(try await storedPolicy(request), request)
        var document = XMLWriter(root: "PolicyStatus")
        document.element("IsPublic", isPublic)
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document.finish(root: "PolicyStatus")))
    }

    private func storedPolicy(_ request: S3Request) async throws(S3Error) -> BucketPolicy {
        let bytes = try await stored(.policy, request)
        guard !bytes.isEmpty else { throw .noSuchBucketPolicy(request) }
        return BucketPolicy(stored: bytes)
    }

    private func isPublic(_ policy: BucketPolicy, _ request: S3Request) throws(S3Error) -> Bool {
        try request.answering { () throws(EngineError) in try policy.compiled(for: request.bucket) }.isPublic
    }

    // MARK: CORS

    func getBucketCors(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await answer(.cors, request) {
            S3Error("NoSuchCORSConfiguration", .notFound, "The CORS configuration does not exist", details: $0)
        }
    }

    func putBucketCors(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let configuration = try await document(
            of: request, root: "CORSConfiguration", byteCountMax: BucketDocuments.byteCountMax, CORSConfiguration.init)
        guard let configuration else { throw .malformedXML }
        return try await store(.cors, Array(configuration.encode().readableBytesView), request, status: .ok)
    }

    func deleteBucketCors(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await store(.cors, [], request, status: .noContent)
    }

    // MARK: Public access block

    func getPublicAccessBlock(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let missing = { (details: [S3Error.Detail]) in
            S3Error(
                "NoSuchPublicAccessBlockConfiguration", .notFound, "The public access block configuration was not found",
                details: details)
        }
        guard request.bucket.isEmpty else { return try await answer(.publicAccessBlock, request, missing: missing) }
        try checkAccount(request)
        guard let block = try await newestAccessRecords().publicAccessBlock(of: request.identity.owner) else {
            throw missing([])
        }
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(block.encode()))
    }

    func putPublicAccessBlock(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let block = try await document(
            of: request, root: "PublicAccessBlockConfiguration", byteCountMax: 64 << 10, PublicAccessBlock.init)
        guard let block else { throw .malformedXML }
        guard request.bucket.isEmpty else {
            return try await store(.publicAccessBlock, Array(block.encode().readableBytesView), request, status: .ok)
        }
        return try await setAccountBlock(block, request, status: .created)
    }

    func deletePublicAccessBlock(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard request.bucket.isEmpty else { return try await store(.publicAccessBlock, [], request, status: .noContent) }
        return try await setAccountBlock(nil, request, status: .noContent)
    }

    private func setAccountBlock(
        _ block: PublicAccessBlock?, _ request: S3Request, status: HTTPResponseStatus
    ) async throws(S3Error) -> HTTPResponse {
        try checkAccount(request)
        try await access.repeating(request.facts) { facts throws(S3Error) in try await access.setAccountBlock(block, by: facts)
        }
        return HTTPResponse(status: status, headers: [:])
    }

    private func newestAccessRecords() async throws(S3Error) -> AccessRecords {
        try await engine.awaitNewest()
        return engine.accessRecords
    }

    private func checkAccount(_ request: S3Request) throws(S3Error) {
        guard request.headers.first(name: "x-amz-account-id") == AccountID(of: request.identity.owner).text else {
            throw .accessDenied()
        }
    }

    // MARK: Read-through

    func endReadThrough(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        // Release 1.0.0 does not know this kind of document, so its cluster could not remove it either.
        if try await stored(.readThrough, request).isEmpty { return HTTPResponse(status: .ok, headers: [:]) }
        return try await store(.readThrough, [], request, status: .ok)
    }

    // MARK: Documents

    /// - Parameter missing: the error for a bucket without one, given its details.
    private func answer(
        _ kind: BucketDocumentKind, _ request: S3Request, missing: ([S3Error.Detail]) -> S3Error
    ) async throws(S3Error) -> HTTPResponse {
        let bytes = try await stored(kind, request)
        guard !bytes.isEmpty else { throw missing([S3Error.Detail("BucketName", request.bucket)]) }
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(ByteBuffer(bytes: bytes)))
    }

    /// Empty: there is none.
    func stored(_ kind: BucketDocumentKind, _ request: S3Request) async throws(S3Error) -> [UInt8] {
        let bucket = try request.bucketReference()
        return try await request.answering { () async throws(EngineError) in
            try await engine.getBucketDocuments(bucket, read: request.read)
        }[kind]
    }

    func store(
        _ kind: BucketDocumentKind, _ bytes: [UInt8], _ request: S3Request, status: HTTPResponseStatus
    ) async throws(S3Error) -> HTTPResponse {
        try await store(SetBucketDocument(bucket: try request.bucketReference(), kind: kind, bytes: bytes), request)
        return HTTPResponse(status: status, headers: [:])
    }

    /// Only on a full disk does it matter what a change of rights replaces.
    private func store(_ change: SetBucketDocument, _ request: S3Request) async throws(S3Error) {
        try await request.answering { () async throws(EngineError) in
            do throws(EngineError) { try await engine.write(change) } catch {
                guard error.code == .noSpace, change.kind.affectsAccess else { throw error }
                let old = try await engine.getBucketDocuments(change.bucket, read: .linearizable)[change.kind]
                var change = change
                change.priority =
                    change.revokes(old) ? .revoking : SpacePriority(replacing: old.count, with: change.bytes.count)
                try await engine.write(change)
            }
        }
    }
}

extension SetBucketDocument {
    /// See `SpacePriority.revoking`.
    fileprivate func revokes(_ old: [UInt8]) -> Bool {
        guard kind == .publicAccessBlock else { return bytes.isEmpty && !old.isEmpty }
        let (before, after) = (try? PublicAccessBlock(stored: old), try? PublicAccessBlock(stored: bytes))
        return after?.isStrictSuperset(of: before ?? []) == true
    }
}

extension PublicAccessBlock {
    /// The document of GetPublicAccessBlock, which is also what is stored.
    package func encode() -> ByteBuffer {
        var document = XMLWriter(root: "PublicAccessBlockConfiguration")
        document.element("BlockPublicAcls", contains(.blockPublicACLs))
        document.element("IgnorePublicAcls", contains(.ignorePublicACLs))
        document.element("BlockPublicPolicy", contains(.blockPublicPolicy))
        document.element("RestrictPublicBuckets", contains(.restrictPublicBuckets))
        return document.finish(root: "PublicAccessBlockConfiguration")
    }
}

extension S3Error {
    fileprivate static func noSuchBucketPolicy(_ request: S3Request) -> S3Error {
        S3Error(
            "NoSuchBucketPolicy", .notFound, "The bucket policy does not exist",
            details: [Detail("BucketName", request.bucket)])
    }
}
