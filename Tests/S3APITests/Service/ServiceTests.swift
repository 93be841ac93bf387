import Authorization
import Engines
import HTTP1Server
import Logging
import MetadataState
import NIOCore
import NIOHTTP1
import NIOPosix
import S3API
import SharedOperations
import Testing

@Suite("The service's front", .closingEngines)
struct ServiceTests {
    private static let pool = NIOThreadPool(numberOfThreads: 1)

    /// Closed, so that it fails whatever reaches it with `.unavailable`.
    private let closed: TestEngine

    init() async throws {
        closed = try TestEngine()
        await closed.real.close()
    }

    private func service(_ engine: TestEngine? = nil) -> S3Service<TestEngine> {
        Self.pool.start()
        return S3Service(
            engine: engine ?? closed,
            configuration: S3ServiceConfiguration(
                credentials: TestSigner.credentials, hostID: "node-1", clock: { TestSigner.nowMilliseconds }),
            hashing: S3HashingPool(threads: Self.pool), logger: Logger(label: "test"))
    }

    private func respond(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders, body: [UInt8] = [],
        by engine: TestEngine? = nil
    ) async -> HTTPResponse {
        var headers = headers
        if !body.isEmpty { headers.add(name: "Content-Length", value: "\(body.count)") }
        return await service(engine).respond(
            to: HTTPRequest(
                method: method, target: target, headers: headers, body: .collected(ByteBuffer(bytes: body)),
                remoteAddress: nil, isSecure: false, eventLoop: MultiThreadedEventLoopGroup.singleton.any()))
    }

    private func text(_ response: HTTPResponse) -> String {
        guard case .bytes(let bytes) = response.body else { return "" }
        return String(buffer: bytes)
    }

