import Addresses
import Glibc
import SavedFiles

// Checks that need several keys at once.

extension S3Keys {
    func check(_ reader: ConfigurationReader) {
        reader.checkUnique(domains, what: "domain")
        let accounts = [root] + users
        for account in accounts { reader.checkOnce(account.secretKey, account.secretKeyFile, what: "secret key") }
        reader.checkUnique(accounts.map(\.accessKey).filter { !$0.value.isEmpty }, what: "access key", isSecret: true)
        for (index, account) in users.enumerated() where !account.canonicalID.value.isEmpty {
            let earlier = accounts[...index].first { $0.canonicalID.value == account.canonicalID.value }
            guard let earlier, earlier.displayName != account.displayName else { continue }
            reader.report(
                about: account.canonicalID,
                "is also the id of '\(earlier.displayName)'; accounts that share an id must share the display_name")
        }
    }
}

extension ConfigurationReader {
    /// - Parameter isSecret: the message does not repeat the value.
    func checkUnique<Value: Hashable>(_ values: [Located<Value>], what: String, isSecret: Bool = false) {
        var first: [Value: Located<Value>] = [:]
        for value in values {
            if let earlier = first[value.value] {
                let text = isSecret ? "" : " \(value.value)"
                report(about: value, "the \(what)\(text) is used twice, also by \(earlier.key)")
            } else {
                first[value.value] = value
            }
        }
    }

    /// A secret is given as a value or in a file.
    func checkOnce<Value, File>(_ value: Located<Value>?, _ file: Located<File>?, what: String) {
        guard let value, value.isGiven, let file else { return }
        // The key of a variable is not in the file.
        let other = if case .environment = value.origin { "the \(value.origin)" } else { value.key }
        report(about: file, "is set together with \(other); set the \(what) in only one of them")
    }

    /// Two servers cannot listen on one address (port 0 is a different free one each time).
    func checkDifferent(_ first: Located<NetworkAddress>, _ second: Located<NetworkAddress>) {
        guard first.value == second.value, first.value.port != 0 else { return }
        let (blamed, other) = second.isGiven ? (second, first) : (first, second)
        report(about: blamed, "is \(blamed.value), which is also the address of \(other.key)")
    }

    func checkReadable(_ file: Located<String>) {
        guard unsafe access(file.value, R_OK) != 0 else { return }
        report(about: file, "'\(file.value)' cannot be read: \(SavedFile.systemReason)")
    }

    /// Both files or none, and readable now rather than at the first connection.
    func checkTLS(certificate: Located<String>?, privateKey: Located<String>?) -> ServerConfiguration.TLS? {
        for file in [certificate, privateKey].compactMap({ $0 }) { checkReadable(file) }
        switch (certificate, privateKey) {
        case (let certificate?, let privateKey?):
            return ServerConfiguration.TLS(certificateFile: certificate.value, privateKeyFile: privateKey.value)
        case (let certificate?, nil):
            report(about: certificate, "requires tls.private_key_file")
        case (nil, let privateKey?):
            report(about: privateKey, "requires tls.certificate_file")
        case (nil, nil):
            break
        }
        return nil
    }

    /// No two of the paths are equal, and none lies inside another: each belongs to one part of the server, which may clear it.
    func checkApart(_ paths: [Located<String>]) {
        for (index, path) in paths.enumerated() {
            for other in paths[..<index] {
                let a = PathComponents(path.value)
                let b = PathComponents(other.value)
                guard a.contains(b) || b.contains(a) else { continue }
                // Blame a line that a person wrote, if one of the two was written.
                let (blamed, reference) = path.isGiven || !other.isGiven ? (path, other) : (other, path)
                let relation =
                    a == b
                    ? "is the path of"
                    : PathComponents(reference.value).contains(PathComponents(blamed.value)) ? "is inside" : "contains"
                report(
                    about: blamed,
                    "'\(blamed.value)' \(relation) \(reference.key)'s '\(reference.value)'; each needs a directory of its own")
            }
        }
    }
}

/// A path without its empty and `.` parts; `..` is resolved by its letters, symbolic links are not.
private struct PathComponents: Equatable {
    var isAbsolute: Bool
    var parts: [Substring] = []

    init(_ path: String) {
        isAbsolute = path.hasPrefix("/")
        for part in path.split(separator: "/") where part != "." {
            if part == "..", let last = parts.last, last != ".." {
                parts.removeLast()
            } else if part != ".." || !isAbsolute {
                parts.append(part)
            }
        }
    }

    /// The other path is this one or below it.
    func contains(_ other: PathComponents) -> Bool {
        isAbsolute == other.isAbsolute && other.parts.starts(with: parts)
    }
}
