package import Addresses
import NIOCore
import NIOHTTP1
import Synchronization
import WebRequests

/// Posts batches of lines. Any 2xx response means that a batch has been taken.
package final class WebhookTarget: LineTarget {
    private static let stepSeconds: Int64 = 10

    private let url: ServiceURL
    private let authorityFile: String?
    private let token: @Sendable () async -> String?
    /// Replaced after a failure, which also reads the CA file again.
    private let client = Mutex<WebClient?>(nil)
    /// Halved by a 413, and raised a little by each success.
    private let byteCountMax = Atomic(LineQueue.batchByteCountMax)

    /// - Parameter token: the current bearer token, if any.
    package init(_ url: ServiceURL, authorityFile: String?, token: @escaping @Sendable () async -> String?) {
        (self.url, self.authorityFile, self.token) = (url, authorityFile, token)
    }

    package func take(_ lines: ArraySlice<UInt8>) async throws(TargetProblem) -> Int {
        guard !lines.isEmpty else { return 0 }
        while true {
            let limit = byteCountMax.load(ordering: .relaxed)
            let body = lines.firstLines(byteCountMax: limit)
            let status: UInt
            do { status = try await post(body) } catch {
                client.withLock { $0 = nil }
                throw TargetProblem("the webhook at \(url.address) failed: \(error)")
            }
            if (200..<300).contains(status) {
                byteCountMax.store(min(limit + limit / 16, LineQueue.batchByteCountMax), ordering: .relaxed)
                return body.count
            }
            guard status == 413, body.dropLast().contains(.lineFeed) else {
                throw TargetProblem(
                    "the webhook at \(url.address) returned status \(status)",
                    rejectedByteCount: [400, 413, 422].contains(status) ? body.count : 0)
            }
            byteCountMax.store(body.count / 2, ordering: .relaxed)
        }
    }

    private func post(_ body: ArraySlice<UInt8>) async throws(WebFailure) -> UInt {
        var headers: HTTPHeaders = [
            "User-Agent": "rustfs-metadata", "Content-Type": "application/x-ndjson", "Content-Length": "\(body.count)",
        ]
        if let token = await token() { headers.add(name: "Authorization", value: "Bearer \(token)") }
        let head = HTTPRequestHead(version: .http1_1, method: .POST, uri: url.target, headers: headers)
        let exchange = try await currentClient().begin(head, seconds: Self.stepSeconds)
        // If this fails, the answer says why.
        try? await exchange.write(ByteBuffer(bytes: body))
        let status = try await exchange.answer().status.code
        // The connection can be reused only after the response's last byte.
        let timer = exchange.startTimer(seconds: 1)
        defer { timer.cancel() }
        while (try? await exchange.read()) != nil {}
        return status
    }

    private func currentClient() async throws(WebFailure) -> WebClient {
        if let kept = client.withLock({ $0 }) { return kept }
        let new = try await WebClient(url, authorityFile: authorityFile)
        client.withLock { $0 = new }
        return new
    }
}
