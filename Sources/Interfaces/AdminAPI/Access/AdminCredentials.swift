import HTTP1Server

/// Whom the administration interface lets in.
package struct AdminCredentials: Sendable {
    /// The token that counts now. It may read a file, and suspends meanwhile. Where it cannot be read, no caller is let in.
    package typealias TokenSource = @Sendable () async -> Result<[UInt8], AdminCredentialsFailure>

    /// Nil: none is configured.
    let token: TokenSource?
    /// Shows the names in the metrics and the status, and allows nothing else.
    let metricsToken: TokenSource?
    /// A certificate was asked for, and one that was shown is of an authority of ours.
    let acceptsCertificates: Bool
    /// Without a token and without certificates the server's user and root are let in, whom the kernel can tell from others.
    let isLoopback: Bool
    /// For which hosts a request may be that shows neither.
    let hosts: AdminHosts
    let localPeer: LocalPeer.Source
    let aliases: Aliases

    /// - Parameters:
    ///   - token: nil: there is none.
    ///   - hostNames: as `AdminHosts` takes them.
    ///   - aliasSecret: the same on all nodes.
    ///   - localPeer: nil: the kernel is asked.
    package init(
        token: TokenSource?, metricsToken: TokenSource? = nil, acceptsCertificates: Bool, isLoopback: Bool,
        hostNames: [String] = [], aliasSecret: String? = nil, localPeer: LocalPeer.Source? = nil
    ) {
        self.token = token
        self.metricsToken = metricsToken
        self.localPeer = localPeer ?? { @Sendable request in await LocalPeer.sender(of: request) }
        aliases = Aliases(secret: aliasSecret)
        self.acceptsCertificates = acceptsCertificates
        self.isLoopback = isLoopback
        hosts = AdminHosts(names: hostNames, isLoopback: isLoopback)
    }

    /// No caller is let in.
    package static let none = AdminCredentials(token: nil, acceptsCertificates: false, isLoopback: false)
}

/// Why the token is not known.
package struct AdminCredentialsFailure: Error, Sendable {
    /// For the log; no part of a secret.
    package var detail: String

    package init(detail: String) {
        self.detail = detail
    }
}

/// Who calls, for the audit.
enum AdminCaller: Sendable, Equatable {
    case token
    case certificate(String)
    /// The server's user or root, where no credentials are configured.
    case local
    /// Signed in to the console, with this ARN.
    case console(String)
    case joinToken(id: String, hash: [UInt8])

    var description: String {
        switch self {
        case .token: "token"
        case .certificate(let subject): "certificate \(subject)"
        case .local: "local"
        case .console(let principal): principal
        case .joinToken(let id, _): "join token \(id)"
        }
    }

    /// For the change feed. Nil if all operators share these credentials.
    var operatorName: String? { self == .token || self == .local ? nil : description }
}
