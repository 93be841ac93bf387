import GRPCServer
import Synchronization
import TextFormats

/// The keys in a call's headers, decoded once for as long as its connection repeats them.
///
/// This proves nothing. Each call still looks its key up and compares the secret, so a revocation takes effect at once.
final class SentKeys: Sendable {
    let accessKey: String
    let token: String?
    private let secretKey: [UInt8]

    /// RFC 7617. Neither of the two keys can have a colon in it that matters: the first one divides them.
    fileprivate init?(_ credentials: GRPCCredentials) {
        let (field, scheme) = (credentials.authorization, "basic ")
        guard ASCIICase.hasPrefix(field, scheme),
            let bytes = Base64.decode(Array(Array(field.utf8).dropFirst(scheme.utf8.count))),
            let colon = bytes.firstIndex(of: UInt8(ascii: ":"))
        else { return nil }
        accessKey = String(decoding: bytes[..<colon], as: UTF8.self)
        (secretKey, token) = (Array(bytes[(colon + 1)...]), credentials.securityToken)
    }

    /// Takes the same time however much of the guess is right.
    @inline(never)
    func hasSecret(_ secret: String) -> Bool {
        let expected = secret.utf8.span
        guard !expected.isEmpty else { return secretKey.isEmpty }
        var (difference, place) = (secretKey.count ^ expected.count, 0)
        for byte in secretKey {
            difference |= Int(byte ^ expected[place])
            place = place + 1 < expected.count ? place + 1 : 0
        }
        return difference == 0
    }
}

extension GRPCContext {
    /// Nil: the call has no `authorization` header that uses Basic.
    var sentKeys: SentKeys? {
        guard let credentials = headers.credentials else { return nil }
        return credentials.parsed.withLock { parsed in
            if parsed == nil { parsed = SentKeys(credentials) }
            return parsed as? SentKeys
        }
    }
}
