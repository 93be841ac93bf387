import Logging

/// Warns when a certificate's state changes, and then daily.
struct ExpiryWarnings {
    private var latest: [String: (state: Validity.State, time: Int)] = [:]

    mutating func log(_ statuses: [CertificateStatus], at now: Int, to logger: Logger) {
        for status in statuses {
            let state = status.validity.state(at: now)
            if let last = latest[status.name], last.state == state, abs(now - last.time) < 86_400 { continue }
            latest[status.name] = (state, now)
            guard state != .valid else { continue }
            let remark = "it \(state == .expired ? "expired" : "expires") at \(status.validity.endText): renew it"
            logger.warning("A certificate needs attention", metadata: ["key": "\(status.file.setting)", "remark": "\(remark)"])
        }
    }
}