    @Test("An error is a document with code, message, resource and request id, which the headers repeat")
    func errorDocument() async throws {
        let engine = try TestEngine()
        try await engine.write(CreateBucket(name: "bucket", owner: TestSigner.owner, location: ""))
        let response = await respond(
            .GET, "/bucket/a%20key?versionId=1", ["Host": "h"], by: engine)
        #expect(response.status == .forbidden)
        let requestID = try #require(response.headers.first(name: "x-amz-request-id"))
        #expect(requestID.utf8.count == 16 && requestID.allSatisfy { $0.isHexDigit && !$0.isLowercase })
        #expect(
            text(response) == """
                <?xml version="1.0" encoding="UTF-8"?>
                <Error><Code>AccessDenied</Code><Message>Access Denied</Message><Resource>/bucket/a%20key</Resource>\
                <RequestId>\(requestID)</RequestId><HostId>node-1</HostId></Error>
                """)
        #expect(response.headers.first(name: "x-amz-id-2") == "node-1")
        #expect(response.headers.first(name: "Server") == "rustfs-metadata")
        #expect(response.headers.first(name: "Content-Type") == "application/xml")
    }

    @Test("HEAD has no body, whatever is wrong")
    func head() async throws {
        for target in ["/bucket", "/bucket/key", "/bucket/%", "/"] {
            let response = await respond(.HEAD, target, ["Host": "h"])
            #expect(response.status.code >= 400)
            guard case .none = response.body else {
                Issue.record("a body to HEAD \(target)")
                continue
            }
            #expect(response.headers.contains(name: "x-amz-request-id"))
        }
    }

    @Test("What is missing is only told to who may ask", arguments: ["/bucket?session", "/bucket/key?torrent"])
    func notImplemented(_ target: String) async throws {
        #expect(await respond(.GET, target, ["Host": "h"]).status == .forbidden)
        let response = await respond(.GET, target, try TestSigner().sign(.GET, target))
        #expect(response.status == .notImplemented)
        #expect(text(response).contains("<Code>NotImplemented</Code>"))
        #expect(text(response).contains(target == "/bucket?session" ? "CreateSession" : "GetObjectTorrent"))
    }

    @Test("A form needs a body, a preflight a bucket that exists, and neither a signature")
    func unsigned() async throws {
        let form = await respond(.POST, "/bucket", ["Host": "h", "Content-Type": "multipart/form-data; boundary=x"])
        #expect(form.status == .badRequest && text(form).contains("MalformedPOSTRequest"))
        let preflight = await respond(
            .OPTIONS, "/bucket/key", ["Host": "h", "Origin": "https://example.com"], by: try TestEngine())
        #expect(preflight.status == .notFound && text(preflight).contains("NoSuchBucket"))
    }

    @Test("An unsupported header is refused before the body is looked at")
    func unsupportedHeader() async throws {
        let headers = try TestSigner().sign(
            .PUT, "/bucket/key", headers: ["x-amz-write-offset-bytes": "0"])
        let response = await respond(.PUT, "/bucket/key", headers, body: [1, 2, 3])
        #expect(response.status == .badRequest)
        #expect(text(response).contains("<Header>x-amz-write-offset-bytes</Header>"))
    }

    @Test("Who does not know the region may ask for it, and is told by any other operation")
    func region() async throws {
        let signer = TestSigner(region: "mars")
        for target in ["/", "/bucket?location"] {
            let headers = try signer.sign(.GET, target)
            for _ in 1...2 { #expect(await respond(.GET, target, headers).status == .serviceUnavailable) }
        }
        for target in ["/bucket", "/bucket/key", "/bucket?versioning"] {
            let response = await respond(.GET, target, try signer.sign(.GET, target))
            #expect(response.status == .badRequest && text(response).contains("<Region>us-east-1</Region>"))
            #expect(response.headers.first(name: "x-amz-bucket-region") == "us-east-1")
        }
        for headers in [try signer.sign(.HEAD, "/bucket"), ["Host": "h"]] {
            let response = await respond(.HEAD, "/bucket", headers)
            #expect(response.headers["x-amz-bucket-region"] == ["us-east-1"])
        }
    }

    @Test("A header in a presigned URL is refused like one that was sent")
    func hoistedHeader() async throws {
        let url = try TestSigner().presign(.PUT, "/bucket/key?X-Amz-Write-Offset-Bytes=0")
        let response = await respond(.PUT, url.target, url.headers, body: [1])
        #expect(response.status == .badRequest)
        #expect(text(response).contains("<Message>x-amz-write-offset-bytes implies"))
    }

    @Test("A body that is not the signed one never reaches the engine")
    func wrongBody() async throws {
        let response = await respond(.PUT, "/bucket/key", try TestSigner().sign(.PUT, "/bucket/key"), body: [1])
        #expect(response.status == .badRequest)
        #expect(text(response).contains("XAmzContentSHA256Mismatch"))
    }

    @Test("The engine's failure is the client's error")
    func engineFailure() async throws {
        let headers = try TestSigner().sign(.GET, "/bucket?location")
        let response = await respond(.GET, "/bucket?location", headers)
        #expect(response.status == .serviceUnavailable)
        #expect(response.headers.first(name: "Retry-After") == "1")
        let missing = await respond(.GET, "/bucket?location", headers, by: try TestEngine())
        #expect(missing.status == .notFound)
        #expect(text(missing).contains("<Code>NoSuchBucket</Code>"))
        #expect(text(missing).contains("<BucketName>bucket</BucketName>"))
    }

    @Test(
        "What is not HTTP is answered in the manner of S3",
        arguments: [
            (.malformedRequest, 400, "BadRequest"), (.requestLineTooLong, 414, "RequestURITooLong"),
            (.headersTooLarge, 400, "RequestHeaderSectionTooLarge"), (.tooManyHeaders, 400, "RequestHeaderSectionTooLarge"),
            (.headTimeout, 400, "RequestTimeout"),
        ] as [(HTTPProtocolViolation, UInt, String)])
    func malformed(_ violation: HTTPProtocolViolation, _ status: UInt, _ code: String) {
        let response = service().respond(toMalformed: violation)
        #expect(response.status.code == status)
        #expect(response.closesConnection)
        #expect(text(response).contains("<Code>\(code)</Code>"))
    }

    @Test("A document can hold any text that a request brings")
    func escaping() {
        let error = S3Error("Code", .badRequest, "a<b>&\"'\r\n\t\u{1}\u{0}\u{ffff}é🔑")
        let document = String(buffer: S3ErrorDocument.encode(error, resource: "/x", requestID: "1", hostID: "h"))
        #expect(document.contains("<Message>a&lt;b&gt;&amp;\"'&#13;\n\t\u{fffd}\u{fffd}\u{fffd}é🔑</Message>"))
    }

    @Test("Request ids do not repeat")
    func requestIDs() {
        let ids = S3RequestIDs(seed: 7)
        let all = Set((0..<10_000).map { _ in ids.next() })
        #expect(all.count == 10_000)
        #expect(all.allSatisfy { $0.utf8.count == 16 })
    }
}

