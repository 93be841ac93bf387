import Crypto
import GRPCServer
import Metadata
import NIOHPACK
import NIOHTTP1
import S3API

/// Who calls, once that is proved, and from where.
struct Caller: Sendable {
    let identity: S3Identity
    let context: GRPCContext
    let nowMilliseconds: UInt64
}

extension MetadataService {
    /// By the newest state that is here.
    /// - Throws: `AuthorizationHeaderMalformed`, `InvalidAccessKeyId`, `SignatureDoesNotMatch`, what is wrong with a session's token.
    func caller(_ context: GRPCContext) throws(S3Error) -> Caller {
        let now = s3.configuration.clock()
        guard let field = context.headers.first(name: "authorization"), let (accessKey, secretKey) = Self.basic(field) else {
            throw .authorizationHeaderMalformed("it must be Basic, with an access key and its secret key")
        }
        let token = context.headers.first(name: "x-amz-security-token")
        let credential = try access.credentials.credential(accessKey: accessKey, token: token, nowMilliseconds: now)
        // Digests compare in constant time, whatever the keys have in common.
        guard SHA256.hash(data: secretKey) == SHA256.hash(data: Array(credential.secretKey.utf8)) else {
            throw S3Error("SignatureDoesNotMatch", .forbidden, "The secret key is not that of the access key.")
        }
        return Caller(identity: S3Identity(credential), context: context, nowMilliseconds: now)
    }

    /// As the other, and looks in the newest state for a key that was perhaps made on another node a moment ago.
    func newestCaller(_ context: GRPCContext) async throws(S3Error) -> Caller {
        do throws(S3Error) { return try caller(context) } catch {
            guard error.isUnknownCredential else { throw error }
        }
        do throws(MetadataError) { _ = try await engine.awaitRead(.linearizable) } catch { throw S3Error(error) }
        return try caller(context)
    }

    func logRefusal(_ status: GRPCStatus, _ context: GRPCContext) {
        if let cause = status.cause {
            s3.logFailure(
                ofCall: context.headers.first(name: ":path") ?? "", code: "\(status.code)",
                isPassing: status.code == .unavailable, cause: cause)
        }
        guard status.code == .permissionDenied || status.code == .unauthenticated else { return }
        s3.audit.write(
            call: context.headers.first(name: ":path") ?? "", isDenial: status.code == .permissionDenied,
            accessKey: context.headers.first(name: "authorization").flatMap(Self.basic)?.accessKey,
            from: context.peer.remoteAddress)
    }

    /// RFC 7617. Neither of the two keys can have a colon in it that matters: the first one divides them.
    private static func basic(_ field: String) -> (accessKey: String, secretKey: [UInt8])? {
        let scheme = "basic "
        guard ASCIICase.hasPrefix(field, scheme), let bytes = Base64.decode(Array(field.utf8.dropFirst(scheme.utf8.count))),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        return (String(decoding: bytes[..<colon], as: UTF8.self), Array(bytes[(colon + 1)...]))
    }
}

extension S3Request {
    /// The request of S3 that means the same: by it is decided who may do it.
    init(
        _ operation: S3Operation, by caller: Caller, bucket: String = "", key: String = "", versionID: String = "",
        query: [(String, String)] = [], headers: HTTPHeaders = [:], read: ReadOptions = .linearizable
    ) {
        let peer = caller.context.peer
        var items = query.map { S3Query.Item(name: $0.0, value: Array($0.1.utf8)) }
        if !versionID.isEmpty { items.append(S3Query.Item(name: "versionId", value: Array(versionID.utf8))) }
        var headers = headers
        if let agent = caller.context.headers.first(name: "user-agent") { headers.add(name: "user-agent", value: agent) }
        self.init(
            operation: operation, method: .PUT, bucket: bucket, key: Array(key.utf8), query: S3Query(items: items),
            headers: headers, identity: caller.identity, body: .none, requestID: "", nowMilliseconds: caller.nowMilliseconds,
            isSecure: peer.isSecure, remoteAddress: peer.remoteAddress, eventLoop: peer.eventLoop, read: read)
        tlsVersion = peer.tlsVersion
        // No call gives tags to a bucket, and none is decided a second time for them.
        if operation == .createBucket { bucketTags = [] }
    }

    /// The same of a moment of the past.
    /// - Throws: `InvalidArgument`, `InvalidRequest` where it cannot look back.
    func asOf(_ message: RPCMoment?) throws(S3Error) -> S3Request {
        guard let message else { return self }
        let moment: Moment
        switch message.moment {
        case .timeMs(let milliseconds)?: moment = .time(milliseconds)
        case .index(let index)?: moment = .index(index)
        case nil: throw .invalid("as_of has neither a time nor an index")
        }
        var request = self
        request.moment = try checkedMoment(moment)
        return request
    }
}
