import SavedFiles

/// A credential of the configuration, for comparing it with those of other nodes.
package struct ConfiguredSecret: Sendable, Equatable {
    /// As it was at the start.
    var text: String
    /// Its file, if the node reads that again while it runs.
    var path: String?

    /// The value in effect. Blocks on the file system.
    package func read() -> String {
        guard let path, SavedFile.canBeReadAgain(path), let token = try? CredentialFile.bearerToken(path) else { return text }
        return token.secret
    }
}
