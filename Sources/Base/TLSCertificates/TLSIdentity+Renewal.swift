import NIOSSL

/// Whether clients that accept an old certificate would accept this one. An old one that does not work needs no protection.
extension TLSIdentity {
    /// Certificates of unrelated hosts often share these.
    private static let loopbackHosts: Set<String> = ["localhost", "127.0.0.1", "0:0:0:0:0:0:0:1"]

    /// A fault that nobody intends.
    func regression(from old: TLSIdentity, in files: TLSFiles, at now: Int) -> TLSFiles.Problem? {
        guard Validity(old.chain[0]).contains(now) else { return nil }
        let own = Validity(chain[0])
        guard own.contains(now) else {
            let when = now < own.start ? "is not valid until \(own.startText)" : "expired at \(own.endText)"
            return TLSFiles.Problem(files.certificate, "contains a certificate that \(when)")
        }
        // Peers try a real handshake, and may get intermediate certificates from their authorities.
        guard files.port != .peer, old.defect(at: now) == nil else { return nil }
        if let defect = defect(at: now) { return TLSFiles.Problem(files.certificate, defect) }
        guard losesIntermediate(of: old) else { return nil }
        // A file that breaks off between two certificates is still valid PEM.
        if old.intermediates.contains(where: { chain[0].isIssued(by: $0) }) {
            return TLSFiles.Problem(files.certificate, "lacks the intermediate certificate that it had before")
        }
        guard old.intermediates.contains(where: { chain.contains($0) }) else { return nil }
        return TLSFiles.Problem(files.certificate, "has a new issuer, but still the intermediate certificate of the old one")
    }

    /// A change that is probably a mistake, but may be intended.
    func doubt(after old: TLSIdentity, in files: TLSFiles, at now: Int) -> TLSFiles.Problem? {
        guard files.port != .peer, Validity(old.chain[0]).contains(now), old.defect(at: now) == nil else { return nil }
        let remedy = "send SIGHUP if that is intended"
        let all = Set(old.chain[0].hosts)
        let before = all.isSubset(of: Self.loopbackHosts) ? all : all.subtracting(Self.loopbackHosts)
        let sharesHost = chain[0].hosts.contains { new in before.contains { Self.covers(new, $0) || Self.covers($0, new) } }
        if !before.isEmpty, !sharesHost {
            return TLSFiles.Problem(files.certificate, "is for other hosts than the certificate in use; \(remedy)")
        }
        guard losesIntermediate(of: old) else { return nil }
        return TLSFiles.Problem(files.certificate, "has a new issuer, and no intermediate certificate for it; \(remedy)")
    }

    func hostsDropped(from old: TLSIdentity) -> [String] {
        let names = chain[0].hosts
        return old.chain[0].hosts.filter { host in !names.contains { Self.covers($0, host) } }
    }

    private static func covers(_ name: String, _ host: String) -> Bool {
        name == host || (name.hasPrefix("*.") && name.dropFirst() == host.drop(while: { $0 != "." }))
    }

    /// Those in the chain that issued the node's own certificate, other than a root.
    private var intermediates: [NIOSSLCertificate] {
        chain.dropFirst().filter { chain[0].isIssued(by: $0) && $0.issuerName != $0.subjectName }
    }

    /// A certificate that comes directly from the old chain's root needs none.
    private func losesIntermediate(of old: TLSIdentity) -> Bool {
        intermediates.isEmpty && !old.intermediates.isEmpty && chain[0].issuerName != old.chain.last?.issuerName
    }

    private func defect(at now: Int) -> String? {
        guard chain[0].allowsServerUse else { return "contains a certificate that does not allow server use" }
        guard let issuer = intermediates.lastToExpire, issuer.notValidAfter < now else { return nil }
        return "contains an intermediate certificate that expired at \(Validity(issuer).endText)"
    }
}
