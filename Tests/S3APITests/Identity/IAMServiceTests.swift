import Authorization
import Crypto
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
import Synchronization
import Telemetry
import Testing

@Suite("The endpoint of IAM and STS", .closingEngines)
struct IAMServiceTests {
    private let engine: TestEngine
    private let log = RecordedLog()
    private let metrics = PrometheusMetricsFactory()

    init() throws { engine = try TestEngine() }

    private func service(masterSecrets: [String] = ["master"]) -> S3Service<TestEngine> {
        var configuration = S3ServiceConfiguration(
            credentials: TestSigner.credentials, clock: { TestSigner.nowMilliseconds })
        configuration.masterSecrets = masterSecrets
        return S3Service(
            engine: engine, configuration: configuration, hashing: S3HashingPool(threads: .singleton),
            logger: Logger(label: "test") { [log] _ in log }, metricsFactory: metrics)
    }

    private func send(
        _ method: HTTPMethod, _ target: String, _ body: String = "", headers: HTTPHeaders = [:], by signer: TestSigner,
        to service: S3Service<TestEngine>
    ) async throws -> (status: UInt, text: String) {
        let hash = hexadecimal(SHA256.hash(data: Array(body.utf8)))
        var headers = headers
        headers.add(name: "Content-Length", value: "\(body.utf8.count)")
        let response = await service.respond(
            to: HTTPRequest(
                method: method, target: target, headers: try signer.sign(method, target, headers: headers, payload: hash),
                body: .collected(ByteBuffer(string: body)), remoteAddress: nil, isSecure: false,
                eventLoop: MultiThreadedEventLoopGroup.singleton.any()))
        guard case .bytes(let bytes) = response.body else { return (response.status.code, "") }
        return (response.status.code, String(buffer: bytes))
    }

    private func perform(
        _ form: String, by signer: TestSigner = TestSigner(), to service: S3Service<TestEngine>
    ) async throws -> (status: UInt, text: String) {
        var signer = signer
        signer.service = "iam"
        return try await send(
            .POST, "/", form, headers: ["Content-Type": "application/x-www-form-urlencoded"], by: signer, to: service)
    }

    private static func field(_ name: String, in text: String) throws -> String {
        let start = try #require(text.firstRange(of: "<\(name)>")).upperBound
        let end = try #require(text[start...].firstRange(of: "</\(name)>")).lowerBound
        return String(text[start..<end])
    }

    /// A new user, and a new key of theirs.
    private func makeUser(_ name: String, _ service: S3Service<TestEngine>) async throws -> TestSigner {
        #expect(try await perform("Action=CreateUser&UserName=\(name)", to: service).status == 200)
        let made = try await perform("Action=CreateAccessKey&UserName=\(name)", to: service)
        #expect(made.status == 200, "\(made.text)")
        var signer = TestSigner()
        signer.accessKey = try Self.field("AccessKeyId", in: made.text)
        signer.secretKey = try Self.field("SecretAccessKey", in: made.text)
        return signer
    }

    @Test("A user's weight is also found by its id, but a role's is not given to the user of that name")
    func weightsByID() async throws {
        let service = service()
        var ids: [String] = []
        for name in ["heavy", "plain"] {
            ids.append(try Self.field("UserId", in: try await perform("Action=CreateUser&UserName=\(name)", to: service).text))
        }
        let weights = ["user:heavy": 7, "role:plain": 3, "bucket:plain": 2]
        #expect(service.authority.iam.addingIDs(to: weights) == weights.merging([ids[0]: 7]) { first, _ in first })
    }

    @Test("A user may do what a policy allows, until it is gone, and until their key is")
    func user() async throws {
        let service = service()
        #expect(try await send(.PUT, "/bucket", by: TestSigner(), to: service).status == 200)
        let ann = try await makeUser("ann", service)
        let refused = try await send(.PUT, "/bucket/home/a", "x", by: ann, to: service)
        #expect(refused.status == 403 && refused.text.contains("<Code>AccessDenied</Code>"))
        #expect(try await send(.GET, "/", by: ann, to: service).status == 403)

        let policy = """
            {"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::bucket/home/*"}}
            """
        let put =
            "Action=PutUserPolicy&UserName=ann&PolicyName=home&PolicyDocument="
            + policy.utf8.map { "%" + hexadecimal([$0]) }.joined()
        #expect(try await perform(put, to: service).status == 200)
        #expect(try await send(.PUT, "/bucket/home/a", "x", by: ann, to: service).status == 200)
        #expect(try await send(.GET, "/bucket/home/a", by: ann, to: service).text == "x")
        #expect(try await send(.PUT, "/bucket/other/a", "x", by: ann, to: service).status == 403)
        // Who may not list does not learn that there is none.
        #expect(try await send(.GET, "/bucket/home/b", by: ann, to: service).status == 403)

        #expect(try await perform("Action=DeleteUserPolicy&UserName=ann&PolicyName=home", to: service).status == 200)
        #expect(try await send(.GET, "/bucket/home/a", by: ann, to: service).status == 403)

        let key = "UserName=ann&AccessKeyId=\(ann.accessKey)"
        #expect(try await perform("Action=UpdateAccessKey&Status=Inactive&\(key)", to: service).status == 200)
        let unknown = try await send(.GET, "/bucket/home/a", by: ann, to: service)
        #expect(unknown.status == 403 && unknown.text.contains("<Code>InvalidAccessKeyId</Code>"))
    }

