import SwiftProtobuf
import Synchronization

/// The health of a server and of its services, as load balancers and `grpc_health_probe` ask for it (`grpc.health.v1.Health`).
package final class GRPCHealth: Sendable {
    package enum Status: Sendable {
        case serving
        case notServing

        fileprivate var message: Grpc_Health_V1_HealthCheckResponse {
            .with { $0.status = self == .serving ? .serving : .notServing }
        }
    }

    private struct State {
        var statuses: [String: Status]
        var watchers: [Int: AsyncStream<Void>.Continuation] = [:]
        var watcherCount = 0
    }

    private let state: Mutex<State>

    /// - Parameter statuses: by the services' names; the empty one stands for the server.
    package init(_ statuses: [String: Status] = ["": .serving]) {
        state = Mutex(State(statuses: statuses))
    }

    /// - Parameter status: nil: there is no such service.
    package func set(_ status: Status?, for service: String = "") {
        change { $0[service] = status }
    }

    /// For a server that is about to stop: clients go elsewhere.
    package func stopServing() { setAll(.notServing) }

    package func setAll(_ status: Status) {
        change { statuses in
            for service in statuses.keys { statuses[service] = status }
        }
    }

    private func change(_ body: (inout [String: Status]) -> Void) {
        let watchers = state.withLock { state in
            body(&state.statuses)
            return Array(state.watchers.values)
        }
        for watcher in watchers { watcher.yield() }
    }

    package var service: GRPCService {
        GRPCService(
            name: "grpc.health.v1.Health",
            ofShortRequests: ["Check": .unary(check), "List": .unary(list), "Watch": GRPCMethod.serverStream(watch).endless])
    }

    private func check(
        _ request: Grpc_Health_V1_HealthCheckRequest, _: GRPCContext
    ) -> GRPCReply<Grpc_Health_V1_HealthCheckResponse> {
        guard let status = status(of: request.service) else {
            return .failed(GRPCStatus(.notFound, "The server has no such service."))
        }
        return .now(status.message)
    }

    private func list(
        _: Grpc_Health_V1_HealthListRequest, _: GRPCContext
    ) -> GRPCReply<Grpc_Health_V1_HealthListResponse> {
        let statuses = state.withLock { $0.statuses }
        return .now(.with { $0.statuses = statuses.mapValues(\.message) })
    }

    private func status(of service: String) -> Status? { state.withLock { $0.statuses[service] } }

    private func watch(
        _ request: Grpc_Health_V1_HealthCheckRequest, _: GRPCContext,
        _ writer: GRPCResponseWriter<Grpc_Health_V1_HealthCheckResponse>
    ) async throws {
        // One change waits, however many there were.
        let (changes, continuation) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let watcher = state.withLock { state in
            state.watcherCount += 1
            state.watchers[state.watcherCount] = continuation
            return state.watcherCount
        }
        defer { state.withLock { $0.watchers[watcher] = nil } }
        continuation.yield()
        var last: Grpc_Health_V1_HealthCheckResponse?
        for await _ in changes {
            let current = status(of: request.service)?.message ?? .with { $0.status = .serviceUnknown }
            if current != last { try await writer.write(current) }
            last = current
        }
        try Task.checkCancellation()
    }
}
