import GRPCServer
import HTTP1Server
import Logging
import NIOCore
import NIOHTTP2
import NIOPosix
import ServerTestKit
import SwiftProtobuf
import Testing

@Suite(.timeLimit(.minutes(1))) struct StopTests {
    @Test("Calls in flight finish, endless ones are ended, and newcomers are refused")
    func graceful() async throws {
        let (started, release) = (Counter(), Gate())
        let methods: [String: GRPCMethod] = [
            "Slow": .unary { (text: Text, _) in
                GRPCReply<Text>.later {
                    started.increment()
                    await release.wait()
                    return text
                }
            },
            "Watch": GRPCMethod.serverStream { (text: Text, _, writer) in
                try await writer.write(text)
                started.increment()
                try await Task.sleep(for: .seconds(300))
            }.endless,
        ]
        try await withServer({ _ in }, methods) { server, port in
            let (client, idle) = (try await TestClient(port: port), try await TestClient(port: port))
            #expect(try await idle.call("/test.Test/Echo", "x").texts == ["x"])
            var ids = [client.open("/test.Test/Slow"), client.open("/test.Test/Watch")]
            for id in ids { try client.send(TestClient.framed("x"), on: id, endStream: true) }
            try await waitUntil { started.count == 2 }
            async let stopped: Void = server.stop(gracefully: .seconds(30))
            await idle.receiveToEnd()
            #expect(idle.goAway == .noError)
            ids.reverse()
            #expect(await client.answer(to: ids[0]).status == 14)
            release.open()
            #expect(try await client.answer(to: ids[1]).texts == ["x"])
            await client.receiveToEnd()
            await stopped
            await #expect(throws: (any Error).self) { try await TestClient(port: port) }
        }
    }

    @Test("What does not finish in time is cancelled, and not said to be undone")
    func abandoned() async throws {
        let (started, cancelled) = (Counter(), Counter())
        let method = GRPCMethod.unary { (_: Text, _) in
            GRPCReply<Text>.later {
                started.increment()
                try await sleepUntilCancelled(cancelled)
                return Text()
            }
        }
        try await withServer({ _ in }, ["Sleep": method]) { server, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Sleep")
            try client.send(TestClient.framed(""), on: id, endStream: true)
            try await waitUntil { started.count == 1 }
            await server.stop(gracefully: .milliseconds(10))
            #expect(await client.answer(to: id).status == 2)
            try await waitUntil { cancelled.count == 1 }
        }
    }

    @Test("An address in use is named, and a server starts once")
    func errors() async throws {
        try await withServer { server, port in
            await #expect(throws: HTTPServerError.alreadyStarted) { try await server.start() }
            let second = GRPCServer(
                configuration: GRPCServerConfiguration(host: "127.0.0.1", port: port), services: [],
                eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test"))
            await #expect(throws: HTTPServerError.addressInUse(host: "127.0.0.1", port: port)) { try await second.start() }
        }
    }
}
