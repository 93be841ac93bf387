import NIOSSL
import TextFormats

/// These serve warnings and the checks of renewals. They verify no signature, and grant no trust.
extension NIOSSLCertificate {
    var serialText: String { String(decoding: Hexadecimal.encode(serialNumber), as: UTF8.self) }

    /// Its DNS names and IP addresses, or else its common name.
    var hosts: [String] {
        let names = _subjectAlternativeNames().compactMap { name -> String? in
            let bytes = [UInt8](name.contents)
            if name.nameType == .dnsName { return String(decoding: bytes, as: UTF8.self).lowercased() }
            guard name.nameType == .ipAddress else { return nil }
            guard bytes.count == 16 else { return bytes.map { String($0) }.joined(separator: ".") }
            let groups = (0..<8).map { (index: Int) -> Int in Int(bytes[2 * index]) * 256 + Int(bytes[2 * index + 1]) }
            return groups.map { String($0, radix: 16) }.joined(separator: ":")
        }
        return names.isEmpty ? subjectName.filter { $0.type == .commonName }.map { $0.value.lowercased() } : names
    }

    /// Whether its extended key usage, if it has one, includes `serverAuth` (RFC 5280, section 4.2.1.12).
    var allowsServerUse: Bool {
        let serverAuth: [UInt8] = [0x06, 0x08, 0x2B, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01]
        guard let usages = extensionBytes("2.5.29.37") else { return true }
        return usages.indices.contains { usages[$0...].starts(with: serverAuth) }
    }

    /// An authority that gets a new key often keeps its name, so the key identifiers count too (sections 4.2.1.1 and 4.2.1.2).
    func isIssued(by issuer: NIOSSLCertificate) -> Bool {
        guard issuerName == issuer.subjectName else { return false }
        guard let own = issuer.extensionBytes("2.5.29.14"), let wanted = extensionBytes("2.5.29.35"), wanted.count > 2 else {
            return true
        }
        // A sequence, whose optional first field is the identifier under another tag.
        let headerCount: Int = wanted[1] < 0x80 ? 2 : 2 + Int(wanted[1] & 0x7F)
        let fields = wanted.dropFirst(headerCount)
        return fields.first != 0x80 || fields.dropFirst().starts(with: own.dropFirst())
    }

    /// Whether it takes over all that `other` has issued.
    fileprivate func renews(_ other: NIOSSLCertificate) -> Bool {
        notValidAfter > other.notValidAfter && keyBytes == other.keyBytes
    }

    private var keyBytes: [UInt8]? { try? extractPublicKey().toSPKIBytes() }

    private func extensionBytes(_ identifier: String) -> [UInt8]? {
        let wanted = NIOSSLObjectIdentifier(identifier)
        return _extensions.first { $0.objectIdentifier == wanted }.map { [UInt8]($0.data) }
    }
}

extension [NIOSSLCertificate] {
    var firstToExpire: NIOSSLCertificate? { self.min { $0.notValidAfter < $1.notValidAfter } }
    var lastToExpire: NIOSSLCertificate? { self.max { $0.notValidAfter < $1.notValidAfter } }

    /// Skips renewed and expired ones, unless all have expired.
    func nextToExpire(at now: Int) -> NIOSSLCertificate? {
        var current: [NIOSSLCertificate] = []
        for namesakes in Dictionary(grouping: self, by: { $0.subjectName }).values {
            current += namesakes.filter { one in one.notValidAfter >= now && !namesakes.contains { $0.renews(one) } }
        }
        // The file's order breaks ties.
        return filter { one in current.contains { $0 === one } }.firstToExpire ?? lastToExpire
    }
}
