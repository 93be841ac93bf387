import Authorization
import Testing

@Suite("Requests that share a decision")
struct ClientRequestTests {
    @Test("A new field of a request must be added to differsOnlyInKey, unless no decision depends on it")
    func fields() {
        let request = ClientRequest(
            .putObject, bucket: "bucket", key: [], by: .anonymous, from: RequestOrigin(address: nil, isSecure: false),
            nowMilliseconds: 0)
        #expect(Mirror(reflecting: request).children.count == 30)
    }
}
