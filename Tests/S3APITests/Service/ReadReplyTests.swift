import Engines
import HTTP1Server
import Logging
import MetadataState
import NIOCore
import NIOHTTP1
import NIOPosix
import S3API
import SharedOperations
import Synchronization
import Testing

/// A client must not be able to tell whether the engine had to wait, nor whether the client was seen before, but for the time
/// that takes.
@Suite("Reads are answered at once where nothing has to wait", .closingEngines)
struct ReadReplyTests {
    private static let hashing = S3HashingPool(threads: .singleton)
    private let engine: TestEngine
    private let service: S3Service<TestEngine>

    private static func service(_ engine: TestEngine) -> S3Service<TestEngine> {
        S3Service(
            engine: engine,
            configuration: S3ServiceConfiguration(
                credentials: TestSigner.credentials, hostID: "node-1", clock: { TestSigner.nowMilliseconds }),
            hashing: hashing, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    init() async throws {
        engine = try TestEngine()
        service = Self.service(engine)
        try await engine.write(CreateBucket(name: "bucket", owner: TestSigner.owner, location: ""))
        let other = Owner(canonicalID: "other", displayName: "Other")
        try await engine.write(CreateBucket(name: "theirs", owner: other, location: ""))
        for (bucket, owner) in [("bucket", TestSigner.owner), ("theirs", other)] {
            for key in ["a/key", "a~b_c-d.e", "with space"] {
                _ = try await engine.write(
                    PutObject(
                        bucket: BucketReference(name: bucket, requiredOwner: nil), key: try ObjectKey(Array(key.utf8)),
                        body: .inline(ByteBuffer(string: "the bytes of \(key)")), etag: EntityTag(high: 1, low: 2),
                        checksum: ObjectChecksum(algorithm: .crc32, kind: .fullObject, digest: [1, 2, 3, 4]),
                        attributes: StoredAttributes(
                            contentType: "text/plain", userMetadata: [MetadataField(name: "colour", value: "blue")]),
                        owner: owner, conditions: WriteConditions()))
            }
        }
        engine.state.withLock { $0.isOnDisk = false }
    }

    private func request(_ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders, body: String = "") -> HTTPRequest {
        HTTPRequest(
            method: method, target: target, headers: headers, body: .collected(ByteBuffer(string: body)), remoteAddress: nil,
            isSecure: false, eventLoop: MultiThreadedEventLoopGroup.singleton.any())
    }

    /// Whether the request was answered at once, after a comparison with the response to an unknown client that had to wait.
    private func isAtOnce(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders, body: String = "",
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> Bool {
        let request = request(method, target, headers, body: body)
        let isOnDisk = engine.state.withLock { state in
            defer { state.isOnDisk = true }
            return state.isOnDisk
        }
        let expected = seen(await Self.service(engine).respond(to: request))
        engine.state.withLock { $0.isOnDisk = isOnDisk }
        for _ in 0..<2 {
            // The second time the client is known.
            let reply = service.reply(to: request)
            #expect(seen(await reply.response) == expected, sourceLocation: sourceLocation)
            guard case .now = reply else { return false }
        }
        return true
    }

    @Test("Plain reads", arguments: [HTTPMethod.GET, .HEAD], ["/bucket/a/key", "/bucket/a~b_c-d.e"])
    func plain(_ method: HTTPMethod, _ target: String) async throws {
        #expect(try await isAtOnce(method, target, try TestSigner().sign(method, target)))
        let checksum = try TestSigner().sign(
            method, target, headers: ["x-amz-checksum-mode": "ENABLED", "User-Agent": "x", "amz-sdk-request": "attempt=1"])
        #expect(try await isAtOnce(method, target, checksum))
        let unsigned = try TestSigner().sign(method, target, payload: "UNSIGNED-PAYLOAD")
        #expect(try await isAtOnce(method, target, unsigned))
    }

    @Test(
        "Errors of the engine are the same",
        arguments: [HTTPMethod.GET, .HEAD], ["/bucket/missing", "/nowhere/key", "/theirs/a/key"])
    func refused(_ method: HTTPMethod, _ target: String) async throws {
        #expect(try await isAtOnce(method, target, try TestSigner().sign(method, target)))
    }

    @Test("What the engine would have to fetch is answered later, and alike", arguments: [HTTPMethod.GET, .HEAD])
    func onDisk(_ method: HTTPMethod) async throws {
        engine.state.withLock { $0.isOnDisk = true }
        for target in ["/bucket/a/key", "/bucket/missing", "/theirs/a/key"] {
            #expect(try await !isAtOnce(method, target, try TestSigner().sign(method, target)))
        }
    }

    @Test("A read that waits for its state costs no task, and is answered alike", arguments: [HTTPMethod.GET, .HEAD])
    func behind(_ method: HTTPMethod) async throws {
        for target in ["/bucket/a/key", "/bucket/missing", "/theirs/a/key"] {
            let request = request(method, target, try TestSigner().sign(method, target))
            let expected = seen(await service.respond(to: request))
            engine.state.withLock { $0.isBehind = true }
            let reply = service.reply(to: request)
            guard case .promised = reply else {
                Issue.record("\(target) was not promised")
                return
            }
            #expect(seen(await reply.response) == expected)
            engine.state.withLock { $0.isBehind = false }
        }
    }

    @Test(
        "Reads that ask for more",
        arguments: [
            ["Range": "bytes=1-3"], ["If-None-Match": "*"], ["if-modified-since": "Fri, 24 May 2013 00:00:00 GMT"],
            ["x-amz-checksum-mode": "other"], ["x-amz-acl": "nonsense"],
            ["Content-Encoding": "gzip"], ["x-rustfs-read-consistency": "eventual"],
            ["X-Note": "a  b"], ["X-Forwarded-For": "a"], ["Range": "bytes=900-"], ["If-Match": "\"none\""],
        ] as [HTTPHeaders])
    func unusual(_ headers: HTTPHeaders) async throws {
        for method in [HTTPMethod.GET, .HEAD] {
            let signed = try TestSigner().sign(method, "/bucket/a/key", headers: headers)
            #expect(try await isAtOnce(method, "/bucket/a/key", signed))
        }
    }

    @Test(
        "Other targets and methods",
        arguments: [
            (.GET, "/bucket/with%20space", true), (.GET, "/bucket/a/key?partNumber=1", true),
            (.GET, "/bucket/a/key?response-expires=x", true), (.GET, "/Bucket/a/key", true), (.GET, "/192.168.1.1/k", true),
            (.GET, "/bucket/\(String(repeating: "k", count: 1025))", true), (.GET, "/bucket", false), (.GET, "/", false),
            (.GET, "/bucket/", false), (.DELETE, "/bucket/missing", false),
        ] as [(HTTPMethod, String, Bool)])
    func otherTargets(_ method: HTTPMethod, _ target: String, _ isExpected: Bool) async throws {
        #expect(try await isAtOnce(method, target, try TestSigner().sign(method, target)) == isExpected)
    }

    @Test("No change of a signed request is served")
    func tampering() async throws {
        let target = "/bucket/a/key"
        let signed = try TestSigner().sign(.GET, target)
        #expect(try await isAtOnce(.GET, target, signed))
        func change(_ name: String, _ change: (String) -> String) -> HTTPHeaders {
            HTTPHeaders(signed.map { ($0.name, $0.name == name ? change($0.value) : $0.value) })
        }
        var changed: [HTTPHeaders] = [
            change("Host") { $0 + "1" }, change("x-amz-date") { _ in "20130524T000001Z" },
            change("x-amz-date") { _ in "20130525T000000Z" }, change("x-amz-date") { _ in "20130524X000000Z" },
            change("x-amz-content-sha256") { _ in "UNSIGNED-PAYLOAD" },
            change("x-amz-content-sha256") { String($0.reversed()) },
            change("Authorization") { $0.replacing("AWS4-HMAC-SHA256", with: "AWS4-HMAC-SHA512") },
            change("Authorization") { $0.replacing("host;", with: "") },
            change("Authorization") { $0.uppercased() }, change("Authorization") { String($0.dropLast()) },
            change("Authorization") { $0.replacing("us-east-1", with: "us-west-1") },
        ]
        for position in 0..<64 {
            changed.append(
                change("Authorization") { value in
                    var bytes = Array(value.utf8)
                    let place = bytes.count - 64 + position
                    bytes[place] = bytes[place] == UInt8(ascii: "0") ? UInt8(ascii: "1") : UInt8(ascii: "0")
                    return String(decoding: bytes, as: UTF8.self)
                })
        }
        for name in ["Host", "x-amz-date", "x-amz-content-sha256", "Authorization"] {
            var (fewer, more) = (signed, signed)
            fewer.remove(name: name)
            more.add(name: name, value: signed.first(name: name) ?? "")
            // A signature may be there twice.
            changed += name == "Authorization" ? [fewer] : [fewer, more]
        }
        for added in ["x-amz-checksum-mode", "x-amz-meta-a"] {
            var more = signed
            more.add(name: added, value: "ENABLED")
            changed.append(more)
        }
        for headers in changed {
            #expect(await service.respond(to: request(.GET, target, headers)).status.code >= 400, "\(headers)")
        }
        #expect(await service.respond(to: request(.HEAD, target, signed)).status == .forbidden)
        #expect(await service.respond(to: request(.GET, "/bucket/a~b_c-d.e", signed)).status == .forbidden)
        #expect(await service.respond(to: request(.GET, target, signed, body: "x")).status == .badRequest)
    }

    @Test("A signature holds as long as its date")
    func expiry() async throws {
        let target = "/bucket/a/key"
        for (timestamp, status) in [("20130524T001500Z", 200), ("20130524T001501Z", 403)] as [(String, UInt)] {
            var signer = TestSigner()
            signer.timestamp = timestamp
            let headers = try signer.sign(.GET, target)
            #expect(try await isAtOnce(.GET, target, headers))
            #expect(await service.respond(to: request(.GET, target, headers)).status.code == status)
        }
    }

    @Test("Headers that are sent twice are signed together")
    func repeated() async throws {
        let twice: HTTPHeaders = ["Note": "a", "note": "b"]
        #expect(try await isAtOnce(.GET, "/bucket/a/key", try TestSigner().sign(.GET, "/bucket/a/key", headers: twice)))
    }
}
