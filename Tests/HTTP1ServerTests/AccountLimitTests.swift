import Fairness
import HTTP1Server
import NIOCore
import NIOHTTP1
import ServerTestKit
import Testing

@Suite(.timeLimit(.minutes(1))) struct AccountLimitTests {
    @Test("At its limit an account loses an idle connection, unless it is the only account", arguments: [false, true])
    func idleConnections(isAlone: Bool) async throws {
        try await withServer(
            {
                $0.limits.connectionCountMax = 8
                $0.limits.budget = HTTPBufferBudget(byteCountMax: 16 << 20, soleAccount: isAlone ? "one" : nil)
            },
            answer: { request in
                let isAdmitted = await request.room?.admit(as: "one")
                return .text(isAdmitted == true ? "admitted" : "refused")
            }
        ) { server, port in
            var clients: [RawClient] = []
            for _ in 1...7 {
                let client = try await RawClient(port: port)
                clients.append(client)
                try await client.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
                #expect(try await client.receiveResponse().text == "admitted")
            }
            let evictedCount = isAlone ? 0 : 1
            try await waitUntil { server.statistics.connectionsOpen == 7 - evictedCount }
            #expect(server.statistics.connectionsEvicted == evictedCount)
            for client in clients { try? await client.close() }
        }
    }

    @Test("An upload that stalls while its account's buffers are full times out and gives its memory back")
    func stalledUpload() async throws {
        let budget = HTTPBufferBudget(byteCountMax: 16 << 20)
        try await withServer(
            {
                $0.limits.budget = budget
                $0.timeouts.bodyWindow = .milliseconds(200)
            },
            answer: { request in
                _ = await request.room?.admit(as: "one")
                AccountShare("one", of: budget).buffers.hold(16 << 20)
                do throws(HTTPBodyError) {
                    _ = try await collect(request.body)
                    return .text("read")
                } catch {
                    return .text("\(error)")
                }
            }
        ) { _, port in
            let client = try await RawClient(port: port)
            let head = "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 4000000\r\n\r\n"
            try await client.send(head + String(repeating: "x", count: 600_000))
            #expect(try await client.receiveResponse().text == "timedOut")
            try await waitUntil { budget.heldByteCount(for: .transfers) == 0 }
        }
    }
}
