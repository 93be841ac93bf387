import Authorization
import Crypto
import Engines
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1
import NIOPosix
import S3API
import SharedOperations
import Synchronization

/// The operations over the real engine in memory, driven by method and target as a client would, without signatures.
struct OperationsHarness {
    static let alice = S3Identity(accessKey: "alice", owner: Owner(canonicalID: "alice-id", displayName: "Alice"))
    static let bob = S3Identity(accessKey: "bob", owner: Owner(canonicalID: "bob-id", displayName: "Bob"))

    let engine: TestEngine
    let operations: S3Operations<TestEngine>

    /// Starts with the bucket `bucket`, which is Alice's.
    init(region: String = "us-east-1", notificationTargets: (any NotificationTargets)? = nil) async throws {
        engine = try TestEngine()
        operations = S3Operations(
            engine: engine, region: region, hashing: S3HashingPool(threads: .singleton),
            notificationTargets: notificationTargets)
        try await engine.write(CreateBucket(name: "bucket", owner: Self.alice.owner, location: ""))
    }

    struct Reply {
        var status: Int
        var headers: HTTPHeaders
        var body: [UInt8]

        var text: String { String(decoding: body, as: UTF8.self) }

        /// The text between the first pair of these tags.
        func element(_ name: String) -> String? {
            guard let start = text.firstRange(of: "<\(name)>"), let end = text.firstRange(of: "</\(name)>"),
                start.upperBound <= end.lowerBound
            else { return nil }
            return String(text[start.upperBound..<end.lowerBound])
        }
    }

    @discardableResult
    func send(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders = [:], body: String = "",
        as identity: S3Identity = alice
    ) async throws -> Reply {
        try await send(method, target, headers, body: Self.collected(Array(body.utf8)), as: identity)
    }

    @discardableResult
    func send(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders = [:], body: S3RequestBody,
        as identity: S3Identity = alice
    ) async throws -> Reply {
        let parsed = try S3Target(parsing: target)
        let routed = try S3Router.route(method: method, target: parsed, headers: headers)
        // As `AdmittedRequest` leaves them.
        let rest = HTTPHeaders(headers.filter { !["host", "content-length"].contains($0.name.lowercased()) }.map { ($0, $1) })
        var request = S3Request(
            operation: routed.operation, method: method, bucket: parsed.bucket, key: parsed.key, query: parsed.query,
            host: headers.first(name: "host"), headers: rest, identity: identity, body: body, requestID: "0123456789ABCDEF",
            nowMilliseconds: 1_790_000_000_000, eventLoop: MultiThreadedEventLoopGroup.singleton.any())
        request.missingName = routed.missingName
        // As the service does it. Without documents the caller must own the bucket, which the engine finds out.
        let isDocumented = engine.bucketAtHand(parsed.bucket)?.documents != nil
        if isDocumented { request.facts.right = try await operations.access.right(of: request.facts) }
        let response = try await operations.perform(request)
        let writer = CollectingWriter()
        var headers = HTTPHeaders(Array(response.headers))
        switch response.body {
        case .none: break
        case .omitted(let byteCount): headers.add(name: "Content-Length", value: "\(byteCount)")
        case .bytes(let bytes): try await writer.write(bytes)
        case .streamed(_, let produce): try await produce(writer)
        case .chunked(let produce): try await produce(writer)
        }
        return Reply(status: Int(response.status.code), headers: headers, body: writer.bytes.withLock { $0 })
    }

    /// What is refused, and how.
    func refusal(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders = [:], body: String = "",
        as identity: S3Identity = alice
    ) async throws -> S3Error? {
        do {
            try await send(method, target, headers, body: body, as: identity)
            return nil
        } catch let error as S3Error {
            return error
        }
    }

    static func collected(_ bytes: [UInt8]) -> S3RequestBody {
        .collected(ByteBuffer(bytes: bytes), S3BodyDigests(md5: Array(Insecure.MD5.hash(data: bytes)), checksum: nil))
    }
}

final class CollectingWriter: HTTPResponseWriter {
    let bytes = Mutex<[UInt8]>([])

    @discardableResult
    func write(_ bytes: ByteBuffer) async throws -> Int {
        self.bytes.withLock { $0 += bytes.readableBytesView }
        return HTTPResponsePiece.byteCountMax
    }
}

/// A body in pieces, which may break off with an error in place of its end.
final class PieceStream: S3BodyStream {
    let declaredByteCount: UInt64?
    private let failure: S3Error?
    private let pieces: Mutex<[ByteBuffer]>
    private let bytes: [UInt8]
    private let algorithm = Mutex<ChecksumAlgorithm?>(nil)
    /// How many pieces were asked for.
    let pullCount = Mutex(0)

    init(_ bytes: [UInt8], pieceByteCount: Int, declares: Bool = true, failure: S3Error? = nil) {
        declaredByteCount = declares ? UInt64(bytes.count) : nil
        self.failure = failure
        pieces = Mutex(
            stride(from: 0, to: bytes.count, by: pieceByteCount).map {
                ByteBuffer(bytes: bytes[$0..<min($0 + pieceByteCount, bytes.count)])
            })
        self.bytes = bytes
    }

    func adopt(_ algorithm: ChecksumAlgorithm) { self.algorithm.withLock { $0 = algorithm } }

    func reserve(_ byteCount: Int) async throws(S3Error) {}

    func next() async throws(S3Error) -> ByteBuffer? {
        pullCount.withLock { $0 += 1 }
        if let piece = pieces.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) { return piece }
        if let failure { throw failure }
        return nil
    }

    var digests: S3BodyDigests {
        get async {
            var hasher = ContentHasher(md5: true, checksum: algorithm.withLock { $0 })
            hasher.update(ByteBuffer(bytes: bytes))
            return hasher.digests
        }
    }
}
