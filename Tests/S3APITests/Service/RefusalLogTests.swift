import Engines
import HTTP1Server
import LogTestKit
import Logging
import MetadataState
import NIOCore
import NIOHTTP1
import NIOPosix
import S3API
import SharedOperations
import Testing

@Suite("Who shows a wrong key or signature is named in the log", .closingEngines)
struct RefusalLogTests {
    private static let pool = NIOThreadPool(numberOfThreads: 1)

    private let log = RecordedLog()
    private let engine: TestEngine
    private let service: S3Service<TestEngine>

    init() throws {
        engine = try TestEngine()
        Self.pool.start()
        let log = log
        service = S3Service(
            engine: engine,
            configuration: S3ServiceConfiguration(
                credentials: TestSigner.credentials, clock: { TestSigner.nowMilliseconds }),
            hashing: S3HashingPool(threads: Self.pool), logger: Logger(label: "test") { _ in log })
    }

    /// - Returns: the id of the request.
    private func ask(_ signer: TestSigner?, from address: String) async throws -> String {
        let response = await service.respond(
            to: HTTPRequest(
                method: .GET, target: "/bucket?location", headers: try signer?.sign(.GET, "/bucket?location") ?? ["Host": "h"],
                body: .collected(ByteBuffer()), remoteAddress: try SocketAddress(ipAddress: address, port: 5000),
                isSecure: false,
                eventLoop: MultiThreadedEventLoopGroup.singleton.any()))
        return try #require(response.headers.first(name: "x-amz-request-id"))
    }

    private var refusals: [String] { log.lines.filter { $0.hasPrefix("S3 authentication refused") } }

    @Test("One line a minute for each address has code, access key, address and request, and how many were left out")
    func lines() async throws {
        let stranger = TestSigner(accessKey: "AKIASTRANGER")
        let first = try await ask(stranger, from: "10.0.0.1")
        let line = try #require(refusals.first)
        for part in ["InvalidAccessKeyId", "AKIASTRANGER", "10.0.0.1:5000", first] { #expect(line.contains(part), "\(line)") }
        for _ in 0..<3 { _ = try await ask(stranger, from: "10.0.0.1") }
        #expect(refusals.count == 1 && !line.contains("left_out"))
        _ = try await ask(TestSigner(secretKey: "a-guess-of-the-key"), from: "2001:db8::1")
        let last = try #require(refusals.last)
        #expect(refusals.count == 2)
        for part in ["SignatureDoesNotMatch", TestSigner.accessKey, "[2001:db8::1]:5000", "\"left_out\": 3"] {
            #expect(last.contains(part), "\(last)")
        }
        #expect(!last.contains("a-guess") && !last.contains(TestSigner.secretKey))
    }

    @Test("Of what a client sends as its key the log has no more than a key has")
    func longKeys() async throws {
        _ = try await ask(TestSigner(accessKey: String(repeating: "A", count: 5000)), from: "10.0.0.1")
        #expect(try #require(refusals.first).utf8.count < 400)
    }

    @Test("Who may not do something is named, too, with what it was")
    func denials() async throws {
        try await engine.write(
            CreateBucket(name: "bucket", owner: Owner(canonicalID: "other", displayName: "Other"), location: ""))
        for signer in [TestSigner(), nil, TestSigner()] { _ = try await ask(signer, from: "10.0.0.1") }
        let denials = log.lines.filter { $0.hasPrefix("S3 access denied") }
        #expect(denials.count == 1)
        for part in [TestSigner.accessKey, "GET /bucket", "10.0.0.1:5000"] { #expect(denials[0].contains(part), "\(denials)") }
    }

    @Test("Requests that are let in, and those that show no key, have no line")
    func others() async throws {
        _ = try await ask(TestSigner(), from: "10.0.0.1")
        _ = try await ask(nil, from: "10.0.0.1")
        #expect(refusals == [])
    }
}
