/// Whom the administration interface lets in.
package struct AdminCredentials: Sendable {
    /// The token that counts now. It may read a file, and suspends meanwhile. Where it cannot be read, no caller is let in.
    package typealias TokenSource = @Sendable () async -> Result<[UInt8], AdminCredentialsFailure>

    /// Nil: none is configured.
    let token: TokenSource?
    /// A certificate was asked for, and one that was shown is of an authority of ours.
    let acceptsCertificates: Bool
    /// Without a token and without certificates every caller is let in: only this machine reaches the address.
    let isLoopback: Bool
    /// For which hosts a request may be that shows neither.
    let hosts: AdminHosts

    /// - Parameters:
    ///   - token: nil: there is none.
    ///   - hostNames: as `AdminHosts` takes them.
    package init(token: TokenSource?, acceptsCertificates: Bool, isLoopback: Bool, hostNames: [String] = []) {
        self.token = token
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
    /// From this machine, where no credentials are configured.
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
