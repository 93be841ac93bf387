import LogTestKit
import NIOHTTP1
import ReplicaCore
import Testing

@Suite("Earlier clients verify by GET")
struct VerifyByGetTests {
    static let browser = ("User-Agent", "Mozilla/5.0")
    static let requests: [([(String, String)], Bool)] = [
        ([], true), ([("User-Agent", "curl/8")], true), ([browser, ("Sec-Fetch-Site", "none")], true),
        ([browser, ("Sec-Fetch-Site", "same-origin")], true), ([browser, ("Referer", "http://127.0.0.1:9100/")], true),
        ([browser, ("Authorization", "Bearer x")], true),
        ([browser], false), ([browser, ("Sec-Fetch-Site", "cross-site")], false),
        ([browser, ("Sec-Fetch-Site", "same-site")], false), ([("Origin", "http://other.example")], false),
        ([("Origin", "null")], false), ([("Referer", "http://127.0.0.1:9100.other.example/")], false),
    ]

    @Test("It is carried out unless a browser may have sent it for another site", arguments: requests)
    func crossSite(headers: [(String, String)], isCarriedOut: Bool) async {
        let bench = OperationBench(credentials: OperationBench.credentials(nil, loopback: true))
        let answer = await bench.ask(.GET, "/metadata/verify", headers: HTTPHeaders(headers), token: nil)
        #expect(bench.cluster.commands == (isCarriedOut ? [.verify] : []))
        #expect((answer.code == "CrossSiteRequest") == !isCarriedOut)
    }

    @Test("The cause of a 500 is logged, and not again for each request")
    func cause() async {
        // The cluster of the bench answers `done`, which is no comparison.
        let bench = OperationBench()
        for _ in 1...3 { #expect(await bench.ask(.GET, "/metadata/verify").status == 500) }
        #expect(bench.log.lines.count { $0.contains("The verification returned an unexpected result") } == 1)
    }
}
