package import Authorization
import Encryption
import Engines
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// S3's limit on the source of one copy.
    private static var sourceByteCountMax: UInt64 { 5 << 30 }

    /// CopyObject: a version's bytes under another key, or other metadata on the same one.
    package func copyObject(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await objects.retryingLookup(request.facts) { facts throws(S3Error) in try await copy(request.with(facts)) }
    }

    private func copy(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let bucket = try request.bucketReference()
        let key = try request.objectKey()
        let source = try CopySource(header: request.headers.first(name: "x-amz-copy-source") ?? "")
        let options = try CopyOptions(request.headers)
        let conditions = try request.facts.writeConditions()
        let asked = try self.protection(of: request)

        let (info, reader, reading) = try await openSource(source, request)
        try Self.checkSource(info, request)
        let copiesTags = options.keepsTags && !info.attributes.tags.isEmpty
        if copiesTags { try await checkTagsMayBeCopied(from: source, info, by: request) }
        var attributes = options.attributes(of: info)
        // The source's list does not come along.
        attributes.accessControlList = try accessControlList(of: request)
        let isSameKey = source.bucket == request.bucket && source.key == key.bytes
        let isItself = isSameKey && source.versionID == nil
        var protection = isSameKey ? Self.keepingEncryption(of: info, asked) : asked
        // With encryption on either side, a copy that changes nothing else gives the object a new data key.
        if isItself, protection == nil, !info.isEncrypted {
            guard options.changes(info) else { throw Self.illegalSelfCopy }
            let update = UpdateObjectMetadata(
                bucket: bucket, key: key, expectedETag: info.etag, attributes: attributes,
                keepsTags: options.keepsTags, conditions: conditions)
            if info.owner == request.facts.objectOwner, Self.updatesInPlace(info, options), !changesStore(info, options),
                let result = try await updateInPlace(update, request)
            {
                var response = Self.answer(result, source: info)
                guard info.lease == 0 else { return response }
                addExpiration(
                    size: result.size, tags: attributes.tags, modified: result.lastModifiedMilliseconds, request.facts,
                    to: &response.headers)
                return response
            }
        }
        // Encrypting or moving an object in place must not bring its old bytes back over a newer write.
        let isGuarded = isItself && conditions.isEmpty && (protection != nil || info.isEncrypted || changesStore(info, options))
        let changesMetadata = isItself && attributes.hasOtherMetadata(than: info.attributes)

        func description(_ request: S3Request, _ isRepeated: Bool) async throws(S3Error) -> PutDescription {
            if isRepeated {
                if copiesTags { try await checkTagsMayBeCopied(from: source, info, by: request) }
                attributes.accessControlList = try accessControlList(of: request)
                protection = try self.protection(of: request)
                if isSameKey { protection = Self.keepingEncryption(of: info, protection) }
            }
            var facts = request.facts
            if isGuarded { facts.ifMatch = [info.etag.quoted] }
            return try PutDescription(facts, protection: protection) { attributes }
        }

        let copied: Copied
        do throws(S3Error) {
            let encryption = protection?.encryption
            if options.mayShare(info, changesMetadata: changesMetadata, as: encryption?.kind),
                let shared = try await share(info, reader, readBy: reading, options, request, description)
            {
                copied = shared
            } else {
                copied = try await rewrite(
                    info, reader, readBy: reading, options, as: protection?.encryption, request, description)
            }
        } catch {
            throw isGuarded && error.code == "PreconditionFailed" ? S3Error.operationAborted : error
        }
        var response = Self.answer(copied.result, source: info)
        describe(copied.result, protection: copied.protection, tags: attributes.tags, request, in: &response.headers)
        return response
    }

    // MARK: The source

    private static func checkSource(_ info: ObjectInfo, _ request: S3Request) throws(S3Error) {
        try checkSourceConditions(info, request)
        guard info.size <= sourceByteCountMax else {
            throw .invalidRequest(
                "The specified copy source is larger than the maximum allowable size for a copy source: \(sourceByteCountMax)")
        }
    }

    // MARK: The same object

    private static var illegalSelfCopy: S3Error {
        .invalidRequest(
            "This copy request is illegal because it is trying to copy an object to itself without changing the object's "
                + "metadata, storage class, website redirect location or encryption attributes.")
    }

    /// Whoever edits an object's metadata, or brings an old version back, does not mean to decrypt it.
    private static func keepingEncryption(of info: ObjectInfo, _ asked: ProtectionRequest?) -> ProtectionRequest? {
        guard case nil = asked?.encryption, let old = info.protection?.encryption, old.kind != .customer else { return asked }
        var same = EncryptionRequest(old.kind, keyID: old.keyID)
        (same.context, same.usesBucketKey) = (old.context, old.usesBucketKey)
        return ProtectionRequest(
            lock: asked?.lock ?? ObjectLock(), encryption: same, originalMilliseconds: asked?.originalMilliseconds)
    }

    private func changesStore(_ info: ObjectInfo, _ options: CopyOptions) -> Bool {
        let stores = [info.attributes.storageClass, options.storageClass].map { $0.flatMap(engine.outsideStore(ofClass:)) }
        return info.size > VersionBody.inlineByteCountMax && stores[0] != stores[1]
    }

    /// No byte need move: the copy would replace this very version, and no digest changes.
    private static func updatesInPlace(_ info: ObjectInfo, _ options: CopyOptions) -> Bool {
        guard options.computedAlgorithm(of: info) == nil, info.isLatest else { return false }
        switch info.bucketVersioning {
        case .unversioned: return true
        case .suspended: return info.versionID == .null
        case .enabled: return false
        }
    }

    /// `nil`: versioning has been enabled meanwhile, so that a copy is what is meant.
    private func updateInPlace(
        _ update: UpdateObjectMetadata, _ request: S3Request
    ) async throws(S3Error) -> PutObjectResult? {
        do throws(EngineError) {
            return try await engine.write(update)
        } catch {
            if error.code == .invalidArgument { return nil }
            // Without a condition of the client's it is the tag seen above that no longer holds.
            if error.code == .preconditionFailed, update.conditions.isEmpty { throw .operationAborted }
            throw S3Error(error, for: request.facts)
        }
    }

    // MARK: The bytes

    private typealias Copied = (result: PutObjectResult, protection: ObjectProtection?)

    /// Nil: the bytes have to be copied after all.
    private func share(
        _ info: ObjectInfo, _ reader: Plaintext, readBy reading: ClientRequest, _ options: CopyOptions, _ request: S3Request,
        _ describing: (S3Request, _ isRepeated: Bool) async throws(S3Error) -> PutDescription
    ) async throws(S3Error) -> Copied? {
        guard let found = try await sharable(info, readBy: reading, storageClass: options.storageClass, request) else {
            return nil
        }
        let carried = options.sharedChecksum(of: info)
        let missing = ContentHasher(md5: false, checksum: carried == nil ? options.missingAlgorithm(of: info) : nil)
        let hasher = try await hash(0..<info.size, from: reader, missing, request)
        let checksum = carried ?? hasher.objectChecksum
        let written = try await writeShared(of: info, readBy: reading, request) {
            request, isRepeated async throws(S3Error) -> ShareObject in
            let description = try await describing(request, isRepeated)
            var encryption: ObjectEncryption?
            if let old = info.protection?.encryption, let wanted = description.protection?.encryption {
                encryption = try await objects.sharedEncryption(old, as: wanted)
            }
            if encryption == nil, info.isEncrypted || description.protection?.encryption != nil { throw S3Error.notSharable }
            return description.request(
                sharing: found.source, partCount: info.etag.partCount, checksum: checksum, encryption: encryption)
        }
        guard var written else { return nil }
        CopyMethod.shared.count(info.size)
        written.reply.checksum = checksum
        return (written.reply, written.change.protection)
    }

    private func rewrite(
        _ info: ObjectInfo, _ reader: Plaintext, readBy reading: ClientRequest, _ options: CopyOptions,
        as encryption: EncryptionRequest?, _ request: S3Request,
        _ describing: (S3Request, _ isRepeated: Bool) async throws(S3Error) -> PutDescription
    ) async throws(S3Error) -> Copied {
        var cipher = try await objects.newCipher(encryption)
        // A tag that is an MD5 of all bytes is the copy's too; the reads are verified by the store's own checksums.
        let wanted = ContentHasher(md5: !info.hasPlainETag, checksum: options.missingAlgorithm(of: info))
        let (body, hasher) = try await copyBytes(
            0..<info.size, from: reader, wanted, request, cipher: cipher, storageClass: options.storageClass)
        let checksum = options.carriedChecksum(of: info) ?? hasher.objectChecksum
        var written = try await writeCopy(body, of: info, readBy: reading, request) {
            request, isRepeated async throws(S3Error) -> PutObject in
            let description = try await describing(request, isRepeated)
            if isRepeated {
                if case .inline = body { cipher = try await objects.newCipher(description.protection?.encryption) }
                // The bucket has begun to encrypt while the body was being stored.
                if cipher == nil, description.protection?.encryption != nil { throw S3Error.accessChanged }
            }
            return description.request(body, etag: hasher.etag ?? info.etag, checksum: checksum, cipher: cipher)
        }
        CopyMethod.written.count(info.size)
        written.reply.checksum = checksum
        return (written.reply, written.change.protection)
    }

    // MARK: The answer

    private static func answer(_ result: PutObjectResult, source: ObjectInfo) -> HTTPResponse {
        var headers = HTTPResponseHeaders.xml
        headers.addVersion(madeBy: result)
        headers.add(revision: result.revision)
        headers.addCopySource(source)
        var document = XMLWriter(root: "CopyObjectResult")
        document.element("LastModified", milliseconds: result.lastModifiedMilliseconds)
        document.open("ETag")
        document.etag(result.etag)
        document.close("ETag")
        document.checksum(result.checksum, partCount: Int(result.etag.partCount))
        return HTTPResponse(status: .ok, headers: headers, body: .bytes(document.finish(root: "CopyObjectResult")))
    }
}

extension XMLWriter {
    /// The value and its kind.
    mutating func checksum(_ checksum: ObjectChecksum?, partCount: Int) {
        guard let checksum else { return }
        element(checksum.algorithm.elementName, checksum.text(partCount: partCount))
        element("ChecksumType", checksum.kind.name)
    }
}
