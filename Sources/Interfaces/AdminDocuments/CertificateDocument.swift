/// A certificate or an authority that the answering node has loaded.
package struct CertificateDocument: Codable, Sendable, Equatable {
    package enum State: String, Codable, Sendable { case valid, expiring, expired }

    package var name: String
    /// The configuration key of its file.
    package var setting: String
    package var state: State
    /// RFC 3339.
    package var expires: String
    /// By the node's clock. Negative once it has expired.
    package var expiresInSeconds: Int64
    package var serial: String
    /// Why the node refuses the files on disk, and keeps using this certificate.
    package var reloadError: String?

    package init(
        name: String, setting: String, state: State, expires: String, expiresInSeconds: Int64, serial: String,
        reloadError: String? = nil
    ) {
        (self.name, self.setting, self.state, self.expires) = (name, setting, state, expires)
        (self.expiresInSeconds, self.serial, self.reloadError) = (expiresInSeconds, serial, reloadError)
    }

    /// What is wrong, and what to do.
    package var problems: [String] {
        let expiry = "The certificate in \(setting) \(state == .expired ? "expired" : "expires") at \(expires). Renew it."
        let refusal = reloadError.map {
            "The files on disk are not in use, because \($0). Fix this before the node restarts."
        }
        return [state == .valid ? nil : expiry, refusal].compactMap { $0 }
    }
}
