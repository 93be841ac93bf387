import Authorization
import NIOHTTP1
import S3API
import Synchronization
import Testing

/// A verifier that has seen a client before does not parse its header again. That must change no answer.
@Suite("A verifier that knows a client judges its requests like one that does not")
struct KnownSignatureTests {
    private static let target = "/bucket/folder/key%20one"
    private static let fields: HTTPHeaders = ["Content-Type": "text/plain", "x-amz-meta-a": "b", "Content-MD5": "x"]

    private struct Judgement: Equatable {
        var accessKey: String?
        var payload: PayloadHash?
        var seed: [UInt8]?
        var scope: SigningScope?
        var timestamp: String?
        var error: String?
    }

    private func judge(
        _ verifier: SignatureVerifier, _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders,
        now: UInt64 = TestSigner.nowMilliseconds
    ) -> Judgement {
        do throws(S3Error) {
            let signature = try verifier.verify(
                method: method, target: S3Target(parsing: target), headers: headers, nowMilliseconds: now)
            return Judgement(
                accessKey: signature.identity.accessKey, payload: signature.payloadHash,
                seed: signature.chunkSigning?.seedSignature, scope: signature.chunkSigning?.scope,
                timestamp: signature.chunkSigning?.timestamp)
        } catch { return Judgement(error: error.code) }
    }

    /// By a verifier that has seen a request of the same form, and by one that has seen none.
    private func judgements(
        _ method: HTTPMethod, _ target: String, _ headers: HTTPHeaders, now: UInt64 = TestSigner.nowMilliseconds
    ) throws -> (known: Judgement, unknown: Judgement) {
        let verifier = TestSigner.verifier()
        let earlier = try TestSigner().sign(.PUT, "/bucket/earlier", headers: Self.fields)
        #expect(judge(verifier, .PUT, "/bucket/earlier", earlier).error == nil)
        return (
            judge(verifier, method, target, headers, now: now), judge(TestSigner.verifier(), method, target, headers, now: now)
        )
    }

    @Test(
        "What is signed is accepted, and says the same of the body",
        arguments: [TestSigner.emptyHash, "UNSIGNED-PAYLOAD", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"],
        [target, "/bucket/", "/bucket/a//b", "/bucket/key?partNumber=1&uploadId=u"])
    func accepted(_ payload: String, _ target: String) throws {
        let headers = try TestSigner().sign(.PUT, target, headers: Self.fields, payload: payload)
        let (known, unknown) = try judgements(.PUT, target, headers)
        #expect(known == unknown)
        #expect(known.accessKey == TestSigner.accessKey && known.error == nil)
    }

    @Test("A header that the earlier requests did not sign must be signed")
    func unsigned() throws {
        for name in ["x-amz-acl", "X-Amz-Meta-B", "x-amz-security-token", "X-Rustfs-Write-Consistency"] {
            var headers = try TestSigner().sign(.PUT, Self.target, headers: Self.fields)
            headers.add(name: name, value: "c")
            let (known, unknown) = try judgements(.PUT, Self.target, headers)
            #expect(known == unknown, "\(name)")
            #expect(known.error != nil, "\(name)")
        }
    }

    @Test(
        "What was changed is refused with the same error",
        arguments: ["host", "content-type", "x-amz-meta-a", "x-amz-date", "x-amz-content-sha256", "authorization"])
    func changed(_ name: String) throws {
        let signed = try TestSigner().sign(.PUT, Self.target, headers: Self.fields)
        let value = try #require(signed.first(name: name))
        for change in ["\(value.dropLast())0", "", value + " ", "UNSIGNED-PAYLOAD"] where change != value {
            var headers = signed
            headers.replaceOrAdd(name: name, value: change)
            let (known, unknown) = try judgements(.PUT, Self.target, headers)
            #expect(known == unknown, "\(name): \(change)")
        }
        var headers = signed
        headers.remove(name: name)
        var (known, unknown) = try judgements(.PUT, Self.target, headers)
        // Without the header the request is anonymous, which is no error of the signature.
        #expect(known == unknown && (known.error != nil || name == "authorization"))
        headers = signed
        headers.add(name: name, value: value)
        (known, unknown) = try judgements(.PUT, Self.target, headers)
        #expect(known == unknown)
    }

    @Test(
        "What stands in the place of the signature is read as a parser reads it",
        arguments: [",", " ", ", Credential=x", ",a=b", "G", "é"])
    func tail(_ end: String) throws {
        var headers = try TestSigner().sign(.PUT, Self.target, headers: Self.fields)
        let value = try #require(headers.first(name: "authorization"))
        headers.replaceOrAdd(name: "authorization", value: value.dropLast(end.utf8.count) + end)
        let (known, unknown) = try judgements(.PUT, Self.target, headers)
        #expect(known == unknown && known.error != nil)
    }

    /// One access key, which needs the token "valid".
    private final class Session: RecordedCredentials {
        let secretKey = Mutex(TestSigner.secretKey)

        func renewed(_ recorded: RecordedCaller, accessKey: String, nowMilliseconds: UInt64) -> RecordedCaller { recorded }

        func credential(accessKey: String, token: String?, nowMilliseconds: UInt64) -> S3Credential? {
            guard token == "valid" else { return nil }
            return S3Credential(accessKey: accessKey, secretKey: secretKey.withLock { $0 }, owner: TestSigner.owner)
        }
    }

    @Test("Token and secret are those of now, not those of the earlier request")
    func credentials() throws {
        let session = Session()
        var store = S3CredentialStore([])
        store.recorded = session
        let verifier = SignatureVerifier(region: "us-east-1", credentials: store)
        func error(secretKey: String = TestSigner.secretKey, token: String = "valid") throws -> String? {
            let headers = try TestSigner(secretKey: secretKey).sign(.GET, Self.target, headers: ["x-amz-security-token": token])
            return judge(verifier, .GET, Self.target, headers).error
        }
        #expect(try error() == nil)
        #expect(try error(token: "other") == "InvalidToken")
        session.secretKey.withLock { $0 = "new" }
        #expect(try error() == "SignatureDoesNotMatch")
        #expect(try error(secretKey: "new") == nil)
        #expect(try error() == "SignatureDoesNotMatch")
    }

    @Test("Method, path and time are covered")
    func requestLine() throws {
        let headers = try TestSigner().sign(.PUT, Self.target, headers: Self.fields)
        let day: UInt64 = 86_400_000
        for (method, target, now): (HTTPMethod, String, UInt64) in [
            (.GET, Self.target, 0), (.PUT, "/bucket/folder/key", 0), (.PUT, Self.target + "?acl", 0), (.PUT, Self.target, day),
        ] {
            let (known, unknown) = try judgements(method, target, headers, now: TestSigner.nowMilliseconds + now)
            #expect(known == unknown && known.error != nil, "\(method) \(target) \(now)")
        }
    }
}
