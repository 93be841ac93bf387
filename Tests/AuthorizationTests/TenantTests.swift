import AccessPolicy
import Authorization
import Fairness
import MetadataState
import Testing

@Suite("Tenants, and what they are told of overload")
struct TenantTests {
    @Test("A session counts towards the role or user behind it")
    func sessions() {
        let prefix = "arn:aws:iam::111122223333:"
        let kinds: [Principal.Kind] = [
            .user, .roleSession(role: prefix + "role/jobs/backup"),
            .federatedUser(issuerARN: prefix + "user/bob", issuerID: "B"),
            .federatedUser(issuerARN: prefix + "root", issuerID: "R"), .root,
        ]
        let labels = kinds.map { Tenant(Principal(kind: $0, arn: prefix + "user/staff/ann", userID: "A"))?.label }
        #expect(labels == ["user:ann", "role:backup", "user:bob", nil, nil])
    }

    @Test("Anonymous callers are one tenant for each valid bucket name")
    func anonymous() {
        #expect(S3Identity.anonymous.tenant(bucket: "photos").label == "bucket:photos")
        #expect(S3Identity.anonymous.tenant(bucket: "no\nname").label == "bucket:*")
    }

    @Test("Only requests that should all take equally long are timed")
    func timed() {
        func work(_ operation: S3Operation, read: ReadOptions = .linearizable, byteCount: UInt64 = 0) -> TimedWork? {
            let origin = RequestOrigin(address: nil, isSecure: false)
            var request = ClientRequest(operation, bucket: "photos", key: [], by: .anonymous, from: origin, nowMilliseconds: 0)
            request.read = read
            return request.timedWork(byteCount: byteCount)
        }
        #expect([work(.getObject), work(.getObject, read: .eventual), work(.listObjectsV2)] == [.read, nil, nil])
        #expect([work(.putObject), work(.putObject, byteCount: 1 << 20)] == [.write, nil])
    }

    @Test("An overloaded replica does not blame the quorum")
    func overloaded() {
        let error = S3Error(EngineError.overloaded)
        #expect(error.code == "SlowDown" && error.headers == [S3Error.Detail("Retry-After", "1")])
        #expect(error.message.hasPrefix("The server is overloaded.") && !error.isOutcomeUnknown)
    }
}
