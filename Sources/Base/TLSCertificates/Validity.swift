import FoundationEssentials
import NIOSSL

/// When a certificate is valid. All times in this module are seconds since 1970.
package struct Validity: Sendable, Equatable {
    package enum State: Sendable { case valid, expiring, expired }

    /// Enough to get a new certificate.
    package static let noticeSeconds = 14 * 86_400
    /// By the system's clock, which TLS uses too.
    package static var now: Int { Int(Date().timeIntervalSince1970) }

    let start: Int
    package let end: Int

    package init(start: Int, end: Int) { (self.start, self.end) = (start, end) }

    init(_ certificate: NIOSSLCertificate) { self.init(start: certificate.notValidBefore, end: certificate.notValidAfter) }

    var startText: String { Self.text(start) }
    package var endText: String { Self.text(end) }

    func contains(_ time: Int) -> Bool { start <= time && time <= end }

    /// Renewal tools commonly act when a third of the lifetime is left, so a short-lived certificate is overdue only after that.
    package func state(at now: Int) -> State {
        if now > end { return .expired }
        return end - now < min(Self.noticeSeconds, (end - start) / 4) ? .expiring : .valid
    }

    /// A certificate may name a time before 1970, which `ISODate` cannot write.
    private static func text(_ time: Int) -> String { Date(timeIntervalSince1970: Double(time)).formatted(.iso8601) }
}
