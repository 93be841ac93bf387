import AsyncHTTPClient
import Hummingbird
import RustFSMetadata

/// A web service that keeps notes in the engine, and a client that calls it over loopback: `notes DIRECTORY`, which is empty or missing.
@main
struct Notes {
    static let noteBytesMax = 64 << 10

    static func main() async throws {
        guard CommandLine.arguments.count == 2 else { return print("usage: notes DIRECTORY") }
        var configuration = EngineConfiguration(directory: CommandLine.arguments[1])
        configuration.logger.logLevel = .error
        let engine = try await LocalMetadataEngine(configuration)
        try await engine.createBucket("notes")

        // Port 0 selects a free port, which is known once the server listens.
        let (ports, portReport) = AsyncStream.makeStream(of: Int.self)
        let application = Application(
            router: router(for: engine), configuration: .init(address: .hostname("127.0.0.1", port: 0)),
            onServerRunning: { channel in portReport.yield(channel.localAddress?.port ?? 0) }, logger: configuration.logger)
        let server = Task {
            defer { portReport.finish() }
            try await application.run()
        }
        guard let port = await ports.first(where: { @Sendable _ in true }) else { return try await server.value }

        let url = "http://127.0.0.1:\(port)/notes/shopping"
        try await get(url)
        try await put("bread and olives", at: url)
        try await get(url)

        server.cancel()
        _ = await server.result
        await engine.close()
    }

    static func router(for engine: LocalMetadataEngine) -> Router<BasicRequestContext> {
        let router = Router()
        router.put("notes/:name") { request, context -> HTTPResponse.Status in
            let text = try await request.body.collect(upTo: noteBytesMax)
            try await engine.putObject(context.parameters.require("name"), in: "notes", .bytes(Array(text.readableBytesView)))
            return .created
        }
        router.get("notes/:name") { _, context -> ByteBuffer in
            do {
                let body = try await engine.getObject(context.parameters.require("name"), in: "notes").body
                guard case .bytes(let bytes) = body else { throw HTTPError(.notFound) }
                return ByteBuffer(bytes: bytes)
            } catch let error as MetadataError where error.code == .noSuchKey {
                throw HTTPError(.notFound)
            }
        }
        return router
    }

    static func put(_ text: String, at url: String) async throws {
        var request = HTTPClientRequest(url: url)
        request.method = .PUT
        request.body = .bytes(ByteBuffer(string: text))
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(30))
        print("PUT \(response.status.code)")
    }

    static func get(_ url: String) async throws {
        let response = try await HTTPClient.shared.execute(HTTPClientRequest(url: url), timeout: .seconds(30))
        let text = String(buffer: try await response.body.collect(upTo: noteBytesMax))
        print("GET \(response.status.code) \(text.debugDescription)")
    }
}
