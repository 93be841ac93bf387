import AdminDocuments
import Extraction
import NIOCore
import NIOHTTP1
import Synchronization
import WebRequests

/// Sends the requests of an extraction to the first node that answers.
final class ExtractionConnection: Sendable {
    /// For which a node may be silent.
    private static let seconds = 120
    /// One each second, while the cluster elects a leader or a node starts.
    private static let repetitionCountMax = 30

    private let client: AdminClient
    private let connections = WebRequest.Connections()
    /// Until then, the endpoint may be wrong, which waiting does not mend.
    private let hasAnswered = Atomic(false)

    init(_ client: AdminClient) { self.client = client }

    /// Fails unless a node admits the caller.
    func check() async throws { _ = try await sendOnce(.greeting) }

    func send(_ request: NodeRequest) async throws -> [UInt8] {
        for _ in 0..<(hasAnswered.load(ordering: .relaxed) ? Self.repetitionCountMax : 0) {
            do { return try await sendOnce(request) } catch AdminFailure.unavailable { try await Task.sleep(for: .seconds(1)) }
        }
        return try await sendOnce(request)
    }

    private func sendOnce(_ body: NodeRequest) async throws -> [UInt8] {
        var failure: (any Error)?
        do throws(AdminFailure) {
            let answer = try await client.ask(.POST, "/metadata/extractions", seconds: Self.seconds, isRepeatable: !body.writes)
            {
                (_, request) async throws(WebFailure) in
                var request = request
                request.connections = connections
                request.headers += [("Content-Type", "application/octet-stream"), ("Content-Length", "\(body.byteCount)")]
                let exchange = try await request.begin()
                do { try await body.write { try await exchange.write($0) } } catch {
                    // A node that refuses the request says why. Otherwise it sees the request break off, and stores nothing.
                    if !(error is WebFailure) {
                        failure = error
                        exchange.expire()
                    }
                }
                return try await request.answer(after: exchange.answer(), of: exchange)
            }
            hasAnswered.store(true, ordering: .relaxed)
            return answer
        } catch {
            if let failure { throw failure }
            if case .answered(_, let document) = error, document.code == "Refused" { throw ExtractionRefusal(document.message) }
            throw error
        }
    }
}
