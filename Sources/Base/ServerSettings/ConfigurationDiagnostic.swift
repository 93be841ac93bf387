import TextFormats

/// One thing that is wrong, weak or noteworthy about a configuration, with the place where a person mends it.
package struct ConfigurationDiagnostic: Sendable, Equatable {
    package enum Severity: Sendable, Equatable {
        /// The server does not start.
        case error
        /// It starts, and says so in its log.
        case warning
        /// It starts; a key has no effect.
        case note
    }

    package var severity: Severity
    package var origin: ConfigurationOrigin
    /// The dotted path of the key, such as `metadata.replication.nodes[2].address`; `nil` for the file as a whole.
    package var key: String?
    /// Never contains a secret.
    package var message: String
    /// Nil: it is not about safety.
    package var hardening: HardeningTopic?
}

extension ConfigurationDiagnostic: CustomStringConvertible {
    /// `file:line: key: message`, as compilers write it, so that editors jump there.
    package var description: String {
        let kind =
            switch severity {
            case .error: ""
            case .warning: "warning: "
            case .note: "note: "
            }
        let subject = key.map { "\($0): " } ?? ""
        let page = hardening.map { " (docs/reference/harden.md#\($0.rawValue))" } ?? ""
        return "\(origin): \(kind)\(subject)\(message)\(page)".printable
    }
}

/// Where a value came from. Later ones win: defaults, the file, the environment, flags.
package enum ConfigurationOrigin: Sendable, Equatable, CustomStringConvertible {
    case builtIn
    case file(path: String, line: Int?)
    case environment(variable: String)
    case flag(String)

    package var description: String {
        switch self {
        case .builtIn: "default"
        case .file(let path, let line?): "\(path):\(line)"
        case .file(let path, nil): path
        case .environment(let variable): "environment variable \(variable)"
        case .flag(let flag): "option \(flag)"
        }
    }
}

/// A configuration that no server may start with.
package struct InvalidConfiguration: Error, Sendable, Equatable, CustomStringConvertible {
    /// All that was found: errors, of which there is at least one, then the rest. A warning may name the cause of an error.
    package var diagnostics: [ConfigurationDiagnostic]

    package var description: String { diagnostics.map(\.description).joined(separator: "\n") }
}

/// Why one value is refused, to be read after the key's name: "is 70000; it must be …".
package struct ValueProblem: Error, Sendable, Equatable, CustomStringConvertible {
    package var message: String
    /// The message already explains that the value is a placeholder.
    var isAboutPlaceholder = false
    package var description: String { message }

    package init(_ message: String) { self.message = message }
}
