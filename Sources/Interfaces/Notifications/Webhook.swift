package import Addresses
import Crypto
package import FeedDelivery
import Foundation
import Synchronization
import WebRequests

/// A target that is asked by HTTP: each message is the body of a POST, and taken if the answer is a 2xx, whatever its body.
package final class Webhook: EventTarget {
    package let arn: String
    package let name: String
    package let limits: DeliveryLimits
    private let url: ServiceURL
    private let secret: String?
    private let token: @Sendable () async -> String?
    private let authorityFile: String?
    /// Made for the first message, so that an unusable CA file does not keep the node from starting.
    private let client = Mutex<WebClient?>(nil)

    /// - Parameters:
    ///   - secret: nil: messages are not signed.
    ///   - token: the current bearer token, if any.
    ///   - authorityFile: PEM; nil: the system's authorities.
    package init(
        name: String, region: String, url: ServiceURL, secret: String?, token: @escaping @Sendable () async -> String?,
        authorityFile: String?, limits: DeliveryLimits
    ) {
        arn = WebhookARN.text(name: name, region: region)
        (self.name, self.url, self.secret, self.authorityFile) = (name, url, secret, authorityFile)
        (self.token, self.limits) = (token, limits)
    }

    package func take(_ message: [UInt8]) async throws(DeliveryProblem) {
        var headers = [("Content-Type", "application/json")]
        if let token = await token() { headers.append(("Authorization", "Bearer \(token)")) }
        if let secret {
            let signature = Self.signature(of: message, secret: secret, secondsSince1970: Int(Date().timeIntervalSince1970))
            headers.append(("X-Rustfs-Signature", signature))
        }
        let status: Int
        do throws(WebFailure) {
            status = try await currentClient().post(message, headers: headers, seconds: limits.timeout.components.seconds)
        } catch { throw DeliveryProblem(error.description) }
        guard (200..<300).contains(status) else { throw DeliveryProblem("it returned status \(status)") }
    }

    private func currentClient() async throws(WebFailure) -> WebClient {
        if let kept = client.withLock({ $0 }) { return kept }
        let new = try await WebClient(url, authorityFile: authorityFile)
        client.withLock { $0 = new }
        return new
    }

    /// The value of `X-Rustfs-Signature`. The time is signed with the message, so that a receiver can refuse old ones.
    package static func signature(of message: [UInt8], secret: String, secondsSince1970: Int) -> String {
        var code = HMAC<SHA256>(key: SymmetricKey(data: Array(secret.utf8)))
        code.update(data: Array("\(secondsSince1970).".utf8))
        code.update(data: message)
        let digits = code.finalize().map { byte in (byte < 16 ? "0" : "") + String(byte, radix: 16) }
        return "t=\(secondsSince1970),v1=\(digits.joined())"
    }
}
