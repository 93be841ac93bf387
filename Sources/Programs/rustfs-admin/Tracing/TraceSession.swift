import AdminDocuments
import NIOHTTP1
import WebRequests

/// Polls for a trace's lines, and reports every gap in them.
///
/// Nodes that have not answered get polls of their own, so that one that hangs delays the others only once.
struct TraceSession {
    private struct Round: Sendable {
        var isRetry: Bool
        /// With the endpoint that has answered first in line.
        var client: AdminClient
        var result: Result<[TraceDocument.Batch], AdminFailure>
    }

    private static let pause = Duration.milliseconds(250)
    private static let retryPause = Duration.seconds(1)

    private let poll: TracePoll
    private let output: TraceOutput
    private var client: AdminClient
    private var states: [UInt64: TraceDocument.Batch.State] = [:]
    private var positions: [UInt64: (run: String?, total: UInt64)] = [:]
    /// Not reported yet, by node.
    private var lostCounts: [UInt64: UInt64] = [:]
    private var isConnected = true
    private var hasMore = false

    private var absent: [UInt64]? {
        let nodes = states.filter { $0.value != .tracing }.keys.sorted()
        return nodes.isEmpty ? nil : nodes
    }

    init(_ poll: TracePoll, _ client: AdminClient, _ output: TraceOutput) {
        self.poll = poll
        self.client = client
        self.output = output
    }

    mutating func run(seconds: Int?) async throws(AdminFailure) {
        let first = await Self.ask(poll, client)
        client = first.client
        var failure = begin(with: try first.result.get())
        if failure == nil { failure = await follow(until: seconds.map { ContinuousClock.now + .seconds($0) }) }
        await stop()
        try await output.finish()
        if let failure { throw failure }
    }

    private mutating func begin(with batches: [TraceDocument.Batch]) -> AdminFailure? {
        for node in poll.nodes ?? [] where !batches.contains(where: { $0.node == node }) {
            return .usage("Node \(node) is not a member. `rustfs-admin metadata status` lists them.")
        }
        if batches.allSatisfy({ $0.state == .busy }) {
            return .unavailable(batches.map { (endpoint: "node \($0.node)", reason: "it already serves too many traces") })
        }
        take(batches)
        return nil
    }

    private mutating func follow(until end: ContinuousClock.Instant?) async -> AdminFailure? {
        // A task group would wait for the retry of a node that hangs, and the operator with it.
        let (rounds, results) = AsyncStream<Round>.makeStream()
        var regular: Task<Round?, Never>? = start(isRetry: false, results)
        var retry: Task<Round?, Never>?
        var failure: AdminFailure?
        for await round in rounds {
            if round.isRetry { retry = nil } else { regular = nil }
            failure = handle(round)
            if failure != nil || output.isClosed || end.map({ $0 <= .now }) == true { break }
            if regular == nil { regular = start(isRetry: false, results) }
            if retry == nil, absent != nil { retry = start(isRetry: true, results) }
        }
        retry?.cancel()
        regular?.cancel()
        // A poll that is under way has lines, and would start the trace again if it arrived after the last one.
        if isConnected, let round = await regular?.value { _ = handle(round) }
        return failure
    }

    private func start(isRetry: Bool, _ results: AsyncStream<Round>.Continuation) -> Task<Round?, Never> {
        var next = poll
        if isRetry { next.nodes = absent } else { next.skip = absent }
        let pause: Duration = isRetry || !isConnected ? Self.retryPause : hasMore ? .zero : Self.pause
        return Task { [next, client] () async -> Round? in
            guard (try? await Task.sleep(for: pause)) != nil else { return nil }
            let round = await Task { await Self.ask(next, client, isRetry: isRetry) }.value
            results.yield(round)
            return round
        }
    }

    /// - Returns: what ends the trace.
    private mutating func handle(_ round: Round) -> AdminFailure? {
        switch round.result {
        case .success(let batches):
            if !round.isRetry {
                if !isConnected { output.warn("Connected again.") }
                (client, isConnected, hasMore) = (round.client, true, batches.contains { $0.hasMore })
            }
            take(batches)
        case .failure(let failure):
            guard Self.mayPass(failure) else { return failure }
            guard !round.isRetry, isConnected else { break }
            output.warn("The trace is interrupted, and resumes when an endpoint answers. \(failure.message)")
            isConnected = false
        }
        return nil
    }

    private mutating func take(_ batches: [TraceDocument.Batch]) {
        var joined: [UInt64] = []
        for batch in batches where states.updateValue(batch.state, forKey: batch.node) != batch.state {
            switch batch.state {
            case .tracing: joined.append(batch.node)
            case .busy: output.warn("Node \(batch.node) is not traced: it already serves too many traces.")
            case .silent: output.warn("Node \(batch.node) is not traced: it is down or unreachable.")
            }
        }
        if !joined.isEmpty { output.warn("Tracing node\(joined.count == 1 ? "" : "s") \(Amount.nodes(joined)).") }
        let hasRoom = output.hasRoom
        for batch in batches where batch.state == .tracing {
            let last = positions.updateValue((batch.run, batch.total), forKey: batch.node)
            var expected = UInt64(hasRoom ? batch.lines.count : 0)
            if let last, last.run == batch.run {
                expected += last.total
            } else if last != nil {
                output.warn("Node \(batch.node) has restarted or was out of touch. Its requests in between are missing.")
            }
            if batch.total > expected { lostCounts[batch.node, default: 0] += batch.total - expected }
        }
        guard hasRoom else { return }
        reportLosses()
        output.show(batches.flatMap(\.lines))
    }

    private mutating func reportLosses() {
        for (node, count) in lostCounts.sorted(by: { $0.key < $1.key }) {
            output.warn("Lost \(Amount.count(count, "line")) of node \(node), because the trace did not keep up.")
        }
        lostCounts = [:]
    }

    /// Frees the trace's place on the nodes at once, and fetches the last lines.
    private mutating func stop() async {
        var last = poll
        (last.stop, last.skip) = (true, absent)
        if isConnected {
            // An interruption has cancelled the current task.
            let round = await Task { [last, client] in await Self.ask(last, client.firstNode) }.value
            take(((try? round.result.get()) ?? []).filter { $0.state == .tracing && positions[$0.node] != nil })
        }
        if !output.isClosed { reportLosses() }
    }

    private static func ask(_ poll: TracePoll, _ client: AdminClient, isRetry: Bool = false) async -> Round {
        var round = Round(isRetry: isRetry, client: client, result: .failure(.unavailable([])))
        var reasons: [(endpoint: String, reason: String)] = []
        for index in client.endpoints.indices {
            let endpoints = Array(client.endpoints[index...]) + Array(client.endpoints[..<index])
            round.client = AdminClient(endpoints: endpoints, token: client.token, tls: client.tls)
            do throws(AdminFailure) {
                let bytes = try await round.client.firstNode.ask(
                    .POST, "/trace", body: AdminJSON.encode(poll), seconds: 2, isRepeatable: true
                ) { (_, request) async throws(WebFailure) in try await request.send() }
                round.result = .success(try AdminClient.decode(TraceDocument.self, bytes).batches)
                break
            } catch {
                round.result = .failure(error)
                guard mayPass(error) else { break }
                guard case .unavailable(let more) = error else { continue }
                reasons += more
                round.result = .failure(.unavailable(reasons))
            }
        }
        return round
    }

    /// A node restarts, or a proxy answers in its place.
    private static func mayPass(_ failure: AdminFailure) -> Bool {
        if case .answered(let status, _) = failure { status == 404 || status >= 500 } else { true }
    }
}
