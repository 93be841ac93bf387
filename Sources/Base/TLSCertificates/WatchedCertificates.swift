package import Logging

/// Files with certificates that a node follows and reports on.
package protocol WatchedCertificates: Sendable {
    /// Reads no file.
    func statuses(at now: Int) -> [CertificateStatus]
    /// Blocks.
    func poll(at now: Int, logger: Logger)
}
