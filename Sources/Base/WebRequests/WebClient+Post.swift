import Addresses
import ConnectionFailures
import NIOCore
import NIOHTTP1

extension WebClient {
    /// Posts a small body to the client's URL, for a caller that needs only the status: the answer's body cannot make it fail.
    ///
    /// The body may arrive twice, because it is sent again if the service closes the connection instead of answering. Services do
    /// that to idle connections.
    /// - Parameter seconds: until the status has come.
    package func post(_ body: [UInt8], headers: [(String, String)], seconds: Int64) async throws(WebFailure) -> Int {
        let fields = HTTPHeaders([("User-Agent", "rustfs-metadata"), ("Content-Length", "\(body.count)")] + headers)
        let head = HTTPRequestHead(version: .http1_1, method: .POST, uri: url.target, headers: fields)
        do { return try await post(head, body, seconds: seconds) } catch {
            guard error.cause == .connection(.closed) else { throw error }
            return try await post(head, body, seconds: seconds)
        }
    }

    private func post(_ head: HTTPRequestHead, _ body: [UInt8], seconds: Int64) async throws(WebFailure) -> Int {
        let exchange = try await begin(head, body: ByteBuffer(bytes: body), seconds: seconds)
        let status = try await exchange.answer().status.code
        // The connection can be used again only after the answer's last byte.
        let timer = exchange.startTimer(seconds: 1)
        defer { timer.cancel() }
        while (try? await exchange.read()) != nil {}
        return Int(status)
    }
}
