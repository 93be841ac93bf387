import Glibc
import HTTP1Server
import NIOCore
import NIOHTTP1
import NIOSSL
import ServerTestKit
import TLSCertificates
import Testing

@Suite(.timeLimit(.minutes(1))) struct TLSTests {
    /// A directory of its own with the certificate and the key in it, removed afterwards.
    private func withFiles(_ body: (_ certificate: String, _ key: String) async throws -> Void) async throws {
        var template = Array("/tmp/http-server-tls-XXXXXX".utf8CString)
        let directory = try #require(unsafe mkdtemp(&template).map { unsafe String(cString: $0) })
        let paths = (certificate: "\(directory)/certificate.pem", key: "\(directory)/key.pem")
        defer {
            unsafe unlink(paths.certificate)
            unsafe unlink(paths.key)
            unsafe rmdir(directory)
        }
        for (path, text) in [(paths.certificate, TestCertificate.certificatePEM), (paths.key, TestCertificate.keyPEM)] {
            let file = unsafe try #require(unsafe fopen(path, "w"))
            unsafe fputs(text, file)
            unsafe fclose(file)
        }
        try await body(paths.certificate, paths.key)
    }

    @Test("Requests and large bodies pass over TLS, and the handler knows it")
    func roundTrip() async throws {
        try await withFiles { certificate, key in
            let tls = try HTTPServerConfiguration.tls(TLSFiles(.s3, certificate: certificate, key: key).load())
            try await withServer(
                { $0.tls = tls },
                answer: { request in
                    if request.target == "/malformed" { return .text("") }
                    let body = (try? await collect(request.body)) ?? ByteBuffer()
                    var response = HTTPResponse(
                        status: .ok, headers: ["X-Secure": "\(request.isSecure)"], body: .bytes(body))
                    response.closesConnection = request.target == "/close"
                    return response
                }
            ) { _, port in
                var configuration = TLSConfiguration.makeClientConfiguration()
                configuration.trustRoots = .certificates(
                    try NIOSSLCertificate.fromPEMBytes(Array(TestCertificate.certificatePEM.utf8)))
                let context = try NIOSSLContext(configuration: configuration)
                let client = try await RawClient(port: port, tls: context)
                for byteCount in [10, 3_000_000] {
                    let body = ByteBuffer(repeating: 5, count: byteCount)
                    try await client.send("PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: \(byteCount)\r\n\r\n")
                    try await client.send(body)
                    let response = try await client.receiveResponse()
                    #expect(response.headers["X-Secure"] == ["true"])
                    #expect(response.body == body)
                }
                try await client.send("GET /close HTTP/1.1\r\nHost: h\r\n\r\n")
                #expect(try await client.receiveResponse().headers["Connection"] == ["close"])
                #expect(await client.receiveToEnd() == "")

                let strange = try await RawClient(port: port, tls: context)
                try await strange.send("\u{1}\u{2}\r\n\r\n")
                #expect(try await strange.receiveResponse().status == 400)
                #expect(await strange.receiveToEnd() == "")

                // Plain HTTP on a TLS port, and a handshake that never comes to an end, hurt nobody.
                let plain = try await RawClient(port: port)
                try await plain.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
                let answer = await plain.receiveToEnd()
                #expect(
                    answer.hasPrefix("HTTP/1.1 400 ")
                        && answer.hasSuffix("The client sent an HTTP request to an HTTPS server.\n"))
                try await RawClient(port: port, tls: context).send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
            }
        }
    }

    @Test("After a renewal newcomers are shown the new certificate, and open connections go on")
    func renewal() async throws {
        func client(_ port: Int, trusting certificatePEM: String) async throws -> RawClient {
            var configuration = TLSConfiguration.makeClientConfiguration()
            configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(Array(certificatePEM.utf8)))
            return try await RawClient(port: port, tls: try NIOSSLContext(configuration: configuration))
        }
        try await withFiles { certificate, key in
            let tls = try HTTPServerConfiguration.tls(TLSFiles(.s3, certificate: certificate, key: key).load())
            try await withServer({ $0.tls = tls }, answer: { _ in .text("x") }) { server, port in
                let open = try await client(port, trusting: TestCertificate.certificatePEM)
                try await open.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
                #expect(try await open.receiveResponse().status == 200)
                try server.renewTLS(
                    .makeServerConfiguration(
                        certificateChain: try NIOSSLCertificate.fromPEMBytes(Array(TestCertificate.nextCertificatePEM.utf8))
                            .map { .certificate($0) },
                        privateKey: .privateKey(
                            try NIOSSLPrivateKey(bytes: Array(TestCertificate.nextKeyPEM.utf8), format: .pem))))
                let newcomer = try await client(port, trusting: TestCertificate.nextCertificatePEM)
                for connection in [newcomer, open] {
                    try await connection.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
                    #expect(try await connection.receiveResponse().status == 200)
                    try await connection.close()
                }
            }
        }
    }

    /// The suite's time limit is shorter than the time that a client has to read what is sent to it.
    @Test("A client that never ends its handshake makes way at once when all places are taken")
    func eviction() async throws {
        try await withFiles { certificate, key in
            let tls = try HTTPServerConfiguration.tls(TLSFiles(.s3, certificate: certificate, key: key).load())
            try await withServer(
                {
                    $0.tls = tls
                    $0.limits.connectionCountMax = 2
                    $0.timeouts.head = .seconds(600)
                }, answer: { _ in .text("x") }
            ) { server, port in
                var silent: [RawClient] = []
                for count in 1...2 {
                    silent.append(try await RawClient(port: port))
                    try await waitUntil { server.statistics.connectionsOpen == count }
                }
                let newcomer = try await RawClient(port: port, from: "127.0.0.2")
                #expect(await silent[0].receiveToEnd() == "")
                #expect(server.statistics.connectionsEvicted == 1)
                try await newcomer.close()
            }
        }
    }

    @Test("An unusable certificate or key names its file")
    func errors() async throws {
        try await withFiles { certificate, key in
            for (certificateFile, keyFile, blamed) in [
                ("/nonexistent.pem", key, "/nonexistent.pem"), (certificate, "/nonexistent.pem", "/nonexistent.pem"),
                (certificate, certificate, certificate), (key, key, key),
            ] {
                let problem = #expect(throws: TLSFiles.Problem.self) {
                    try TLSFiles(.s3, certificate: certificateFile, key: keyFile).load()
                }
                #expect(problem?.file.path == blamed)
            }
        }
    }
}
