import Crypto
import CryptoExtras
import TextFormats

/// A public key of a provider (a JWK of RFC 7517).
struct JSONWebKey: Sendable {
    private enum Material {
        case rsa(_RSA.Signing.PublicKey)
        case p256(P256.Signing.PublicKey)
    }

    /// Large providers have about ten.
    private static let countMax = 100

    private let id: String
    private let material: Material

    /// The keys of a JWK set that can verify tokens here. Others are left out: a provider also has keys for other purposes.
    /// - Returns: nil: it is no JWK set, or too large.
    static func all(in document: [UInt8]) -> [JSONWebKey]? {
        guard let keys = JSONObject(document)?.list("keys"), keys.count <= countMax else { return nil }
        return keys.compactMap { JSONObject($0).flatMap(JSONWebKey.init) }
    }

    private init?(_ key: JSONObject) {
        func number(_ name: String) -> [UInt8]? { key.text(name).flatMap { Base64URL.decode(Array($0.utf8)[...]) } }
        let algorithm: IDToken.Algorithm
        switch key.text("kty") {
        case "RSA":
            // Less than 2048 bits are refused there.
            guard let n = number("n"), let e = number("e"), let key = try? _RSA.Signing.PublicKey(n: n, e: e) else {
                return nil
            }
            (material, algorithm) = (.rsa(key), .rs256)
        case "EC":
            guard key.text("crv") == "P-256", let x = number("x"), let y = number("y"), x.count == 32, y.count == 32,
                let key = try? P256.Signing.PublicKey(x963Representation: [4] + x + y)
            else { return nil }
            (material, algorithm) = (.p256(key), .es256)
        default: return nil
        }
        guard let id = key.text("kid"), key.text("use") ?? "sig" == "sig",
            key.text("alg") ?? algorithm.rawValue == algorithm.rawValue
        else { return nil }
        self.id = id
    }

    /// The token names this key, and an algorithm that it is for.
    func isNamed(by token: IDToken) -> Bool {
        guard id == token.keyID else { return false }
        return switch material {
        case .rsa: token.algorithm == .rs256
        case .p256: token.algorithm == .es256
        }
    }

    func hasSigned(_ token: IDToken) -> Bool {
        let digest = SHA256.hash(data: token.signedBytes)
        switch material {
        case .rsa(let key):
            let signature = _RSA.Signing.RSASignature(rawRepresentation: token.signature)
            return key.isValidSignature(signature, for: digest, padding: .insecurePKCS1v1_5)
        case .p256(let key):
            guard let signature = try? P256.Signing.ECDSASignature(rawRepresentation: token.signature) else { return false }
            return key.isValidSignature(signature, for: digest)
        }
    }
}
