package import Authorization
import Encryption
import Engines
import FoundationEssentials
import GRPCServer
import HTTP1Server
package import MetadataState
package import NIOCore
import SharedOperations
import SwiftProtobuf

extension MetadataService {
    // MARK: PutObject

    func putObject(_ message: RPCPutObjectRequest, _ context: GRPCContext) -> GRPCReply<GRPCEncodedMessage> {
        let id: RequestID?
        do throws(S3Error) { id = try requestID(context) } catch { return .failed(GRPCStatus(error)) }
        guard (id?.number ?? 0) > 0 else { return GRPCExchange(.put(message, id), context, of: self).begin() }
        let retry = UnaryCall(byteCount: UInt64(message.data.count)) { caller throws(S3Error) in
            var request = caller.request(.putObject, bucket: message.object.bucket, key: message.object.key)
            try describe(message, by: caller, in: &request)
            return request
        } later: { request throws(S3Error) in
            try await put(message, request, on: context.peer.eventLoop)
        }
        return once(message, context, replay: replayPut, call: retry).map(context.encode)
    }

    func describe(_ message: RPCPutObjectRequest, by caller: Caller, in request: inout ClientRequest) throws(S3Error) {
        try request.setOptions(of: message.object)
        request.ask(write: try writeLevel(message.consistency), by: caller)
    }

    /// Nil: its body is large, or it has to wait for a key or for another server.
    func putAtHand(_ message: RPCPutObjectRequest, _ request: ClientRequest) throws(S3Error) -> PutObject? {
        guard message.data.count < byteCountMaxAtOnce, !engine.readsThrough(request.bucket) else { return nil }
        let (content, description) = (try PutContent(message), try description(of: message.object, request))
        var cipher: ObjectCipher?
        if let wanted = content.encryption(under: description) {
            guard let made = try objects.newCipherAtHand(wanted) else { return nil }
            cipher = made
        }
        return description.request(content.body, etag: content.etag, checksum: content.checksum, cipher: cipher)
    }

    /// The same put in a task.
    func put(_ message: RPCPutObjectRequest, _ request: ClientRequest, on eventLoop: any EventLoop) async throws(S3Error)
        -> RPCPutObjectResponse
    {
        let content = try await contents(of: [message], on: eventLoop)[0]
        let put = try await put(content, as: message.object, request)
        return RPCPutObjectResponse(
            try await engine.write(put, consistency: request.write, for: request), appliedIndex: appliedIndex)
    }

    func replayPut(_ replies: [MetadataReply]) throws(S3Error) -> RPCPutObjectResponse {
        RPCPutObjectResponse(try replies.putResult(), appliedIndex: appliedIndex)
    }

    // MARK: GetObject

    func getObject(_ message: RPCGetObjectRequest, _ context: GRPCContext) -> GRPCReply<GRPCEncodedMessage> {
        GRPCExchange(.get(message), context, of: self).begin()
    }

    func describe(_ message: RPCGetObjectRequest, by caller: Caller, in request: inout ClientRequest) throws(S3Error) {
        if !message.versionID.isEmpty { request.versionText = message.versionID }
        request.ask(read: try readOptions(message.read), by: caller)
        if message.hasAsOf { request = try request.asOf(message.asOf) }
    }

    func mustWait(for request: ClientRequest) throws(S3Error) -> Bool {
        try request.answering { () throws(EngineError) in try engine.mustWait(toRead: request.read) }
    }

