import AdminDocuments
import TLSCertificates
package import Telemetry

/// These read neither the store nor the files.
extension AdministeredNode {
    /// Nil without TLS.
    var certificateDocuments: [CertificateDocument]? {
        let now = Validity.now
        return certificates.isEmpty ? nil : certificates.flatMap { $0.statuses(at: now) }.map { $0.document(at: now) }
    }

    package func certificateSamples() -> [MetricSample] {
        let now = Validity.now
        return certificates.flatMap { $0.statuses(at: now) }.flatMap { $0.samples(at: now) }
    }
}

extension CertificateStatus {
    fileprivate func document(at now: Int) -> CertificateDocument {
        let state: CertificateDocument.State =
            switch validity.state(at: now) {
            case .valid: .valid
            case .expiring: .expiring
            case .expired: .expired
            }
        return CertificateDocument(
            name: name, setting: file.setting, state: state, expires: validity.endText,
            expiresInSeconds: Int64(validity.end - now), serial: serial, reloadError: refusal?.withoutPaths)
    }

    fileprivate func samples(at now: Int) -> [MetricSample] {
        let labels = [("certificate", name)]
        let (isOverdue, isRefused) = (validity.state(at: now) != .valid, refusal != nil)
        return [
            .gauge(
                "certificate_expiry_timestamp_seconds", "When the loaded certificate expires.", validity.end, labels: labels),
            .flag(
                "certificate_expiring", "1 if the loaded certificate expires soon or has expired.", isOverdue, labels: labels),
            .flag("certificate_reload_failing", "1 while the files on disk cannot replace it.", isRefused, labels: labels),
        ]
    }
}
