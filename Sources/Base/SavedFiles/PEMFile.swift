package import NIOSSL
import TextFormats

/// Certificates and private keys: PEM as an editor saves it, or DER. Reading blocks.
package enum PEMFile {
    /// A system's bundle of authorities has a few hundred KiB.
    private static let byteCountMax = 16 << 20
    private static let opening = "-----BEGIN "

    /// At least one, in the order of the file.
    package static func certificates(_ path: String) throws(SavedFile.Problem) -> [NIOSSLCertificate] {
        let (bytes, text) = try read(path)
        guard text.contains(opening) else {
            guard let certificate = try? NIOSSLCertificate(bytes: bytes, format: .der) else { throw notPEM("certificate") }
            return [certificate]
        }
        if let certificates = try? NIOSSLCertificate.fromPEMBytes(Array(text.utf8)) { return certificates }
        guard text.contains("CERTIFICATE-----") else { throw holdsOther(than: "certificate", text) }
        throw SavedFile.Problem(description: "contains a certificate that is damaged or truncated")
    }

    package static func privateKey(_ path: String) throws(SavedFile.Problem) -> NIOSSLPrivateKey {
        let (bytes, text) = try read(path)
        guard text.contains(opening) else {
            guard let key = try? NIOSSLPrivateKey(bytes: bytes, format: .der) else { throw notPEM("private key") }
            return key
        }
        if let key = try? NIOSSLPrivateKey(bytes: Array(text.utf8), format: .pem) { return key }
        if text.contains("ENCRYPTED PRIVATE KEY-----") || text.contains("Proc-Type: 4,ENCRYPTED") {
            throw SavedFile.Problem(
                description: "contains a key that needs a passphrase; remove the passphrase with 'openssl pkey'")
        }
        guard text.contains("PRIVATE KEY-----"), !text.contains("\(opening)OPENSSH") else {
            throw holdsOther(than: "private key for TLS", text)
        }
        throw SavedFile.Problem(description: "contains a private key that is damaged, truncated or of an unsupported type")
    }

    private static func read(_ path: String) throws(SavedFile.Problem) -> (bytes: [UInt8], text: String) {
        let file = try SavedFile(path, byteCountMax: byteCountMax)
        guard !file.bytes.isEmpty else { throw SavedFile.Problem(description: "is empty") }
        // The comments between the blocks may have any encoding.
        let text = (try? file.text()) ?? String(decoding: file.bytes, as: UTF8.self)
        // Files that were joined have a byte order mark each, and the block behind one would be skipped.
        let lines = text.utf8.split(omittingEmptySubsequences: false) { $0 == 0x0A }.map { line in
            String(decoding: line.dropFirst(line.starts(with: "\u{FEFF}".utf8) ? 3 : 0), as: UTF8.self)
        }
        // As when it was copied out of YAML. Beside other blocks an indented one is a comment, and must not become trusted.
        let isIndented = !lines.contains { $0.hasPrefix(opening) }
        return (file.bytes, (isIndented ? lines.map(\.withoutSurroundingSpace) : lines).joined(separator: "\n"))
    }

    private static func notPEM(_ wanted: String) -> SavedFile.Problem {
        SavedFile.Problem(
            description: "contains no \(wanted) in PEM or DER format (convert a .pfx or .p12 file with 'openssl pkcs12')")
    }

    private static func holdsOther(than wanted: String, _ text: String) -> SavedFile.Problem {
        let label = text.firstRange(of: opening).map { text[$0.upperBound...].prefix(32).prefix { $0 != "-" } } ?? ""
        return SavedFile.Problem(description: "contains no \(wanted): its first block is '\(String(label).printable)'")
    }
}
