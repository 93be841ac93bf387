import GRPCServer
import HTTP1Server
import NIOCore
import SwiftProtobuf
import Testing

@Suite(.timeLimit(.minutes(1))) struct ServiceTests {
    private typealias HealthRequest = Grpc_Health_V1_HealthCheckRequest
    private typealias HealthResponse = Grpc_Health_V1_HealthCheckResponse
    private typealias Question = Grpc_Reflection_V1_ServerReflectionRequest
    private typealias Answer = Grpc_Reflection_V1_ServerReflectionResponse

    private func decode<Value: Message>(_ bytes: ByteBuffer?, as type: Value.Type = Value.self) throws -> Value {
        try Value(serializedBytes: Array(try #require(bytes).readableBytesView))
    }

    @Test("Health is told, and its changes are")
    func health() async throws {
        let health = GRPCHealth(["": .serving, "a.B": .notServing])
        try await withServer(services: [health.service]) { server, port in
            let client = try await TestClient(port: port)
            for (service, status) in [("", HealthResponse.ServingStatus.serving), ("a.B", .notServing)] {
                let id = client.open("/grpc.health.v1.Health/Check")
                try client.send(TestClient.framed(HealthRequest.with { $0.service = service }), on: id, endStream: true)
                #expect(try await decode(client.answer(to: id).messages.first, as: HealthResponse.self).status == status)
            }
            #expect(try await client.call("/grpc.health.v1.Health/Check", "none").status == 5)

            let watch = client.open("/grpc.health.v1.Health/Watch")
            try client.send(TestClient.framed(HealthRequest.with { $0.service = "new" }), on: watch, endStream: true)
            await client.receive { $0.answers[watch]?.messages.count == 1 }
            health.set(.serving, for: "other")
            health.set(.serving, for: "new")
            await client.receive { $0.answers[watch]?.messages.count == 2 }
            health.stopServing()
            await client.receive { $0.answers[watch]?.messages.count == 3 }
            let statuses = try client.answers[watch]?.messages.map { try decode($0, as: HealthResponse.self).status }
            #expect(statuses == [.serviceUnknown, .serving, .notServing])
            async let stopped: Void = server.stop(gracefully: .seconds(30))
            #expect(await client.answer(to: watch).status == 14)
            await client.receiveToEnd()
            await stopped
        }
    }

    @Test("Reflection knows services, symbols and files", arguments: ["v1", "v1alpha"])
    func reflection(version: String) async throws {
        let reflection = try GRPCReflection(descriptorSets: [])
        try await withServer(services: reflection.serviceList) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/grpc.reflection.\(version).ServerReflection/ServerReflectionInfo")
            let questions: [Question] = [
                .with { $0.listServices = "" }, .with { $0.fileContainingSymbol = "grpc.health.v1.Health.Check" },
                .with { $0.fileByFilename = "grpc/reflection/v1/reflection.proto" },
                .with { $0.fileContainingSymbol = "none" }, Question(),
                .with { $0.fileContainingSymbol = "google.rpc.ErrorInfo" },
            ]
            for question in questions { try client.send(TestClient.framed(question), on: id) }
            client.send(ByteBuffer(), on: id, endStream: true)
            let answers = try await client.answer(to: id).messages.map { try decode($0, as: Answer.self) }
            #expect(answers.map(\.originalRequest) == questions)
            #expect(answers[0].listServicesResponse.service.map(\.name).contains("grpc.health.v1.Health"))
            for (answer, name) in [(answers[1], "health"), (answers[2], "reflection"), (answers[5], "google/rpc")] {
                let files = answer.fileDescriptorResponse.fileDescriptorProto
                #expect(try Google_Protobuf_FileDescriptorProto(serializedBytes: try #require(files.first)).name.contains(name))
            }
            #expect(answers[3].errorResponse.errorCode == 5 && answers[4].errorResponse.errorCode == 3)
            try await client.close()
        }
    }
}
