import AdminDocuments
import Engines
import HTTP1Server
import NIOCore
import NIOHTTP1
import Replication
import RequestLog

/// A trace is a series of short polls. So each one checks the credentials again, and none holds up a node that shuts down.
extension AdminService {
    private static let peerMillisecondsMax: Int64 = 2000
    /// Room for the longest prefix with escapes. It also bounds the work that the filters add to a request.
    private static let pollByteCountMax = 8 << 10

    /// Lets the other members include this node in a trace.
    package func answerTraceCalls() {
        guard let traces = node?.observations.traces, let engine = node?.replicated else { return }
        let own = engine.nodeNumber
        engine.answerTraceCalls { question in
            AdminJSON.encode((try? AdminJSON.decode(Traces.Call.self, question)).map { traces.answer($0, on: own) })
        }
    }

    func trace(_ request: HTTPRequest, _ call: AdminCall) async throws(AdminError) -> HTTPResponse {
        let poll = try TracePoll(checking: try await Self.body(of: request, upTo: Self.pollByteCountMax))
        if case .streamed = request.body { try await RepeatedCheck(credentials, request).run() }
        let node = try call.node
        let admitted = Traces.Call(
            poll, by: call.caller?.description ?? "nobody", from: request.remoteAddress?.ipAddress ?? "unknown")
        let answers = await node.replicated?.tracePeers(
            AdminJSON.encode(admitted), timeoutMilliseconds: Self.peerMillisecondsMax, where: { poll.asks($0) })
        var batches = (answers ?? []).map { peer in
            peer.answer.flatMap { try? AdminJSON.decode(TraceDocument.Batch.self, $0) }
                ?? TraceDocument.Batch(node: peer.node, state: .silent)
        }
        let own = node.replicated?.nodeNumber ?? LocalEngine.nodeID
        if poll.asks(own), let traces = node.observations.traces { batches.append(traces.answer(admitted, on: own)) }
        batches.sort { $0.node < $1.node }
        return reply(.ok, "application/json", AdminJSON.encode(TraceDocument(batches: batches)), request)
    }
}

extension TracePoll {
    static let fieldNames = [
        "id", "nodes", "skip", "stop", "interfaces", "operations", "users", "statuses", "bucket", "prefix", "errors",
        "min_duration_ms",
    ]

    fileprivate init(checking body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: Self.fieldNames)
        self.init(id: try fields.text("id"))
        if fields.has("nodes") { nodes = try fields.nodeIDs("nodes") }
        if fields.has("skip") { skip = try fields.nodeIDs("skip") }
        (stop, errors) = (try fields.flag("stop"), try fields.flag("errors"))
        (interfaces, operations) = (try fields.list("interfaces"), try fields.list("operations"))
        (users, statuses) = (try fields.list("users"), try fields.list("statuses"))
        (bucket, prefix) = (try fields.textIfAny("bucket"), try fields.textIfAny("prefix"))
        minDurationMs = try fields.milliseconds("min_duration_ms")

        guard (1...64).contains(id.utf8.count) else { throw .malformed("The field 'id' must have 1 to 64 bytes.") }
        let known = RequestRecord.Interface.allCases.map(\.rawValue)
        for name in interfaces ?? [] where !known.contains(name) {
            throw .malformed("'\(name.prefix(64))' is not an interface; use \(known.joined(separator: ", ")).")
        }
        for text in statuses ?? [] where TraceFilter.statuses(text) == nil {
            throw .malformed("'\(text.prefix(64))' is not a status; use a code like 404 or a class like 5xx.")
        }
        let lists: [[String]?] = [interfaces, operations, users, statuses, bucket.map { [$0] }]
        for case let list? in lists where list.isEmpty || list.contains("") {
            throw .malformed("A filter is empty, so no request would match it.")
        }
    }

    fileprivate func asks(_ node: UInt64) -> Bool { nodes?.contains(node) != false && skip?.contains(node) != true }
}