    @Test("Only who may changes anything")
    func strangers() async throws {
        let service = service()
        let ann = try await makeUser("ann", service)
        let denied = try await perform("Action=CreateUser&UserName=bob", by: ann, to: service)
        #expect(denied.status == 403 && denied.text.contains("<Code>AccessDenied</Code>"), "\(denied.text)")
        var forger = ann
        forger.secretKey = "guessed"
        #expect(try await perform("Action=GetUser", by: forger, to: service).status == 403)
        #expect(try await perform("Action=NoSuchThing", to: service).status == 400)
    }

    @Test("Calls of those who are known are counted by action, if there is such one, and refused ones by their codes, too")
    func counted() async throws {
        let service = service()
        var forger = TestSigner()
        forger.secretKey = "guessed"
        for (form, signer) in [
            ("Action=ListUsers", TestSigner()), ("Action=GetUser&UserName=nobody", TestSigner()), ("Action=GetUser", forger),
            ("Action=NoSuchThing", TestSigner()),
        ] {
            _ = try await perform(form, by: signer, to: service)
        }
        let text = String(decoding: await metrics.exposition(format: .prometheus), as: UTF8.self)
        for labels in [
            #"code="200",operation="ListUsers""#, #"code="404",error="NoSuchEntity",operation="GetUser""#,
            #"code="403",error="SignatureDoesNotMatch",operation="Unknown""#,
            #"code="400",error="InvalidAction",operation="Unknown""#,
        ] {
            #expect(text.contains("rustfs_metadata_s3_requests_total{\(labels)} 1\n"), "\(text)")
        }
        #expect(!text.contains("NoSuchThing"))
    }

    @Test("The log names a new access key, and not its secret")
    func logged() async throws {
        let ann = try await makeUser("ann", service())
        let line = try #require(log.lines.last)
        for part in ["IAM action carried out", "CreateAccessKey", "UserName=ann AccessKeyId=\(ann.accessKey)"] {
            #expect(line.contains(part), "\(line)")
        }
        #expect(!line.contains(ann.secretKey))
    }

    @Test("A node that is behind takes a key for what it is in the newest state, and waits for that once if it knows the key")
    func behind() async throws {
        let service = service()
        let empty = try engine.real.publication.view()
        let ann = try await makeUser("ann", service)
        let made = try engine.real.publication.view()
        let key = "UserName=ann&AccessKeyId=\(ann.accessKey)"
        #expect(try await perform("Action=DeleteAccessKey&\(key)", to: service).status == 200)
        let deleted = try engine.real.publication.view()
        var bea = ann
        bea.secretKey = "another-secret"
        let create = "Action=CreateAccessKey&\(key)&SecretAccessKey=\(bea.secretKey)"
        #expect(try await perform(create, to: service).status == 200)
        let madeAnew = try engine.real.publication.view()
        for (signer, here, newest, status, waitCount) in [
            (ann, made, made, 200, 1), (ann, empty, made, 200, 2), (ann, made, deleted, 403, 1), (ann, made, madeAnew, 403, 1),
            (bea, made, madeAnew, 200, 2), (TestSigner(), empty, made, 200, 1),
        ] {
            engine.real.publication.publish(here)
            engine.state.withLock { ($0.newerView, $0.waitCount) = (newest, 0) }
            let answer = try await perform("Action=GetCallerIdentity", by: signer, to: service)
            #expect(answer.status == status && engine.state.withLock { $0.waitCount } == waitCount, "\(answer.text)")
            #expect(answer.text.contains("<Code>InvalidClientTokenId</Code>") == (status == 403))
        }
    }

