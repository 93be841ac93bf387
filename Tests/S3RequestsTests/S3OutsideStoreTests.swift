import Addresses
import Engines
import NIOCore
import NIOHTTP1
import S3Requests
import ServerTestKit
import Testing

extension AnsweringServer {
    /// - Parameter body: gets a store with the prefix `our/`.
    fileprivate static func run(_ script: @escaping Script, body: (S3OutsideStore, AnsweringServer) async throws -> Void)
        async throws
    {
        try await serve(script) { url, server in
            let client = try await S3Client(ServiceURL(url), region: "r", accessKey: "a", secretKey: "s", authorityFile: nil)
            try await body(S3OutsideStore(client, bucket: "bucket", prefix: "/our", timeoutSeconds: 600), server)
        }
    }

    /// Gives the answers in turn, and repeats the last one.
    fileprivate static func run(answers: [Answer], body: (S3OutsideStore, AnsweringServer) async throws -> Void) async throws {
        try await run({ _, number in answers[min(number, answers.count - 1)] }, body: body)
    }
}

@Suite("An S3 server as an outside store")
struct S3OutsideStoreTests {
    typealias Answer = AnsweringServer.Answer

    private func text(_ store: S3OutsideStore, _ range: Range<UInt64>? = nil) async throws -> String {
        let stream = try await store.get("k", range: range)
        var text = ""
        while let bytes = try await stream.next() { text += String(buffer: bytes) }
        return text
    }

    private func listing(_ keys: [String], _ rest: String = "<IsTruncated>false</IsTruncated>") -> Answer {
        let entries = keys.map { "<Contents><Key>\($0)</Key><Size>0</Size></Contents>" }.joined()
        return Answer(body: "<ListBucketResult><EncodingType>url</EncodingType>\(entries)\(rest)</ListBucketResult>")
    }

    @Test("Errors are classified, and only NoSuchKey for a GET means that a key is missing")
    func errors() {
        func kind(_ status: UInt, _ code: String, _ message: String = "", readsKey: Bool = true) -> OutsideStoreError.Kind {
            let body = Array("<Error><Code>\(code)</Code><Message>\(message)</Message></Error>".utf8)
            return OutsideStoreError(S3Failure(server: "s", status: status, headers: [:], body: body), readsKey: readsKey).kind
        }
        let table: [(UInt, String, OutsideStoreError.Kind)] = [
            (404, "NoSuchKey", .missing), (404, "NoSuchBucket", .failed), (404, "", .failed), (403, "QuotaExceeded", .full),
            (507, "", .full), (503, "SlowDown", .throttled), (503, "", .unreachable), (504, "", .slow),
            (403, "SignatureDoesNotMatch", .denied), (400, "AuthorizationHeaderMalformed", .denied), (301, "", .failed),
            (403, "RequestTimeTooSkewed", .failed),
        ]
        for (status, code, expected) in table { #expect(kind(status, code) == expected, "\(status) \(code)") }
        #expect(kind(404, "NoSuchKey", readsKey: false) == .failed)
        #expect(kind(403, "AccessDenied", "Forbidden: Bucket size quota is reached") == .full)
    }

    @Test("A download that ends early continues where it stopped, unless the object has changed", arguments: ["a", "b"])
    func resuming(etag: String) async throws {
        let answers = [
            Answer(status: 206, headers: ["etag": "a", "content-range": "bytes 2-7/8"], lostByteCount: 6),
            Answer(status: 206, headers: ["etag": "a", "content-range": "bytes 2-4/8"], body: "234"),
            Answer(status: 206, headers: ["etag": etag, "content-range": "bytes 5-7/8"], body: "567"),
        ]
        try await AnsweringServer.run(answers: answers) { store, server in
            let found = try? await text(store, 2..<100)
            #expect(found == (etag == "a" ? "234567" : nil))
            #expect(server.requests.last?.headers["range"] == ["bytes=5-7"])
        }
    }

    @Test(
        "Other bytes than the requested range are never returned",
        arguments: [
            Answer(body: "01"), Answer(status: 206, headers: ["etag": "a", "content-range": "bytes 0-1/8"], body: "01"),
            Answer(status: 206, headers: ["etag": "a", "content-range": "bytes 2-7/8"], body: "234567"),
        ])
    func wrongRange(answer: Answer) async throws {
        try await AnsweringServer.run(answers: [answer]) { store, _ in
            await #expect(throws: OutsideStoreError.self) { try await text(store, 2..<4) }
        }
    }

    @Test("A web server that answers 200 to everything confirms nothing")
    func notS3() async throws {
        try await AnsweringServer.run(answers: [Answer(headers: [:], body: "<html/>")]) { store, _ in
            await #expect(throws: OutsideStoreError.self) { try await store.put("k", ByteBuffer(string: "x")) }
            await #expect(throws: OutsideStoreError.self) { try await text(store) }
            await #expect(throws: OutsideStoreError.self) { try await store.list(prefix: "", after: nil) }
            await #expect(throws: OutsideStoreError.self) { try await store.delete(["k"]) }
        }
    }

    @Test("An upload that was damaged on its way is sent again")
    func damagedUpload() async throws {
        try await AnsweringServer.run(answers: [.error(400, "BadDigest"), Answer()]) { store, server in
            try await store.put("k", ByteBuffer(string: "abc"))
            #expect(
                server.requests.flatMap { $0.headers["content-md5"] } == Array(repeating: "kAFQmDzST7DWlj99KOF/cg==", count: 2))
        }
    }

