import TextFormats

extension ServerConfiguration {
    /// The master keys that the operator has configured: the present one, then earlier ones.
    package var masterSecrets: [String] {
        encryption.secrets + (metadata.engineType == .replicated ? metadata.replication?.security.secrets ?? [] : [])
    }

    /// The secrets under which a backup seals a generated master key. Their holders can administer the node anyway.
    /// Blocks.
    package func backupPasswords() -> [String?] {
        [s3.root.usesPublicCredentials ? nil : s3.root.secretKey, admin.token?.secret]
    }
}

extension ServerConfiguration.Admin.Token {
    /// The token that an operator's shell has for `rustfs-admin`.
    package init?(in environment: [String: String]) {
        guard
            let token = environment["RUSTFS_ADMIN_TOKEN_FILE"].map(Self.file)
                ?? environment["RUSTFS_ADMIN_TOKEN"].map(Self.text),
            token != .text("")
        else { return nil }
        self = token
    }

    /// Blocks, because the file may have changed.
    package var secret: String? {
        switch self {
        case .text(let text): text
        case .file(let path): try? CredentialFile.adminToken(path).secret
        }
    }
}

extension CredentialFile {
    /// The lines of any file of secrets. Of a line such as `RUSTFS_SECRET_KEY=…` in the packages' files, it takes the value. Blocks.
    package static func secrets(in path: String) throws(ValueProblem) -> [String] {
        let lines = try text(of: path).split(whereSeparator: \.isNewline).map { String($0).withoutSurroundingSpace }
        let secrets = lines.filter { !$0.isEmpty }.map { line in
            line.hasPrefix("RUSTFS_") ? String(line.drop { $0 != "=" }.dropFirst()) : line
        }
        guard !secrets.isEmpty else { throw ValueProblem("'\(path)' contains no secret") }
        return secrets
    }
}
