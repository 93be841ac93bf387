import AdminAPI
import LogTestKit
import NIOHTTP1
import Testing

/// A page that sent requests in a loop wrote a line for each into the log.
@Suite("The audit has all that is done, and no web page fills it")
struct AuditTests {
    private static var local: OperationBench {
        OperationBench(credentials: OperationBench.credentials(nil, loopback: true))
    }

    /// What a page can have a browser send without asking, and what comes of it.
    static let requests: [(method: HTTPMethod, path: String, host: String, status: Int)] = [
        (.POST, "/metadata/verify", "127.0.0.1:9100", 415), (.POST, "/metadata/verify", "evil.example:9100", 421),
        (.GET, "/metadata/lag", "127.0.0.1:9100", 200), (.GET, "/metrics", "evil.example:9100", 421),
    ]

    @Test(
        "What is refused without credentials, or only reads, has one line, and the next one counts the others",
        arguments: requests)
    func pages(method: HTTPMethod, path: String, host: String, status: Int) async {
        let bench = Self.local
        for _ in 1...50 {
            let headers: HTTPHeaders = ["Content-Type": "text/plain"]
            let answer = await bench.ask(method, path, headers: headers, token: nil, hosts: [host])
            #expect(answer.status == status)
        }
        #expect(bench.log.count("administration") == 1)
        #expect(bench.log.count(path) == 1)
        // Whoever wonders why nothing is answered finds the host to name in admin.hosts.
        #expect(bench.log.count("evil.example:9100") == (status == 421 ? 1 : 0))
        _ = await bench.ask(.GET, "/version", token: nil, hosts: ["another.example"])
        if path != "/metrics" { #expect(bench.log.lines.last?.contains("\"left_out\": 49") == true, "\(bench.log.lines)") }
    }

    @Test("Every command has its line, and every call with credentials")
    func commands() async {
        let bench = Self.local
        for _ in 1...5 { #expect(await bench.ask(.POST, "/metadata/verify", body: "{}", token: nil).status != 415) }
        #expect(bench.log.lines.count { $0.hasPrefix("administration") && $0.contains("verify") } == 5)
        let remote = OperationBench()
        for _ in 1...5 { _ = await remote.ask(.GET, "/metadata/lag") }
        #expect(remote.log.count("by") == 5 && remote.log.count("left_out") == 0)
    }
}