    @Test(
        "Uploads use a cheaper checksum only if the server refuses a wrong one",
        arguments: [
            ("x-amz-checksum-crc32c", "4waSgw=="), ("x-amz-content-sha256", "15e2b0d3c338"), ("content-md5", "JfnnlDI7"),
        ])
    func checksums(header: String, value: String) async throws {
        let script: AnsweringServer.Script = { request, _ in
            if request.head.method == .POST {
                return Answer(body: "<DeleteResult><Deleted><Key>our/check/checksums</Key></Deleted></DeleteResult>")
            }
            let isVerified = request.head.headers[header].contains { $0 != RequestSigner.unsignedPayload }
            // The bytes that do not match their checksum.
            return isVerified && request.body?.readableBytesView.first == 2 ? .error(400, "BadDigest") : Answer()
        }
        try await AnsweringServer.run(script) { store, server in
            _ = try await store.checkUploads()
            try await store.put("k", ByteBuffer(string: "123456789"))
            #expect(server.requests.last?.headers.first(name: header)?.hasPrefix(value) == true)
        }
    }

    @Test("A listing goes on past empty pages, and leaves out directories")
    func pages() async throws {
        let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
        try await AnsweringServer.run(answers: [listing(["our/p/"], more), listing(["our%2Fp/a+%2B"], more)]) { store, server in
            let page = try await store.list(prefix: "p/", after: "a")
            #expect(page.entries.map { $0.key } == ["p/a +"] && !page.isLast)
            #expect(server.requests.last?.uri == "/bucket?continuation-token=t&encoding-type=url&list-type=2&prefix=our%2Fp%2F")
        }
    }

    @Test("A doubtful listing is an error, never a short one")
    func doubtfulListings() async throws {
        let answers = [
            listing([], ""), listing([], "<IsTruncated>true</IsTruncated>"), listing(["their/b"]), listing(["our/a"]),
        ]
        try await AnsweringServer.run(answers: answers) { store, _ in
            for _ in answers { await #expect(throws: OutsideStoreError.self) { try await store.list(prefix: "", after: "a") } }
        }
    }

    @Test("Only keys that the server names count as deleted, and a refused batch does not hold up the next")
    func deleting() async throws {
        let result = """
            <DeleteResult><Deleted><Key>our/a&amp;</Key></Deleted><Deleted><Key>our/other</Key></Deleted>
            <Error><Key>our/b</Key><Code>AccessDenied</Code></Error><Error><Key>our/c</Key><Code>NoSuchKey</Code></Error></DeleteResult>
            """
        try await AnsweringServer.run(answers: [Answer(body: result)]) { store, _ in
            let gone = try await store.delete((0..<1000).map { "\($0)" } + ["a&", "b", "c", "d"])
            #expect(gone == ["a&", "c"])
            let error = await #expect(throws: OutsideStoreError.self) { try await store.delete(["b"]) }
            #expect(error?.kind == .denied)
        }
    }

    @Test("A transient error that comes with the status 200 is retried", arguments: ["SlowDown", "InternalError"])
    func lateError(code: String) async throws {
        let result = Answer(body: "<DeleteResult><Deleted><Key>our/k</Key></Deleted></DeleteResult>")
        try await AnsweringServer.run(answers: [.error(200, code), result]) { store, _ in
            let gone = try await store.delete(["k"])
            #expect(gone == ["k"])
        }
    }

    @Test("Cancelling ends the wait for a silent server", .timeLimit(.minutes(1)))
    func cancelling() async throws {
        try await AnsweringServer.run({ _, _ in nil }) { store, server in
            let task = Task { try await store.put("k", ByteBuffer(string: "x")) }
            while server.requests.isEmpty { try await Task.sleep(for: .milliseconds(5)) }
            task.cancel()
            await #expect(throws: OutsideStoreError(.failed, "the request was cancelled")) { try await task.value }
        }
    }

    @Test("A lifecycle rule fails the check only if it can take our objects away")
    func lifecycleRules() async throws {
        let (enabled, expiring) = ("<Status>Enabled</Status>", "<Expiration><Days>9</Days></Expiration>")
        let table: [(String, OutsideStoreCheck.Finding.Outcome)] = [
            ("\(enabled)\(expiring)", .failed), ("<Status>Disabled</Status>\(expiring)", .passed),
            ("\(enabled)\(expiring)<Prefix>our/1</Prefix>", .failed),
            ("\(enabled)\(expiring)<Filter><And><Prefix>ours</Prefix></And></Filter>", .passed),
            ("\(enabled)\(expiring)<Filter><Tag><Key>k</Key></Tag></Filter>", .passed),
            ("\(enabled)<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", .passed),
            ("\(enabled)<Transition><StorageClass>GLACIER</StorageClass></Transition>", .failed),
            ("\(enabled)<Transition><StorageClass>COLD</StorageClass></Transition>", .warning),
        ]
        for (rule, outcome) in table {
            let rules = Answer(body: "<LifecycleConfiguration><Rule>\(rule)</Rule></LifecycleConfiguration>")
            let script: AnsweringServer.Script = { request, _ in
                request.head.uri == "/bucket?lifecycle=" ? rules : .error(403, "AccessDenied")
            }
            try await AnsweringServer.run(script) { store, _ in
                let outcomes = try await store.checkBucket().map(\.outcome)
                #expect(outcomes == [.warning, .warning, outcome], "\(rule)")
            }
        }
    }

    @Test("The warning about lifecycle rules that cannot be read says what is at stake")
    func unreadableRules() async throws {
        let script: AnsweringServer.Script = { _, _ in .error(403, "AccessDenied") }
        try await AnsweringServer.run(script) { store, _ in
            let finding = try await store.checkBucket().last
            #expect(finding?.detail.contains("would destroy bodies for good") == true)
        }
    }
}
