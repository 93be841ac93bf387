import Addresses
import Engines
import NIOCore
import NIOHTTP1
import S3Requests
import ServerTestKit
import Testing

extension AnsweringServer {
    /// - Parameter body: gets a store with the prefix `our/`.
    fileprivate static func run(
        timeoutSeconds: Int64 = 600, _ script: @escaping Script, body: (S3OutsideStore, AnsweringServer) async throws -> Void
    ) async throws {
        try await serve(script) { url, server in
            let client = try await S3Client(ServiceURL(url), region: "r", accessKey: "a", secretKey: "s", authorityFile: nil)
            try await body(S3OutsideStore(client, bucket: "bucket", prefix: "/our", timeoutSeconds: timeoutSeconds), server)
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

    private static let md5OfABC = #""900150983cd24fb0d6963f7d28e17f72""#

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
            // AWS
            (400, "ExpiredToken", .denied), (400, "InvalidToken", .denied), (403, "InvalidObjectState", .failed),
            // MinIO
            (507, "XMinioStorageFull", .full), (400, "XMinioAdminBucketQuotaExceeded", .full),
            (503, "SlowDownWrite", .throttled),
            // R2
            (429, "TooManyRequests", .throttled), (401, "Unauthorized", .denied), (403, "ObjectLockedByBucketPolicy", .failed),
            // Google
            (429, "SlowDown", .throttled), (403, "RetentionPolicyNotMet", .failed), (403, "ObjectUnderActiveHold", .failed),
            // Wasabi
            (403, "AuthenticationLockout", .denied),
            (403, "RequestRateLimitExceeded", .throttled), (400, "StorageQuotaExceeded", .full),
        ]
        for (status, code, expected) in table { #expect(kind(status, code) == expected, "\(status) \(code)") }
        #expect(kind(404, "NoSuchKey", readsKey: false) == .failed)
        #expect(kind(403, "AccessDenied", "Forbidden: Bucket size quota is reached") == .full)
        #expect(kind(403, "AccessDenied", "Cannot upload files, storage cap exceeded.") == .full)
        #expect(kind(403, "AccessDenied", "download bandwidth or transaction (Class B) cap exceeded.") == .throttled)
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

    @Test(
        "A foreign answer confirms nothing, and never means that something is empty or missing",
        arguments: [
            Answer(headers: [:], body: "<html/>"),
            Answer(headers: ["etag": "a", "content-type": "text/html"], body: "<html/>"),
            Answer(headers: [:]), Answer(status: 404), Answer(status: 404, body: "<html><Code>NoSuchKey</Code></html>"),
            Answer(status: 416, body: "<html/>"), Answer(status: 405, body: "<html/>"), Answer.error(404, "NoSuchBucket"),
            Answer.error(501, "NotImplemented"),
        ])
    func notS3(answer: Answer) async throws {
        try await AnsweringServer.run(answers: [answer]) { store, _ in
            await #expect(throws: OutsideStoreError.self) { try await store.put("k", ByteBuffer(string: "x")) }
            for range: Range<UInt64>? in [nil, 0..<100] {
                let error = await #expect(throws: OutsideStoreError.self) { try await text(store, range) }
                #expect(error?.kind == .failed)
            }
            await #expect(throws: OutsideStoreError.self) { try await store.list(prefix: "", after: nil) }
            await #expect(throws: OutsideStoreError.self) { try await store.delete(["k"]) }
            let outcomes = try await store.checkBucket().map(\.outcome)
            #expect(outcomes == [.warning, .warning, .warning])
        }
    }

    @Test("Keys are deleted one by one if the server has no bulk deletion")
    func singleDeletions() async throws {
        try await AnsweringServer.run(answers: [.error(400, "NotImplemented"), Answer(status: 204), .error(404, "NoSuchKey")]) {
            store, server in
            let gone = try await store.delete(["a", "b"])
            #expect(gone == ["a", "b"])
            #expect(server.requests.filter { $0.method == .DELETE }.map(\.uri) == ["/bucket/our/a", "/bucket/our/b"])
        }
    }

    @Test("Keys are deleted one by one if a proxy gives up on their batch")
    func slowBatch() async throws {
        try await AnsweringServer.run({ request, _ in Answer(status: request.head.method == .POST ? 504 : 204) }) {
            store, server in
            let gone = try await store.delete(["a", "b"])
            #expect(gone == ["a", "b"])
            #expect(server.requests.filter { $0.method == .DELETE }.map(\.uri) == ["/bucket/our/a", "/bucket/our/b"])
        }
    }

    @Test("Single deletions go on to the end of the call, and those before a lasting failure are confirmed")
    func failureAmongSingleDeletions() async throws {
        try await AnsweringServer.run({ request, _ in
            request.head.method == .POST ? Answer(status: 504) : Answer(status: request.head.uri.hasSuffix("/300") ? 500 : 204)
        }) { store, server in
            let keys = (0..<600).map { "\($0)" }
            let gone = try await store.delete(keys)
            #expect(gone == Set(keys[..<300]))
            #expect(server.requests.drop { $0.method == .POST }.allSatisfy { $0.method == .DELETE })
            #expect(server.requests.last?.uri == "/bucket/our/300")
        }
    }

    @Test("A silent server gets one batch and one single deletion, and nothing counts as deleted")
    func silentDeletion() async throws {
        try await AnsweringServer.run(timeoutSeconds: 2, { _, _ in nil }) { store, server in
            let error = await #expect(throws: OutsideStoreError.self) { try await store.delete((0..<600).map { "\($0)" }) }
            #expect(error?.kind == .slow)
            #expect(server.requests.map(\.method) == [.POST, .DELETE])
        }
    }

    @Test("A key under a hold does not stop the single deletions after it")
    func heldKey() async throws {
        let (noBulk, held) = (Answer.error(400, "NotImplemented"), Answer.error(403, "ObjectUnderActiveHold"))
        try await AnsweringServer.run(answers: [noBulk, held, Answer(status: 204), noBulk, held]) { store, _ in
            let gone = try await store.delete(["a", "b"])
            #expect(gone == ["b"])
            await #expect(throws: OutsideStoreError.self) { try await store.delete(["a"]) }
        }
    }

    @Test("An upload is sent again unless its checksum is echoed or it is found with the right size")
    func acknowledgements() async throws {
        let table: [([Answer], [HTTPMethod])] = [
            ([Answer(headers: ["etag": Self.md5OfABC])], [.PUT]),
            ([Answer(), Answer(status: 404), Answer(headers: ["etag": Self.md5OfABC])], [.PUT, .HEAD, .PUT]),
            ([Answer(), Answer(), Answer(), Answer(body: "abc")], [.PUT, .HEAD, .PUT, .HEAD]),
        ]
        for (answers, methods) in table {
            try await AnsweringServer.run(answers: answers) { store, server in
                try await store.put("k", ByteBuffer(string: "abc"))
                #expect(server.requests.map(\.method) == methods)
            }
        }
    }

    @Test("An upload that was damaged on its way is sent again")
    func damagedUpload() async throws {
        try await AnsweringServer.run(answers: [.error(400, "BadDigest"), Answer(headers: ["etag": Self.md5OfABC])]) {
            store, server in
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
            let stored = Answer(headers: ["etag": "25f9e794323b453885f5181f1b624d0b"])
            // The bytes that do not match their checksum.
            return isVerified && request.body?.readableBytesView.first == 2 ? .error(400, "BadDigest") : stored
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

    @Test("A listing may begin with the key that it should start after")
    func repeatedStart() async throws {
        let more = "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
        let answers = [
            listing(["our/a"], more), listing(["our/a", "our/b"], more), listing(["our/b"]), listing(["our/b"], more),
        ]
        try await AnsweringServer.run(answers: answers) { store, _ in
            let page = try await store.list(prefix: "", after: "a")
            #expect(page.entries.map { $0.key } == ["b"] && !page.isLast)
            let last = try await store.list(prefix: "", after: "b")
            #expect(last.entries.isEmpty && last.isLast)
            await #expect(throws: OutsideStoreError.self) { try await store.list(prefix: "", after: "b") }
        }
    }

    @Test("A doubtful listing is an error, never a short one")
    func doubtfulListings() async throws {
        let end = "<IsTruncated>false</IsTruncated>"
        let answers = [
            listing([], ""), listing([], "<IsTruncated>true</IsTruncated>"), listing(["their/b"]), listing(["our/0", "our/a"]),
            listing([], "\(end)<KeyCount>1</KeyCount>"), listing([], "\(end)<Prefix>our/other/</Prefix>"),
            listing([], "\(end)<Error/>"),
            listing([], "\(end)<CommonPrefixes><Prefix>our/b/</Prefix></CommonPrefixes>"),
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
            (expiring, .failed), ("\(enabled)<Shred/>", .warning),
            ("\(enabled)<Expiration><Hours>1</Hours></Expiration>", .warning),
            // MinIO
            ("\(enabled)<AllVersionsExpiration><Days>9</Days></AllVersionsExpiration>", .failed),
            ("\(enabled)<DelMarkerExpiration><Days>9</Days></DelMarkerExpiration>", .passed),
            // R2 gives every new bucket such a rule.
            ("\(enabled)<AbortIncompleteMultipartUpload/>", .passed),
            // Google
            ("<Action><Delete/></Action><Condition><Age>9</Age></Condition>", .failed),
            ("<Action><Delete/></Action><Condition><NumberOfNewerVersions>0</NumberOfNewerVersions></Condition>", .failed),
            ("<Action><Delete/></Action><Condition><IsLive>false</IsLive></Condition>", .passed),
            ("<Action><Delete/></Action><Condition><MatchesPrefix>logs/</MatchesPrefix></Condition>", .passed),
            ("<Action><SetStorageClass>ARCHIVE</SetStorageClass></Action>", .warning), ("<Action><Shred/></Action>", .warning),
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

    @Test(
        "Versioning is accepted, with a warning unless a rule frees the space of everything that we delete",
        arguments: [
            ("", "", true), ("<Prefix>our/1</Prefix>", "", false), ("<Prefix>their/</Prefix>", "", false),
            ("", "<NewerNoncurrentVersions>1</NewerNoncurrentVersions>", false),
        ])
    func versioning(filter: String, kept: String, passes: Bool) async throws {
        let rule = "<Status>Enabled</Status>\(filter)<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays>\(kept)"
        let answers = [
            Answer(body: "<LifecycleConfiguration><Rule>\(rule)</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"),
            Answer(body: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
            .error(404, "ObjectLockConfigurationNotFoundError"),
        ]
        try await AnsweringServer.run(answers: answers) { store, _ in
            let outcomes = try await store.checkBucket().map(\.outcome)
            #expect(outcomes == [passes ? .passed : .warning, .passed, .passed])
        }
    }

    @Test(
        "A rule of Google's makes versioning pass only if every old version comes to meet its conditions",
        arguments: [
            ("Age", "7", true), ("CreatedBefore", "2020-01-01", false), ("MatchesStorageClass", "NEARLINE", false),
            ("NumberOfNewerVersions", "1", false), ("Unknown", "1", false),
        ])
    func googleVersioning(name: String, value: String, passes: Bool) async throws {
        let rule = "<Action><Delete/></Action><Condition><IsLive>false</IsLive><\(name)>\(value)</\(name)></Condition>"
        let answers = [
            Answer(body: "<LifecycleConfiguration><Rule>\(rule)</Rule></LifecycleConfiguration>"),
            Answer(body: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
        ]
        try await AnsweringServer.run(answers: answers) { store, _ in
            let outcome = try await store.checkBucket().first?.outcome
            #expect(outcome == (passes ? .passed : .warning))
        }
    }

    @Test("A rule that the key may not read is found by the expiry date of an upload, until it is removed")
    func announcedExpiry() async throws {
        let md5OfNothing = "d41d8cd98f00b204e9800998ecf8427e"
        let upload = Answer(headers: [
            "etag": md5OfNothing, "x-amz-expiration": #"expiry-date="Fri, 21 Dec 2040 00:00:00 GMT""#,
        ])
        let script: AnsweringServer.Script = { request, number in
            request.head.method != .PUT
                ? .error(403, "AccessDenied") : number < 3 ? upload : Answer(headers: ["etag": md5OfNothing])
        }
        try await AnsweringServer.run(script) { store, _ in
            try await store.put("k", ByteBuffer())
            let outcomes = try await [store.checkBucket().last?.outcome, store.checkBucket().last?.outcome]
            #expect(outcomes == [.failed, .warning])
        }
    }

    @Test("A rule that deletes is not forgotten when the rules become unreadable")
    func rememberedRule() async throws {
        let rules = "<LifecycleConfiguration><Rule><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"
        try await AnsweringServer.run(answers: [Answer(body: rules), .error(403, "AccessDenied")]) { store, _ in
            let outcomes = try await [store.checkBucket().last?.outcome, store.checkBucket().last?.outcome]
            #expect(outcomes == [.failed, .failed])
        }
    }

    @Test("One answer without a rule that deletes does not clear it, but two do")
    func deniedRule() async throws {
        let rules = Answer(
            body: "<LifecycleConfiguration><Rule><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>")
        let (none, other) = (Answer.error(404, "NoSuchLifecycleConfiguration"), Answer.error(403, "AccessDenied"))
        try await AnsweringServer.run(answers: [rules, other, other, none, rules, other, other, none]) { store, _ in
            for expected: OutsideStoreCheck.Finding.Outcome in [.failed, .failed, .passed] {
                let outcome = try await store.checkBucket().last?.outcome
                #expect(outcome == expected)
            }
        }
    }

    @Test("Wasabi's deletion after retention fails the check", arguments: [true, false])
    func compliance(deletes: Bool) async throws {
        let setting = "<Status>enabled</Status><DeleteAfterRetention>\(deletes)</DeleteAfterRetention>"
        let answer = Answer(body: "<BucketComplianceConfiguration>\(setting)</BucketComplianceConfiguration>")
        try await AnsweringServer.serve({ _, _ in answer }) { url, _ in
            // The bucket's name makes the Host header look like Wasabi's, while the connection goes to localhost.
            let client = try await S3Client(
                ServiceURL(url.replacing("127.0.0.1", with: "localhost")), hostedBucket: "s3.wasabisys", region: "r",
                keys: ClientKeys(access: .text("a"), secret: .text("s")), authorityFile: nil)
            let finding = try await S3OutsideStore(client, bucket: "b", prefix: "", timeoutSeconds: 600).checkBucket().last
            #expect(finding?.name == "compliance" && finding?.outcome == (deletes ? .failed : .warning))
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
