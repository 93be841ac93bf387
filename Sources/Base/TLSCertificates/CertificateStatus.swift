import NIOSSL

/// A certificate or an authority that is in use.
package struct CertificateStatus: Sendable {
    package let name: String
    package let file: TLSFiles.File
    package let validity: Validity
    package let serial: String
    /// Why the files on disk are not the ones in use.
    package var refusal: TLSFiles.Problem?

    /// The certificate, and then the authority if there is one.
    static func all(of identity: TLSIdentity, in files: TLSFiles, refusal: TLSFiles.Problem?, at now: Int) -> [Self] {
        let port = files.port.rawValue
        var all = [Self(name: port, file: files.certificate, validity: identity.validity, serial: identity.chain[0].serialText)]
        if let file = files.authority, let authority = identity.decisiveAuthority(for: files.port, at: now) {
            let name = files.port == .peer ? "\(port)_ca" : "\(port)_client_ca"
            all.append(Self(name: name, file: file, validity: Validity(authority), serial: authority.serialText))
        }
        all[all.firstIndex { $0.file == refusal?.file } ?? 0].refusal = refusal
        return all
    }
}
