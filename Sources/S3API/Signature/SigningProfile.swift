import Checksum
import Crypto
import HTTPServer
import Metadata
import NIOHTTP1
import Synchronization

/// All of an `Authorization` header but the signature itself, once a request signed that way has been verified: who signs, with
/// which key, over which headers. A client sends the same for a day, so that it need not be taken apart for each request.
final class SigningProfile: Sendable {
    static let signatureDigitCount = 64
    /// More headers than a client of S3 sends; a signature over more is verified at length.
    static let fieldCountMax = 32

    /// The header's text as far as `Signature=`.
    let text: String
    let identity: S3Identity
    let key: SigningKey
    let scope: SigningScope
    /// The end of the string to sign's head, `20130524/us-east-1/s3/aws4_request\n`.
    private let scopeLine: String
    private let names: [String]
    /// The host is signed, and what every signed request has.
    private let coversAuthentication: Bool
    /// The canonical request's last line but one, `host;x-amz-date\n`.
    private let namesLine: String

    /// - Returns: `nil` where the header does not end with the signature.
    init?(_ presented: PresentedSignature, authorization: String, identity: S3Identity, key: SigningKey) {
        guard presented.place == .header, Self.text(of: authorization).hasSuffix("Signature=") else { return nil }
        text = String(Self.text(of: authorization))
        self.identity = identity
        self.key = key
        scope = presented.scope
        scopeLine = "\(presented.scope.text)\n"
        names = presented.signedHeaders
        coversAuthentication = Set(names).isSuperset(of: ["host", "x-amz-date", "x-amz-content-sha256"])
        namesLine = "\(presented.signedHeaders.joined(separator: ";"))\n"
    }

    /// A header's text without the signature.
    static func text(of authorization: String) -> Substring {
        Substring(authorization.utf8.dropLast(signatureDigitCount))
    }

    /// Where the signed headers stand, in the order of their names, and the bytes of their values. Nil if one is missing, empty, repeated, or
    /// has to be normalized first, and if a header is not signed that must be.
    private func signedFields(_ headers: HTTPHeaders) -> (indices: [32 of HTTPHeaders.Index], byteCount: Int)? {
        let end = headers.endIndex
        var indices = [32 of HTTPHeaders.Index](repeating: end)
        guard names.count <= indices.count else { return nil }
        var (foundCount, byteCount) = (0, 0)
        for index in headers.indices {
            let (name, value) = headers[index]
            guard let place = names.firstIndex(where: { ASCIICase.equal($0, name) }) else {
                if SignedHeaders.mustCover(name) { return nil }
                continue
            }
            guard indices[place] == end, !value.isEmpty, SignedHeaders.isCanonical(value) else { return nil }
            indices[place] = index
            foundCount += 1
            byteCount += value.utf8.count
        }
        return foundCount == names.count ? (indices, byteCount) : nil
    }

    /// Whether the headers are signed, in the simplest of all cases: each signed header is there once and in
    /// canonical form, and so is the path. Everything else is `false`, right or wrong: the caller verifies it at length then.
    ///
    /// - Parameter path: in canonical form, without a query.
    func signs(method: String, path: [UInt8], fields: RequestFields) -> Bool {
        guard coversAuthentication, fields.amazonDate.hasPrefix(scope.date), let signed = signedFields(fields.all)
        else { return false }
        // Each name is there twice, with a separator; each value has a line's end.
        let headersByteCount = 2 * namesLine.utf8.count + signed.byteCount + names.count
        let byteCount = method.utf8.count + path.count + headersByteCount + fields.contentHash.utf8.count + 4
        let canonicalRequest = [UInt8](byteCountMax: byteCount) { text in
            text.append(copying: method)
            text.append("\n")
            text.append(copying: path.span)
            text.append("\n\n")
            for place in names.indices {
                text.append(copying: names[place])
                text.append(":")
                text.append(copying: fields.all[signed.indices[place]].value)
                text.append("\n")
            }
            text.append("\n")
            text.append(copying: namesLine)
            text.append(copying: fields.contentHash)
        }
        var hash = SHA256()
        unsafe canonicalRequest.withUnsafeBytes { unsafe hash.update(bufferPointer: $0) }
        let stringToSign = [UInt8](byteCountMax: 128 + fields.amazonDate.utf8.count + scopeLine.utf8.count) { text in
            text.append("AWS4-HMAC-SHA256\n")
            text.append(copying: fields.amazonDate)
            text.append("\n")
            text.append(copying: scopeLine)
            text.append(hexadecimal: hash.finalize())
        }
        return key.isValid(
            signature: fields.authorization.utf8.span.extracting(last: Self.signatureDigitCount), for: stringToSign)
    }
}

/// The headers of a request, those of its authentication found.
struct RequestFields {
    let all: HTTPHeaders
    private(set) var authorization = ""
    /// 16 bytes: `YYYYMMDD'T'HHMMSS'Z'`.
    private(set) var amazonDate = ""
    private(set) var contentHash = ""

    /// - Returns: `nil` if one of authentication is missing, repeated or of an unusual kind.
    init?(_ headers: HTTPHeaders) {
        guard headers.count <= SigningProfile.fieldCountMax else { return nil }
        all = headers
        for (name, value) in headers {
            // The length rules most headers out.
            switch name.utf8.count {
            case 10 where ASCIICase.equal(name, "x-amz-date"):
                guard amazonDate.isEmpty else { return nil }
                amazonDate = value
            case 13 where ASCIICase.equal(name, "authorization"):
                guard authorization.isEmpty else { return nil }
                authorization = value
            case 20 where ASCIICase.equal(name, "x-amz-content-sha256"):
                guard contentHash.isEmpty else { return nil }
                contentHash = value
            case 20 where ASCIICase.equal(name, "x-amz-security-token"): return nil
            default: break
            }
        }
        guard amazonDate.utf8.count == 16, !contentHash.isEmpty, !authorization.isEmpty else { return nil }
    }
}

/// Profiles of clients by the text of their headers. Safe from any thread.
///
/// Each text has one place, and a later one takes it: what is forgotten is verified at length once more. Only what was verified
/// is kept, so that strangers change nothing here.
final class SigningProfileCache: Sendable {
    private static let placeCount = 256
    private let places = Mutex<[SigningProfile?]>(Array(repeating: nil, count: placeCount))

    func profile(for authorization: String) -> SigningProfile? {
        let text = SigningProfile.text(of: authorization)
        let place = Self.place(of: text)
        // Unlike that of its bytes, the comparison of ASCII strings is one of memory.
        guard let profile = places.withLock({ $0[place] }), profile.text == text else { return nil }
        return profile
    }

    func insert(_ profile: SigningProfile) {
        let place = Self.place(of: profile.text[...])
        // The old one is released after the lock.
        let old = places.withLock { places in
            defer { places[place] = profile }
            return places[place]
        }
        _ = consume old
    }

    private static func place(of text: Substring) -> Int {
        Int(unsafe text.utf8.span.withUnsafeBytes { unsafe CRC32C.checksum($0) }) % placeCount
    }
}