    @Test("A bucket's policy names people, whatever they are called later")
    func bucketPolicy() async throws {
        let service = service()
        for target in ["/bucket", "/bucket/a"] {
            #expect(try await send(.PUT, target, by: TestSigner(), to: service).status == 200)
        }
        let ann = try await makeUser("ann", service)
        func put(_ principal: String) async throws -> (status: UInt, text: String) {
            let statement =
                #"{"Effect":"Allow","Principal":\#(principal),"Action":"s3:GetObject","Resource":"arn:aws:s3:::bucket/*"}"#
            return try await send(.PUT, "/bucket?policy", #"{"Statement": \#(statement)}"#, by: TestSigner(), to: service)
        }
        let users = "arn:aws:iam::\(AccountID(of: TestSigner.owner).text):user"
        for stranger in [
            #"{"AWS":"\#(users)/nan"}"#, #"{"AWS":"111122223333"}"#, #"{"CanonicalUser":"somebody"}"#,
            #"{"AWS":"arn:aws:iam::111122223333:user/ann"}"#,
        ] {
            let refused = try await put(stranger)
            #expect(refused.status == 400 && refused.text.contains("<Code>MalformedPolicy</Code>"), "\(stranger)")
        }
        #expect(try await put(#"{"CanonicalUser":"\#(TestSigner.owner.canonicalID)"}"#).status == 204)
        #expect(try await send(.GET, "/bucket/a", by: ann, to: service).status == 403)
        #expect(try await put(#"{"AWS":"\#(users)/ann"}"#).status == 204)
        #expect(
            try await send(.GET, "/bucket?policy", by: TestSigner(), to: service).text.hasPrefix(#"{"Statement": {"Effect""#))
        #expect(try await send(.GET, "/bucket?policyStatus", by: TestSigner(), to: service).text.contains("false</IsPublic>"))
        #expect(try await send(.GET, "/bucket/a", by: ann, to: service).status == 200)
        #expect(try await perform("Action=UpdateUser&UserName=ann&NewUserName=bea", to: service).status == 200)
        #expect(try await send(.GET, "/bucket/a", by: ann, to: service).status == 200)
        #expect(try await send(.GET, "/bucket/a", by: try await makeUser("ann", service), to: service).status == 403)
    }

    @Test("A new master secret takes over from an earlier one; without either, nobody's key opens")
    func masterSecrets() async throws {
        #expect(try await send(.PUT, "/bucket", by: TestSigner(), to: service()).status == 200)
        let ann = try await makeUser("ann", service(masterSecrets: ["old"]))
        func status(_ secrets: [String]) async throws -> UInt {
            try await send(.GET, "/bucket/a", by: ann, to: service(masterSecrets: secrets)).status
        }
        #expect(try await status(["old"]) == 403)
        #expect(try await status(["new"]) == 503)
        #expect(try await status([]) == 503)
        #expect(try await perform("Action=CreateAccessKey&UserName=ann", to: service(masterSecrets: [])).status == 503)
        // While some nodes have both secrets and others one, all of them open it.
        #expect(try await service(masterSecrets: ["new", "old"]).iam.renewSealingKey())
        #expect(try await status(["new"]) == 403)
        #expect(try await status(["old"]) == 403)
        #expect(try await service(masterSecrets: ["new"]).iam.renewSealingKey())
        #expect(try await !service(masterSecrets: ["new", "old"]).iam.renewSealingKey())
        #expect(try await status(["old"]) == 503)

        // What needs no key works without one, and a new one can be begun.
        #expect(try await perform("Action=ListUsers", to: service(masterSecrets: ["lost"])).status == 200)
        #expect(try await perform("Action=CreateAccessKey&UserName=ann", to: service(masterSecrets: ["lost"])).status == 503)
        try await service(masterSecrets: ["lost"]).iam.resetSealingKey()
        #expect(
            try await send(.GET, "/bucket/a", by: ann, to: service(masterSecrets: ["lost"])).text.contains("InvalidAccessKeyId")
        )
        #expect(try await perform("Action=CreateAccessKey&UserName=ann", to: service(masterSecrets: ["lost"])).status == 200)
    }

    @Test("Changes of one node do not refuse each other")
    func crowd() async throws {
        let service = service()
        try await withThrowingTaskGroup(of: UInt.self) { group in
            for number in 0..<200 {
                group.addTask { try await self.perform("Action=CreateUser&UserName=user-\(number)", to: service).status }
            }
            for try await status in group { #expect(status == 200) }
        }
    }

    /// Both clusters were set up alike, so that their logs have the same positions.
    @Test("After a snapshot of another cluster was restored, only its keys and policies count")
    func restored() async throws {
        let other = try IAMServiceTests()
        var signers: [TestSigner] = []
        for (cluster, folder) in [(self, "old"), (other, "new")] {
            let service = cluster.service()
            #expect(try await cluster.send(.PUT, "/bucket", by: TestSigner(), to: service).status == 200)
            let policy = """
                {"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"s3:GetObject",\
                "Resource":"arn:aws:s3:::bucket/\(folder)/*"}}
                """
            #expect(try await cluster.send(.PUT, "/bucket?policy", policy, by: TestSigner(), to: service).status == 204)
            signers.append(try await cluster.makeUser("ann", service))
            for key in ["old/a", "new/a"] {
                #expect(try await cluster.send(.PUT, "/bucket/\(key)", "x", by: TestSigner(), to: service).status == 200)
            }
        }
        let service = service()
        func statuses() async throws -> [UInt] {
            var statuses: [UInt] = []
            for (signer, key) in [(signers[0], "old/a"), (signers[0], "new/a"), (signers[1], "old/a"), (signers[1], "new/a")] {
                statuses.append(try await send(.GET, "/bucket/\(key)", by: signer, to: service).status)
            }
            return statuses
        }
        #expect(try await statuses() == [200, 403, 403, 403])
        #expect(engine.accessRecords.version == other.engine.accessRecords.version)
        engine.real.publication.publish(try other.engine.real.publication.view())
        #expect(try await statuses() == [403, 403, 403, 200])
    }

    @Test(
        "An upload that changes overtake is stored exactly if it is still allowed", arguments: [false, true], [0, 4, 9])
    func overtakenUpload(isRevoked: Bool, ownChangeCount: UInt64) async throws {
        let service = service()
        #expect(try await send(.PUT, "/bucket", by: TestSigner(), to: service).status == 200)
        let ann = try await makeUser("ann", service)
        let policy = "UserName=ann&PolicyArn=arn:aws:iam::aws:policy/readwrite"
        #expect(try await perform("Action=AttachUserPolicy&\(policy)", to: service).status == 200)
        let attempts = Mutex<UInt64>(0)
        let change: @Sendable () async -> Void = {
            let attempt = attempts.withLock { count in
                count += 1
                return count
            }
            var call = isRevoked ? "DetachUserPolicy&\(policy)" : "CreateUser&UserName=u\(attempt)"
            if attempt <= ownChangeCount { call = "UpdateUser&UserName=ann&NewPath=/p\(attempt)/" }
            let status = try? await perform("Action=" + call, to: service).status
            #expect(status == 200)
        }
        engine.state.withLock { $0.beforeNamingBody = change }
        defer { engine.state.withLock { $0.beforeNamingBody = nil } }
        let headers = try ann.sign(.PUT, "/bucket/a", headers: ["Content-Length": "200000"], payload: "UNSIGNED-PAYLOAD")
        let body = ScriptedBody([[UInt8](repeating: 1, count: 200_000)]) {}
        let response = await service.respond(
            to: HTTPRequest(
                method: .PUT, target: "/bucket/a", headers: headers, body: .streamed(body), remoteAddress: nil, isSecure: false,
                eventLoop: MultiThreadedEventLoopGroup.singleton.any()))
        #expect(response.status == (isRevoked ? .forbidden : .ok))
        try await engine.expectBodies(isRevoked ? 0 : 1)
    }

    @Test("A copy keeps its bytes through a change of its source's policy, if that still allows it", arguments: [false, true])
    func overtakenCopy(isRevoked: Bool) async throws {
        let (service, root) = (service(), TestSigner())
        for target in ["/source", "/bucket"] { #expect(try await send(.PUT, target, by: root, to: service).status == 200) }
        #expect(try await send(.PUT, "/source/a", String(repeating: "x", count: 200_000), by: root, to: service).status == 200)
        let resource = "arn:aws:s3:::source/" + (isRevoked ? "a" : "b")
        let policy = #"{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"\#(resource)"}}"#
        let change: @Sendable () async -> Void = {
            engine.state.withLock { $0.beforeNamingBody = nil }
            let changed = try? await send(.PUT, "/source?policy", policy, by: TestSigner(), to: service).status
            let deleted = try? await send(.DELETE, "/source/a", by: TestSigner(), to: service).status
            #expect(changed == 204 && deleted == 204)
        }
        engine.state.withLock { $0.beforeNamingBody = change }
        let copy = try await send(.PUT, "/bucket/a", headers: ["x-amz-copy-source": "source/a"], by: root, to: service)
        #expect(copy.status == (isRevoked ? 403 : 200))
        try await engine.expectBodies(isRevoked ? 0 : 1)
    }

    @Test("An editor that has stopped loses its place in the account's queue")
    func stoppedEditor() async throws {
        let key = AccountID(of: TestSigner.owner).text + "/editors"
        try await engine.write(ChangeAccess(expected: nil, changes: [AccessChange(key: key, value: Array(0...7))]))
        #expect(try await perform("Action=CreateUser&UserName=ann", to: service()).status == 200)
        #expect(engine.accessRecords[key] == nil)
    }

    @Test("An editor whose every write takes seconds keeps its turn")
    func slowEditor() async throws {
        let (slow, fast) = (service(), service())
        let rivals = Mutex<[Task<UInt?, Never>]>([])
        let lag: @Sendable () async -> Void = {
            let count = rivals.withLock { $0.count }
            if count == 10 { return }
            let rival = Task<UInt?, Never> { try? await perform("Action=CreateUser&UserName=u\(count)", to: fast).status }
            rivals.withLock { $0.append(rival) }
            try? await Task.sleep(for: .milliseconds(3300))
        }
        engine.state.withLock { $0.beforeChanging = (AccountID(of: TestSigner.owner).text + "/name/user/ann", lag) }
        defer { engine.state.withLock { $0.beforeChanging = nil } }
        #expect(try await perform("Action=CreateUser&UserName=ann", to: slow).status == 200)
        let started = rivals.withLock { $0 }
        #expect((1..<10).contains(started.count))
        for rival in started { #expect(await rival.value == 200) }
    }

    @Test("An admitted request goes on when its bucket's rules are not in the cache")
    func evictedRules() async throws {
        let (admitting, empty) = (service(), service())
        let policy = """
            {"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObjectTagging","Resource":"arn:aws:s3:::bucket/closed"}}
            """
        #expect(try await send(.PUT, "/bucket", by: TestSigner(), to: admitting).status == 200)
        #expect(try await send(.PUT, "/bucket?policy", policy, by: TestSigner(), to: admitting).status == 204)
        let listing = try await admitting.operations.access.admitted(
            ClientRequest(
                .listObjectsV2, bucket: "bucket", key: [],
                by: S3Identity(accessKey: TestSigner.accessKey, owner: TestSigner.owner),
                from: RequestOrigin(address: nil, isSecure: false), nowMilliseconds: TestSigner.nowMilliseconds))
        for key in ["open", "closed"] {
            let isAllowed = try empty.operations.access.mayReadTags(of: Array(key.utf8), nil, by: listing)
            #expect(isAllowed == (key == "open"))
        }
    }

    @Test("An upload that outlives its key is not stored", arguments: [10, 200_000])
    func longUpload(byteCount: Int) async throws {
        let service = service()
        #expect(try await send(.PUT, "/bucket", by: TestSigner(), to: service).status == 200)
        let ann = try await makeUser("ann", service)
        let attach = "Action=AttachUserPolicy&UserName=ann&PolicyArn=arn:aws:iam::aws:policy/readwrite"
        #expect(try await perform(attach, to: service).status == 200)
        let key = "UserName=ann&AccessKeyId=\(ann.accessKey)"
        let replacement = ["Action=DeleteAccessKey&\(key)", "Action=CreateAccessKey&\(key)&SecretAccessKey=another-secret"]
        // The last one begins while the key is there, and ends when it has another secret.
        for calls in [[], replacement] {
            let headers = try ann.sign(
                .PUT, "/bucket/a", headers: ["Content-Length": "\(byteCount)"], payload: "UNSIGNED-PAYLOAD")
            let body = ScriptedBody([[UInt8](repeating: 1, count: byteCount)]) {
                for call in calls {
                    let status = try? await perform(call, to: service).status
                    #expect(status == 200)
                }
            }
            let response = await service.respond(
                to: HTTPRequest(
                    method: .PUT, target: "/bucket/a", headers: headers, body: .streamed(body), remoteAddress: nil,
                    isSecure: false,
                    eventLoop: MultiThreadedEventLoopGroup.singleton.any()))
            #expect(response.status == (calls.isEmpty ? .ok : .forbidden))
        }
        try await engine.expectBodies(byteCount > 100_000 ? 1 : 0)
    }
}
