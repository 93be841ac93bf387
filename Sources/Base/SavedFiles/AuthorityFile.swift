package import NIOSSL

/// The last usable content of a file with certificate authorities.
package struct AuthorityFile: Sendable {
    package let path: String
    /// Empty until the file has been usable once.
    package private(set) var certificates: [NIOSSLCertificate]
    /// Why the file is not usable now.
    package private(set) var problem: SavedFile.Problem?
    private var stamp: [Int]?

    package init(_ path: String, certificates: [NIOSSLCertificate] = []) {
        self.path = path
        self.certificates = certificates
    }

    /// Reads the file if it has changed, unless it is a pipe, which would block or be empty. Blocks.
    package func refreshed() -> AuthorityFile {
        let now = SavedFile.stamp(path)
        guard now != stamp, now.isEmpty || SavedFile.canBeReadAgain(path) else { return self }
        var next = AuthorityFile(path, certificates: certificates)
        do {
            next.certificates = try PEMFile.certificates(path)
            next.stamp = now
        } catch { next.problem = error }
        return SavedFile.stamp(path) == now ? next : self
    }
}
