/// Something that an operator should know, and what to do about it.
package struct Finding: Encodable, Sendable, Equatable {
    package enum Check: String, Encodable, Sendable, CaseIterable {
        case health, workers, space, clocks, keys, certificates, settings, credentials, backup, mirrors
    }

    /// The worst first.
    package enum Severity: String, Encodable, Sendable, CaseIterable { case failure, warning, note }

    package var severity: Severity
    package var check: Check
    /// Empty: it concerns the whole cluster.
    package var nodes: [UInt64]
    package var message: String
    package var manual: String

    /// - Parameter page: its path in the repository.
    init(_ severity: Severity, _ check: Check, on node: UInt64? = nil, _ message: String, see page: String) {
        (self.severity, self.check, self.message) = (severity, check, message)
        nodes = node.map { [$0] } ?? []
        manual = page
    }
}
