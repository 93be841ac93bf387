import Addresses
import MetadataState
import NIOHTTP1
import S3Requests
import ServerTestKit
import Synchronization
import Testing

@Suite("Completing a multipart upload")
struct CompletionTests {
    typealias Answer = AnsweringServer.Answer

    private static let parts = [#""bce6bf66aeb76c7040fdd5f4eccb78e6""#, #""8165449fc15bbf43d3b674595cbcc406""#]
    private static let etag = #""f77dc0eecdebcd774a2a22cb393ad2ff-2""#
    private static let result = "<CompleteMultipartUploadResult><ETag>\(etag)</ETag></CompleteMultipartUploadResult>"
    private static let done = Answer(body: result)
    private static let broken = Answer(body: "  ", lostByteCount: 100)
    private static let absent = Answer(status: 404)
    private static let forbidden = Answer(status: 403)
    private static let sameContent = Answer(headers: ["etag": etag, "x-amz-version-id": "7"])
    private static let ours = Answer(headers: ["etag": "opaque", "x-amz-meta-mark": "ours"])
    private static let another = Answer(headers: ["etag": etag, "x-amz-meta-mark": "theirs"])

    private struct Outcome {
        var completed: S3Client.CompletedUpload?
        var failure: S3Failure?
        var posts: [HTTPHeaders] = []
    }

    /// Completions and HEADs get their answers in turn, and the last one is repeated.
    private func complete(
        _ posts: [Answer], heads: [Answer] = [absent], condition: [String: String?] = ["if-none-match": "*"],
        looksFirst: Bool = false, isMarked: Bool = false, backoff: Backoff = .completion
    ) async throws -> Outcome {
        let left = Mutex(["POST": posts, "HEAD": heads])
        let script: AnsweringServer.Script = { request, _ in
            left.withLock { left in
                let method = request.head.method.rawValue
                return left[method]?.count == 1 ? left[method]?.first : left[method]?.removeFirst()
            }
        }
        var outcome = Outcome()
        try await AnsweringServer.serve(script) { url, server in
            let client = try await S3Client(ServiceURL(url), region: "r", accessKey: "a", secretKey: "s", authorityFile: nil)
            do {
                outcome.completed = try await client.completeUpload(
                    "id", bucket: "bucket", key: ObjectKey(Array("key".utf8)), tags: Self.parts, condition: condition,
                    looksFirst: looksFirst, mark: isMarked ? ("x-amz-meta-mark", "ours") : nil, backoff: backoff)
            } catch let failure as S3Failure { outcome.failure = failure }
            outcome.posts = server.requests.filter { $0.method == .POST }.map(\.headers)
        }
        return outcome
    }

    @Test(
        "A condition that the server does not take is checked with a HEAD",
        arguments: [
            (501, "NotImplemented"), (501, ""), (400, "NotImplemented"), (400, "InvalidArgument"), (200, "NotImplemented"),
        ])
    func unsupported(status: Int, code: String) async throws {
        let posts = [.error(status, code), Self.done]
        let free = try await complete(posts)
        #expect(free.completed?.etag == Self.etag && free.completed?.isUnchecked == false)
        #expect(free.posts.map { $0.contains(name: "if-none-match") } == [true, false])
        #expect(free.posts.last?["x-oss-forbid-overwrite"] == ["true"])
        let taken = try await complete(posts, heads: [Self.sameContent])
        #expect(taken.failure?.status == 412 && taken.failure?.mayHaveTakenEffect == false && taken.posts.count == 1)
        #expect(try await complete(posts, heads: [Self.forbidden]).completed?.isUnchecked == true)
        #expect(try await complete(posts, heads: [Self.ours], condition: ["if-match": #""opaque""#]).completed != nil)
        #expect(try await complete(posts, heads: [Self.ours], condition: ["if-match": "old"]).failure?.status == 412)
    }

    @Test(
        "A completion that fails on its way is sent again with its condition",
        arguments: [
            broken, Answer(body: " \n"), Answer(body: "<html>"), .error(200, "InternalError"), .error(200, "Unheard"),
            .error(524, ""), .error(409, "ConditionalRequestConflict"), .error(400, "RequestTimeout"), .error(400, "BadDigest"),
        ])
    func repeated(first: Answer) async throws {
        let outcome = try await complete([first, Self.done])
        #expect(outcome.completed?.etag == Self.etag && outcome.posts.map { $0["if-none-match"] } == [["*"], ["*"]])
    }

    @Test("White space may come before the declaration of a result or an error")
    func whiteSpace() async throws {
        let start = " \r\n <?xml version=\"1.0\"?>\n  "
        #expect(try await complete([Answer(body: start + Self.result)], backoff: .brief).completed?.etag == Self.etag)
        let error = Answer(body: start + "<Error><Code>InvalidPart</Code></Error>")
        #expect(try await complete([error], backoff: .brief).failure?.code == "InvalidPart")
    }

    @Test(
        "An object whose answer was lost is recognized, even if it appears late",
        arguments: [Answer.error(404, "NoSuchUpload"), .error(412, "PreconditionFailed"), .error(200, "NoSuchUpload")])
    func lost(second: Answer) async throws {
        let late = [Self.absent, .error(500, ""), Self.absent]
        let byTag = try await complete([Self.broken, second], heads: late + [Self.sameContent])
        #expect(byTag.completed?.headers["x-amz-version-id"] == ["7"])
        #expect(try await complete([second], heads: [Self.ours], isMarked: true).completed?.etag == "opaque")
        let blind = try await complete([Self.broken, second], heads: [Self.forbidden])
        #expect(blind.failure?.mayHaveTakenEffect == true)
        let never = try await complete([Self.broken, second], backoff: .brief)
        #expect(never.failure?.mayHaveTakenEffect == true)
    }

    @Test("Another object is never taken for the upload, even with the same content")
    func others() async throws {
        let gone = [Self.broken, .error(404, "NoSuchUpload")]
        let marked = try await complete(gone, heads: [Self.another], isMarked: true)
        #expect(marked.failure?.status == 412 && marked.failure?.mayHaveTakenEffect == false)
        let earlier = try await complete([.error(500, "")], heads: [Self.sameContent], condition: [:], backoff: .brief)
        #expect(earlier.failure?.mayHaveTakenEffect == true)
        let replaced = try await complete(gone, heads: [Self.sameContent], condition: ["if-match": Self.etag], backoff: .brief)
        #expect(replaced.failure?.mayHaveTakenEffect == true)
        for refusal in [Answer.error(412, "PreconditionFailed"), .error(409, "FileAlreadyExists")] {
            let taken = try await complete([refusal], heads: [Self.sameContent])
            #expect(taken.failure?.status == 412 && taken.failure?.mayHaveTakenEffect == false)
        }
    }

    @Test("A server that may ignore the condition is not asked again once the key is taken")
    func takenBetweenAttempts() async throws {
        let heads = [.error(503, ""), Self.absent, Self.another]
        let outcome = try await complete([Self.broken, Self.done], heads: heads, looksFirst: true, isMarked: true)
        #expect(outcome.failure?.status == 412 && outcome.posts.count == 1)
    }

    @Test(
        "A refusal is final at once",
        arguments: [(400, "InvalidPart"), (403, "AccessDenied"), (507, ""), (200, "EntityTooSmall"), (400, "ExpiredToken")])
    func refused(status: Int, code: String) async throws {
        let outcome = try await complete([.error(status, code)])
        #expect(outcome.failure?.code == code && outcome.failure?.mayHaveTakenEffect == false && outcome.posts.count == 1)
    }
}