    /// The version as the caller may see it, with its plaintext. Nil: it needs the disk, a key service or a body of parts.
    func objectAtHand(
        _ target: GetObject, withoutBody: Bool, _ request: ClientRequest
    ) throws(S3Error) -> (info: ObjectInfo, bytes: ByteBuffer?)? {
        let found = try request.answering { () throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer?)? in
            if withoutBody { return try engine.headAtHand(target).map { ($0, nil) } }
            return try engine.objectAtHand(target).map { ($0.info, $0.bytes) }
        }
        guard var (info, bytes) = found, bytes == nil || !info.isExternal || info.parts.isEmpty else { return nil }
        try access.check(info, for: request)
        if !info.attributes.tags.isEmpty { info = try shown(info, to: request) }
        if let sealed = bytes, let encryption = info.protection?.encryption {
            // Decrypting many bytes is a costly step, which takes a turn.
            guard sealed.readableBytes < byteCountMaxAtOnce, !info.isExternal,
                let cipher = try objects.cipherAtHand(for: encryption, customerKey: nil)
            else { return nil }
            bytes = try request.answering { [info] () throws(EngineError) in try cipher.open(sealed, of: info) }
        }
        return (info, bytes)
    }

    /// The same get in a task.
    func get(_ message: RPCGetObjectRequest, _ request: ClientRequest) async throws(S3Error) -> RPCGetObjectResponse {
        try await objects.inTurn(of: request.identity) { () async throws(S3Error) -> RPCGetObjectResponse in
            try await read(request, withoutBody: message.withoutBody)
        }
    }

    private func read(_ request: ClientRequest, withoutBody: Bool) async throws(S3Error) -> RPCGetObjectResponse {
        let request = try await objects.lookingBack(request)
        if withoutBody {
            return try RPCGetObjectResponse(
                try shown(try await objects.objectInfo(request), to: request), nil, request)
        }
        return try await objects.retryingLookup(request) { request throws(S3Error) in
            let (info, body) = try await open(request)
            var bytes = body.inlineBytes
            if bytes == nil, info.size <= UInt64(VersionBody.inlineByteCountMax) {
                bytes = try await request.answering { () async throws(EngineError) in
                    var bytes = ByteBuffer()
                    while UInt64(bytes.readableBytes) < info.size {
                        bytes.writeImmutableBuffer(
                            try await body.next(in: 0..<info.size, at: UInt64(bytes.readableBytes)))
                    }
                    return bytes
                }
            }
            return try RPCGetObjectResponse(info, bytes, request)
        }
    }

    /// The version that the request names, if the caller may read it.
    /// - Parameter byteCount: what the call keeps besides the version's record.
    func open(_ request: ClientRequest, keeping byteCount: Int = 0) async throws(S3Error) -> (
        info: ObjectInfo, body: PlaintextReader<Engine.BodyReader>
    ) {
        let target = try GetObject(request)
        let found = try await KeptMemory.keep(ifCancelled: S3Error.beyondShare) {
            () async throws(S3Error) -> (info: ObjectInfo, body: Engine.BodyReader) in
            try await request.answering { () async throws(EngineError) in try await engine.getObjectReader(target) }
        } byteCount: { found in
            guard let record = found.info.largeRecordByteCount else { return byteCount }
            // The descriptions of external parts are copied into a message, which is then encoded.
            return byteCount + record + 3 * (found.body.inlineBytes?.readableBytes ?? 0)
        }
        try access.check(found.info, for: request)
        return try await objects.decrypting((try shown(found.info, to: request), found.body), customerKey: nil)
    }

    /// Without its tags, unless the caller may read those, too.
    func shown(_ object: ObjectInfo, to request: ClientRequest) throws(S3Error) -> ObjectInfo {
        guard !object.attributes.tags.isEmpty, try !access.mayReadTags(of: request.key, object, by: request) else {
            return object
        }
        var object = object
        object.attributes.tags = []
        return object
    }

    // MARK: Other writes

    func deleteObject(_ message: RPCDeleteObjectRequest, _ context: GRPCContext) -> GRPCReply<RPCDeleteObjectResponse> {
        once(
            message, context,
            replay: { replies throws(S3Error) in
                guard case .deleted(let result)? = replies.last else { throw S3Error.reusedRequestID }
                return RPCDeleteObjectResponse(result, appliedIndex: appliedIndex)
            },
            call: UnaryCall(request: { caller throws(S3Error) in
                var request = try ClientRequest(deleting: message, by: caller)
                request.ask(write: try writeLevel(message.consistency), by: caller)
                return request
            }) { request throws(S3Error) in
                let target = try DeleteObject(request, conditions: request.writeConditions)
                let result = try await engine.write(target, consistency: request.write, for: request)
                return RPCDeleteObjectResponse(result, appliedIndex: appliedIndex)
            })
    }

    func renameObject(_ message: RPCRenameObjectRequest, _ context: GRPCContext) -> GRPCReply<RPCRenameObjectResponse> {
        once(
            message, context,
            replay: { replies throws(S3Error) in RPCRenameObjectResponse(try replies.putResult(), appliedIndex: appliedIndex) },
            call: UnaryCall(
                request: { caller throws(S3Error) in
                    guard !message.conditions.ifAbsent else { throw .invalid("if_absent is not valid for a rename source") }
                    _ = try message.conditions.checkedTags()
                    return try ClientRequest(.renameObject, by: caller, bucket: message.bucket, key: message.newKey).under(
                        message.newKeyConditions)
                },
                later: { request throws(S3Error) in
                    var source = RenameSource(key: Array(message.key.utf8))
                    if message.conditions.revision != nil { source.ifRevision = message.conditions.ifRevision }
                    if !message.conditions.ifMatch.isEmpty {
                        source.conditions = ReadConditions()
                        source.conditions?.ifMatch = ETagMatch.list(message.conditions.ifMatch, weak: false)
                    }
                    return RPCRenameObjectResponse(try await objects.rename(source, request), appliedIndex: appliedIndex)
                }))
    }

    func renamePrefix(_ message: RPCRenamePrefixRequest, _ context: GRPCContext) -> GRPCReply<RPCRenamePrefixResponse> {
        once(
            message, context,
            replay: { replies in .with { ($0.count, $0.appliedIndex) = (UInt32(replies.count), appliedIndex) } },
            call: UnaryCall(request: { caller throws(S3Error) in
                ClientRequest(.listObjectsV2, by: caller, bucket: message.bucket, prefix: message.prefix)
            }) { request throws(S3Error) in
                var count = try await access.onWorker(of: request.identity.owner.canonicalID, tenant: request.tenant) {
                    () async throws(S3Error) -> Int in
                    try await objects.renamePrefix(
                        Array(message.prefix.utf8), to: Array(message.newPrefix.utf8), isExclusive: message.ifAbsent, request)
                }
                // A duplicate finds nothing left to rename, and so never reaches the log.
                if count == 0 { count = try await recordedReplies(to: request.attempt)?.count ?? 0 }
                return .with {
                    $0.count = UInt32(count)
                    $0.appliedIndex = appliedIndex
                }
            })
    }

    func deletePrefix(_ message: RPCDeletePrefixRequest, _ context: GRPCContext) -> GRPCReply<RPCDeletePrefixResponse> {
        @Sendable func response(count: Int, nextStartAfter: String?) -> RPCDeletePrefixResponse {
            .with {
                ($0.count, $0.appliedIndex) = (UInt32(count), appliedIndex)
                ($0.hasMore, $0.nextStartAfter) = (nextStartAfter != nil, nextStartAfter ?? "")
            }
        }
        // The replies name no keys, so the next step starts where this one did. A source's listing may end before it is full.
        @Sendable func replay(_ replies: [MetadataReply]) -> RPCDeletePrefixResponse {
            let mayHaveMore = replies.count == PrefixDeletion.countMax || engine.readsThrough(message.bucket)
            return response(count: replies.count, nextStartAfter: mayHaveMore ? message.startAfter : nil)
        }
        return once(
            message, context, replay: replay,
            call: UnaryCall(request: { caller throws(S3Error) in
                ClientRequest(.listObjectsV2, by: caller, bucket: message.bucket, prefix: message.prefix)
            }) { request throws(S3Error) in
                // A duplicate would hide the source's next objects before the log refuses it.
                if engine.readsThrough(message.bucket), let replies = try await recordedReplies(to: request.attempt) {
                    return replay(replies)
                }
                let step = try await access.onWorker(of: request.identity.owner.canonicalID, tenant: request.tenant) {
                    () async throws(S3Error) -> PrefixDeletion in
                    try await objects.deletePrefix(Array(message.prefix.utf8), after: Array(message.startAfter.utf8), request)
                }
                // A duplicate that finds nothing left to delete never reaches the log.
                if step.count == 0, let replies = try await recordedReplies(to: request.attempt) { return replay(replies) }
                return response(
                    count: step.count, nextStartAfter: step.nextStartAfter.map { String(decoding: $0, as: UTF8.self) })
            })
    }

    func setObjectTags(
        _ message: RPCSetObjectTagsRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCSetObjectTagsResponse> {
        once(
            message, context,
            replay: { replies throws(S3Error) in
                let revision = try replies.putResult().revision
                return .with { ($0.revision, $0.appliedIndex) = (revision, appliedIndex) }
            },
            call: UnaryCall(request: { caller throws(S3Error) in try ClientRequest(tagging: message, by: caller) }) {
                request throws(S3Error) in
                let revision = try await objects.setTagging(try tagging(message, request), request).revision
                return .with { ($0.revision, $0.appliedIndex) = (revision, appliedIndex) }
            })
    }

    func tagging(_ message: RPCSetObjectTagsRequest, _ request: ClientRequest) throws(S3Error) -> SetObjectTagging {
        var change = try objects.taggingChange(request)
        change.tags = try TagSet(checking: message.tags.map(ResourceTag.init), of: .object).tags
        return change
    }
}

extension RPCGetObjectResponse {
    /// - Parameter bytes: the body, or what describes one that is elsewhere.
    package init(_ info: ObjectInfo, _ bytes: ByteBuffer?, _ request: ClientRequest) throws(S3Error) {
        self.init()
        object = RPCObject(info, request)
        guard let bytes else { return }
        let content = try RPCContent(info, bytes)
        switch content.body {
        case .data(let bytes)?: data = bytes
        case .external(let description)?: external = description
        case nil: externalParts = content.externalParts
        }
    }
}
