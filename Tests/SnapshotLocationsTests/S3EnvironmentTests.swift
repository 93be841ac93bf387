import Addresses
import SnapshotLocations
import Testing

@Suite("The variables for S3 locations")
struct S3EnvironmentTests {
    private static let amazon = "https://s3.eu-west-1.amazonaws.com"

    @Test(
        "A token goes to the server that is named for it, and to AWS only for a location there",
        arguments: [
            (amazon, ["AWS_ENDPOINT_URL_STS": "http://sts:80/a\n", "AWS_ENDPOINT_URL": "http://all"], "http://sts:80/a"),
            ("http://s3", ["AWS_ENDPOINT_URL": "http://all"], "http://all"),
            (amazon, [:], "https://sts.eu-west-1.amazonaws.com"),
            (amazon, ["AWS_ENDPOINT_URL": amazon], "https://sts.eu-west-1.amazonaws.com"),
            ("https://s3.cn-north-1.amazonaws.com.cn", [:], "https://sts.eu-west-1.amazonaws.com.cn"),
            ("https://s3.example.com", [:], nil), ("https://s3.notamazonaws.com", [:], nil),
            ("https://s3-1.eu-west-1.elb.amazonaws.com", [:], nil), (amazon, ["AWS_ENDPOINT_URL_STS": "sts"], nil),
        ] as [(String, [String: String], String?)])
    func tokenService(server: String, variables: [String: String], expected: String?) throws {
        let url = try ServiceURL(s3Endpoint: server)
        #expect((try? S3Environment(variables).tokenService(for: url, region: "eu-west-1"))?.description == expected)
    }

    @Test("The proxy is used except for loopback and the listed hosts")
    func proxy() throws {
        var configured = OutboundPolicy()
        configured.proxy = try ProxyURL("http://configured:1")
        func proxy(_ host: String, _ variables: [String: String]) throws -> String? {
            let policy = try S3Environment(variables).outboundPolicy(over: configured)
            return policy.proxy(for: try ServiceURL(s3Endpoint: "http://\(host)").address)?.description
        }
        let variables = ["RUSTFS_PROXY": "http://me:secret@proxy:3128\n", "RUSTFS_NO_PROXY": "10.0.0.1, .near.test"]
        #expect(try proxy("far.test", variables) == "http://proxy:3128")
        for host in ["s3.near.test", "10.0.0.1", "localhost", "127.0.0.1"] { #expect(try proxy(host, variables) == nil) }
        #expect(try proxy("far.test", ["RUSTFS_PROXY": "", "HTTPS_PROXY": "http://other:1"]) == "http://configured:1")
        for wrong in [["RUSTFS_PROXY": "socks5://me:secret@proxy:1"], ["RUSTFS_NO_PROXY": "10.0.0.0/8"]] {
            let error = #expect(throws: TransferError.self) { try proxy("far.test", wrong) }
            #expect(error?.description.contains(wrong.keys.joined()) == true && error?.description.contains("secret") == false)
        }
    }
}
