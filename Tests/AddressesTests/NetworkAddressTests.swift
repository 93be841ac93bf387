import Addresses
import NIOCore
import Testing

@Suite("An address is read")
struct NetworkAddressTests {
    @Test(
        "Hosts, IPv4, IPv6 and every interface",
        arguments: [
            ("localhost:80", "localhost", 80, "localhost:80"), ("127.0.0.1:0", "127.0.0.1", 0, "127.0.0.1:0"),
            ("[::1]:9000", "::1", 9000, "[::1]:9000"), (":9000", "any", 9000, "any:9000"),
            ("a-b.c_d:65535", "a-b.c_d", 65_535, "a-b.c_d:65535"),
        ])
    func good(text: String, host: String, port: Int, written: String) throws {
        let address = try NetworkAddress(parsing: text, emptyHost: "any")
        #expect(address == NetworkAddress(host: host, port: port))
        #expect(address.description == written)
    }

    @Test(
        "Anything else is refused with a reason",
        arguments: [
            ("", "no port"), ("localhost", "no port"), ("localhost:", "no port number"), ("localhost:http", "no port number"),
            ("localhost:-1", "no port number"), ("localhost:65536", "above 65535"), ("::1:9000", "needs brackets"),
            ("[::1:9000", "not closed"),
            ("[]:1", "not closed"), ("[host]:1", "no IPv6 address"), ("[::１]:1", "no IPv6 address"), ("a b:1", "no host name"),
            ("http://a:1", "without http://"),
            ("host:99999999999999999999", "no port number"), ("a/b:1", "without a path"), ("a*b:1", "no host name"),
            ("héllo:1", "no host name"),
        ])
    func bad(text: String, reason: String) {
        do throws(AddressProblem) {
            let address = try NetworkAddress(parsing: text, emptyHost: "any")
            Issue.record("\(text) became \(address)")
        } catch {
            #expect(error.description.contains(reason))
        }
    }

    @Test("Where a connection comes from is written alike", arguments: ["10.0.0.1:80", "[::1]:7000"])
    func connections(text: String) throws {
        let address = try NetworkAddress(ofPeer: text)
        #expect(NetworkAddress.text(try SocketAddress(ipAddress: address.host, port: address.port)) == text)
        #expect(NetworkAddress.text(nil) == "unknown")
    }

    @Test("An empty host is refused where it has no meaning")
    func emptyHost() {
        #expect(throws: AddressProblem.self) { try NetworkAddress(parsing: ":7000", emptyHost: nil) }
    }

    @Test(
        "Where other nodes reach one is a host and a port",
        arguments: [
            ("host:7000", true), ("10.0.0.1:1", true), ("[::1]:65535", true), ("a-b.c_d:80", true), ("host", false),
            (":7000", false), ("host:0", false), ("host:+1", false), ("[::1:1", false), ("hö:1", false),
            (String(repeating: "a", count: 254) + ":1", false), (String(repeating: "a", count: 253) + ":1", true),
        ])
    func peers(text: String, isOne: Bool) {
        #expect(((try? NetworkAddress(ofPeer: text)) != nil) == isOne)
    }
}
