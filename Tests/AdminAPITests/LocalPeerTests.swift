import AdminAPI
import Foundation
import NIOCore
import NIOHTTP1
import Testing

@Suite("Without a token, the kernel must vouch for the caller")
struct LocalPeerTests {
    @Test("An unknown caller and another user are refused", arguments: [nil, 4_000_000] as [UInt32?])
    func strangers(user: UInt32?) async {
        let peer = user.map { LocalPeer(user: $0, port: 9100) }
        let bench = OperationBench(credentials: OperationBench.credentials(nil, loopback: true, peer: peer))
        let answer = await bench.ask(.GET, "/metadata/lag", token: nil)
        #expect(answer.status == 403 && answer.code == "CredentialsRequired")
    }

    /// The client is 127.0.0.1:40000, and the server 127.0.0.1:9100.
    static let sockets: [(ends: String, state: String, inode: Int, counts: Bool)] = [
        ("0100007F:9C40 0100007F:238C", "01", 77, true), ("0100007F:9C40 0100007F:238C", "05", 77, true),
        // Closed by its process, in TIME_WAIT, and not connected yet.
        ("0100007F:9C40 0100007F:238C", "05", 0, false), ("0100007F:9C40 0100007F:238C", "06", 0, false),
        ("0100007F:9C40 0100007F:238C", "02", 77, false),
        // The server's own end, and a connection from the same port to another address.
        ("0100007F:238C 0100007F:9C40", "01", 77, false), ("0100007F:9C40 0200007F:238C", "01", 77, false),
    ]

    @Test("Only the open socket with both addresses counts", arguments: sockets)
    func table(ends: String, state: String, inode: Int, counts: Bool) throws {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let line = "   3: \(ends) \(state) 00000000:00000000 00:00000000 00000000     0        0 \(inode) 1 0 20 4 30 10 -1\n"
        try Data(line.utf8).write(to: directory.appendingPathComponent("tcp"))
        let client = try SocketAddress(ipAddress: "127.0.0.1", port: 40000)
        let server = try SocketAddress(ipAddress: "127.0.0.1", port: 9100)
        let expected: UInt32? = counts ? 0 : nil
        #expect(SocketTable.owner(of: client, to: server, in: directory.path) == expected)
    }
}
