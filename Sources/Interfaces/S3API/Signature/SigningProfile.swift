import Checksum
import MetadataState
import Synchronization

/// What an `Authorization` header says besides the signature itself, and the key for that. A client sends the same for a day, so that
/// it need not be taken apart for each request. It spares no check: the request is verified like any other.
final class SigningProfile: Sendable {
    private static let signatureDigitCount = 64

    /// The header's text before the signature.
    fileprivate let text: [UInt8]
    let scope: SigningScope
    let signedHeaders: SignedHeaderNames
    /// What `key` is made of: an access key can be made anew with another one.
    let secretKey: String
    let key: SigningKey

    /// - Returns: `nil` where the header does not end with the signature.
    init?(_ presented: PresentedSignature, authorization: String, secretKey: String, key: SigningKey) {
        guard presented.place == .header, let start = Self.signatureStart(in: authorization.utf8.span),
            authorization.utf8.dropFirst(start).elementsEqual(presented.signature.utf8),
            authorization.utf8.prefix(start).reversed().starts(with: "Signature=".utf8.reversed())
        else { return nil }
        text = Array(authorization.utf8.prefix(start))
        scope = presented.scope
        signedHeaders = presented.signedHeaders
        self.secretKey = secretKey
        self.key = key
    }

    /// The signature of a header that has this profile.
    func signature(in authorization: String) -> Substring { Substring(authorization.utf8.dropFirst(text.count)) }

    /// Nil: the header is too short, or a parser would find the end of a field within its last bytes.
    fileprivate static func signatureStart(in authorization: Span<UInt8>) -> Int? {
        guard authorization.count > signatureDigitCount else { return nil }
        let signature = authorization.extracting(last: signatureDigitCount)
        // Space and comma lie below all digits.
        return signature.leastByte >= UInt8(ascii: "0") ? authorization.count - signatureDigitCount : nil
    }
}

/// Profiles of clients by the text of their headers. Safe from any thread.
///
/// Each text has one place, and a later one takes it: what is forgotten is taken apart once more. Only what was verified is kept, so that
/// strangers change nothing here.
final class SigningProfileCache: Sendable {
    private static let placeCount = 256
    private let places = Mutex<[SigningProfile?]>(Array(repeating: nil, count: placeCount))

    func profile(for authorization: String) -> SigningProfile? {
        let bytes = authorization.utf8.span
        guard let start = SigningProfile.signatureStart(in: bytes) else { return nil }
        let place = Self.place(of: bytes.extracting(first: start))
        guard let profile = places.withLock({ $0[place] }) else { return nil }
        let text = profile.text
        guard text.count == start, unsafe bytes.bytes.starts(with: text.span) else { return nil }
        return profile
    }

    func insert(_ profile: SigningProfile) {
        let text = profile.text
        let place = Self.place(of: text.span)
        // The old one is released after the lock.
        let old = places.withLock { exchange(&$0[place], with: profile) }
        _ = consume old
    }

    private static func place(of text: Span<UInt8>) -> Int {
        Int(unsafe text.withUnsafeBytes { unsafe CRC32C.checksum($0) }) % placeCount
    }
}