@Suite("The engine's errors as clients see them")
struct MetadataErrorMappingTests {
    @Test(
        "Each code has its place",
        arguments: [
            (.noSuchBucket, 404, "NoSuchBucket"), (.bucketAlreadyExists, 409, "BucketAlreadyExists"),
            (.bucketAlreadyOwnedByYou, 409, "BucketAlreadyOwnedByYou"), (.bucketNotEmpty, 409, "BucketNotEmpty"),
            (.noSuchKey, 404, "NoSuchKey"), (.noSuchVersion, 404, "NoSuchVersion"), (.deleteMarker, 405, "MethodNotAllowed"),
            (.noSuchUpload, 404, "NoSuchUpload"), (.accessDenied, 403, "AccessDenied"),
            (.preconditionFailed, 412, "PreconditionFailed"),
            (.idempotencyMismatch, 400, "IdempotencyParameterMismatch"), (.invalidPart, 400, "InvalidPart"),
            (.invalidPartOrder, 400, "InvalidPartOrder"), (.entityTooSmall, 400, "EntityTooSmall"),
            (.checksumMismatch, 400, "BadDigest"), (.invalidArgument, 400, "InvalidArgument"),
            (.keyTooLong, 400, "KeyTooLongError"), (.invalidKey, 400, "InvalidURI"), (.limitExceeded, 400, "InvalidRequest"),
            (.corruption, 500, "InternalError"), (.ioError, 500, "InternalError"), (.noSpace, 507, "StorageFull"),
            (.unavailable, 503, "ServiceUnavailable"), (.unknownOutcome, 500, "InternalError"),
            (.staleRead, 503, "ServiceUnavailable"), (.timeout, 503, "SlowDown"),
            (.unknownTimeout, 503, "SlowDown"), (.notImplemented, 501, "NotImplemented"),
        ] as [(EngineError.Code, UInt, String)])
    func code(_ code: EngineError.Code, _ status: UInt, _ name: String) {
        let error = S3Error(EngineError(code), bucket: "b", key: [UInt8](repeating: 1, count: 1025))
        #expect(error.code == name)
        #expect(error.status.code == status)
        #expect(error.headers.contains { $0.name == "Retry-After" } == (status == 503))
    }

    @Test("BucketNotEmpty mentions uploads only if they are the cause")
    func unfinishedUploads() {
        #expect(S3Error(EngineError(.bucketNotEmpty)).message == "The bucket you tried to delete is not empty")
        #expect(S3Error(EngineError(.bucketNotEmpty, "too many uploads are in progress")).message.contains("multipart uploads"))
    }

    @Test("What broke inside is for the log, not for the client")
    func secrecy() {
        for code in [EngineError.Code.corruption, .ioError, .noSpace, .unavailable, .unknownOutcome] {
            let error = S3Error(EngineError(code, "/data/metadata/kv/000017.sst is damaged"))
            #expect(!error.message.contains("sst") && error.details.isEmpty)
        }
    }

    @Test("A delete marker says what it is and since when")
    func deleteMarker() {
        let error = S3Error(EngineError(.deleteMarker, deleteMarker: .null, lastModifiedMilliseconds: 1_369_353_600_999))
        #expect(error.headers.contains(.init("x-amz-delete-marker", "true")))
        #expect(error.headers.contains(.init("Last-Modified", "Fri, 24 May 2013 00:00:00 GMT")))
        #expect(error.headers.contains(.init("Allow", "DELETE")))
        let hidden = S3Error(EngineError(.noSuchKey, deleteMarker: .null))
        #expect(hidden.headers == [.init("x-amz-delete-marker", "true")])
    }
}
