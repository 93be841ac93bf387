import Addresses
import AdminDocuments
import ConnectionFailures
import NIOHTTP1
import NIOSSL
import WebRequests

/// Asks one node after the other until one answers. A request that may have been carried out is never sent to a second one.
struct AdminClient: Sendable {
    private static let connectSeconds: Int64 = 5
    /// Beyond the time that the node itself was given.
    private static let graceSeconds: Int64 = 5
    /// No document of the interface is that large.
    private static let byteCountMax = 16 << 20
    private static let portHint =
        "--endpoint must be a node's admin.address (port 9100 by default), not its S3 or gRPC address."

    let endpoints: [Endpoint]
    let token: String?
    /// Nil: no endpoint needs it.
    let tls: TLSConfiguration?

    /// - Parameter path: with its query.
    /// - Returns: the body of an answer with status 200.
    func ask(_ method: HTTPMethod, _ path: String, body: [UInt8]? = nil, seconds: Int) async throws(AdminFailure) -> [UInt8] {
        try await ask(method, path, body: body, seconds: seconds, isRepeatable: method == .GET) {
            (_, request) async throws(WebFailure) in try await request.send()
        }
    }

    /// - Parameter send: makes the request. It returns nil if it keeps a successful answer to itself.
    func ask(
        _ method: HTTPMethod, _ path: String, body: [UInt8]? = nil, seconds: Int, isRepeatable: Bool,
        send: (Endpoint, WebRequest) async throws(WebFailure) -> WebRequest.Answer?
    ) async throws(AdminFailure) -> [UInt8] {
        var reasons: [(String, String)] = []
        var areAllForeign = true
        var storeFailure: AdminFailure?
        for endpoint in endpoints {
            let answer: WebRequest.Answer
            do throws(WebFailure) {
                guard let whole = try await send(endpoint, request(endpoint, method, path, body, seconds)) else { return [] }
                answer = whole
            } catch {
                let (reason, isForeign) = (Self.reason(error, at: endpoint), error.cause == .notHTTP)
                guard isRepeatable || !error.mayHaveArrived || isForeign else {
                    throw .unknown(
                        "\(endpoint) received the request but did not respond (\(reason)). The command may still complete. Check the status; a retry resumes it."
                    )
                }
                areAllForeign = areAllForeign && isForeign
                reasons.append(("\(endpoint)", reason))
                continue
            }
            if answer.status == 200 { return answer.body }
            guard var document = try? AdminJSON.decode(AdminErrorDocument.self, answer.body) else {
                throw Self.failure(answer, at: endpoint)
            }
            // Released servers answer an unknown route with these words and no code of its own.
            if answer.status == 404,
                ["There is no such page", "There is no such path"].contains(where: { document.message.hasPrefix($0) })
            {
                document.message = "The node at \(endpoint) runs an older release, which lacks this command. Upgrade it first."
            }
            // Such a node has done nothing; another one may be able to.
            guard answer.status == 503 else {
                let failure = AdminFailure.answered(status: answer.status, document)
                throw token == nil ? failure.adding("See --token-file and --client-cert.", to: "Unauthorized") : failure
            }
            areAllForeign = false
            reasons.append(("\(endpoint)", document.message))
            if document.code == AdminErrorDocument.outsideStore { storeFailure = .answered(status: 503, document) }
        }
        if let storeFailure { throw storeFailure }
        throw areAllForeign ? .badAnswer(reasons.map { "\($0.0): \($0.1)" }.joined(separator: "\n")) : .unavailable(reasons)
    }

    /// For work that only the node that began it can report on.
    var firstNode: AdminClient { AdminClient(endpoints: Array(endpoints.prefix(1)), token: token, tls: tls) }

    /// A document that every caller may read.
    func status(seconds: Int) async throws(AdminFailure) -> (bytes: [UInt8], document: ClusterStatusDocument) {
        let bytes = try await ask(.GET, "/metadata/status", seconds: seconds)
        return (bytes, try Self.decode(ClusterStatusDocument.self, bytes))
    }

    static func decode<Document: Decodable>(_ type: Document.Type, _ bytes: [UInt8]) throws(AdminFailure) -> Document {
        do { return try AdminJSON.decode(type, bytes) } catch {
            throw .badAnswer("The response is not in a format that this program recognizes: \(error)")
        }
    }

    private func request(
        _ endpoint: Endpoint, _ method: HTTPMethod, _ path: String, _ body: [UInt8]?, _ seconds: Int
    ) -> WebRequest {
        var request = WebRequest(WebOrigin(isSecure: endpoint.isSecure, address: endpoint.address), target: path)
        (request.method, request.body, request.tls) = (method, body, tls)
        request.headers = [("Accept", "application/json")]
        if let token { request.headers.append(("Authorization", "Bearer \(token)")) }
        if body != nil { request.headers.append(("Content-Type", "application/json")) }
        (request.connectSecondsMax, request.secondsMax) = (Self.connectSeconds, Int64(seconds) + Self.graceSeconds)
        request.byteCountMax = Self.byteCountMax
        return request
    }

    /// With what to do about it, in this program's options.
    private static func reason(_ failure: WebFailure, at endpoint: Endpoint) -> String {
        switch failure.cause {
        case .connection(.notTLS): "the node does not speak TLS; try http://\(endpoint.address)"
        case .connection(.untrustedCertificate):
            "the certificate of \(endpoint.address) is not trusted: pass its CA certificate with --ca-cert, or renew it if it has expired"
        case .connection(.certificateOfAnotherHost):
            "its certificate is not for \(endpoint.address.host): set --endpoint to a name or address that the certificate lists"
        case .connection(.ourCertificateRefused):
            "it requires a client certificate from a CA that it trusts: see --client-cert and --client-key"
        case .notHTTP: "this is not an admin endpoint: it does not speak HTTP/1.1. \(portHint)"
        default: failure.description
        }
    }

    /// - Parameter answer: has no document of this interface.
    private static func failure(_ answer: WebRequest.Answer, at endpoint: Endpoint) -> AdminFailure {
        // That is how nodes, and most other servers, answer plain text on a port with TLS.
        let text = String(decoding: answer.body, as: UTF8.self).uppercased()
        if !endpoint.isSecure, answer.status == 400, text.contains("HTTPS") || text.contains("TLS") {
            return .badAnswer("\(endpoint) returned 400: it speaks TLS only; try https://\(endpoint.address)")
        }
        let hint = answer.status < 500 ? " \(portHint)" : ""
        return .badAnswer("\(endpoint) returned \(answer.status), and the body is not an admin API response.\(hint)")
    }
}
