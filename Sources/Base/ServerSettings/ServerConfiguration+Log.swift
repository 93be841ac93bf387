package import Addresses
import TextFormats

extension ServerConfiguration {
    package struct Log: Sendable, Equatable {
        package enum Level: String, Sendable, CaseIterable { case trace, debug, info, notice, warning, error, critical }
        package enum Format: String, Sendable, CaseIterable { case logfmt, json }

        package enum Target: Sendable, Equatable {
            case off
            case standardOutput
            case file(String)
            case webhook(ServiceURL)
        }

        package struct Access: Sendable, Equatable {
            package var target: Target
            package var bufferBytes: Int
            /// As it was when the configuration was loaded.
            package var token: CredentialFile?
            /// PEM; nil for the system's authorities.
            package var authorityFile: String?
        }

        package var level: Level
        package var format: Format
        /// Nil if slow requests are not logged.
        package var slowRequestThreshold: Duration?
        package var access: Access
    }
}

extension ServerConfiguration.Log {
    init(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
        level = section.value("level", .choice(), default: .info, environment: "RUSTFS_LOG_LEVEL", flag: "--log-level").value
        format = section.value("format", .choice(), default: .logfmt, environment: "RUSTFS_LOG_FORMAT").value
        let milliseconds = section.value(
            "slow_request_threshold", .threshold, default: 1000, environment: "RUSTFS_LOG_SLOW_REQUEST_THRESHOLD"
        ).value
        slowRequestThreshold = milliseconds > 0 ? .milliseconds(milliseconds) : nil
        access = section.section("access") { Access(reading: $0, reader) }
    }
}

extension ServerConfiguration.Log.Access {
    fileprivate init(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
        section.adviseIfMalformed("put the destination under 'target', as in 'access: {target: stdout}'")
        target = section.value("target", .target, default: .off, environment: "RUSTFS_LOG_ACCESS_TARGET").value
        bufferBytes = section.value("buffer_bytes", .integer(64 << 10...1 << 30), default: 16 << 20).value
        let tokenFile = section.optional(
            "token_file", .file(CredentialFile.bearerToken), environment: "RUSTFS_LOG_ACCESS_TOKEN_FILE")
        let authorities = section.optional("ca_file", .path, environment: "RUSTFS_LOG_ACCESS_CA_FILE")
        (token, authorityFile) = (tokenFile?.value, authorities?.value)
        if case .webhook = target { return }
        guard !reader.hasError(at: "log.access.target") else { return }
        let unused = "has no effect, because log.access.target is not a URL"
        if let tokenFile { reader.report(.warning, about: tokenFile, unused) }
        if let authorities { reader.report(.warning, about: authorities, unused) }
    }
}

extension ValueType<UInt64> {
    /// In milliseconds, and 0 for off. The key names no unit, so the value must.
    fileprivate static var threshold: Self {
        Self(
            name: "duration with a unit / off",
            parse: { (raw) throws(ValueProblem) in
                guard raw.text != "off", raw.text != "0", raw.truth != false else { return 0 }
                guard let count = WrittenDuration.milliseconds(raw.text) else {
                    throw ValueProblem("is '\(raw.text)'; it must be off, or \(WrittenDuration.form)")
                }
                guard count <= 86_400_000 else { throw ValueProblem("is \(raw.text); it must be at most 1d") }
                return count
            },
            write: { $0 == 0 ? "off" : WrittenDuration.text(milliseconds: $0) })
    }
}

extension ValueType<ServerConfiguration.Log.Target> {
    /// Neither errors nor `write` repeat a URL's path or query, which may hold a token.
    fileprivate static var target: Self {
        Self(
            name: "off / stdout / path / URL",
            parse: { (raw) throws(ValueProblem) in
                let text = raw.text.withoutSurroundingSpace
                if text == "off" || raw.truth == false { return .off }
                if text == "stdout" || text == "/dev/stdout" { return .standardOutput }
                // A mistyped word or URL must not become the name of a file.
                if ["/", "./", "../"].contains(where: text.hasPrefix) { return .file(try ValueType<String>.path.parse(raw)) }
                guard text.hasPrefix("http://") || text.hasPrefix("https://") else {
                    throw ValueProblem(
                        "must be off, stdout, a path that begins with / or ./, or a URL that begins with https://")
                }
                guard !text.dropFirst(8).prefix(while: { $0 != "/" && $0 != "?" }).contains("@") else {
                    throw ValueProblem("contains a user name or a password; use log.access.token_file")
                }
                do throws(AddressProblem) { return .webhook(try ServiceURL(text)) } catch { throw ValueProblem("\(error)") }
            },
            write: { target in
                switch target {
                case .off: "off"
                case .standardOutput: "stdout"
                case .file(let path): path
                case .webhook(let url): ShownSettings.text(of: url)
                }
            })
    }
}
