import Crypto
import FoundationEssentials
import NIOCore
package import NIOSSL

/// Lets nodes that share a secret use TLS 1.3, and so AES-GCM, on every lane but the control lane (decision 0009).
///
/// It is a random Ed25519 key that lasts as long as the acceptor's process. The acceptor sends it to the peers that have proven the
/// secret on the control lane, and on the other lanes both ends prove that they have it.
package struct LaneKey: Sendable {
    /// Follows the opening of a connection that uses the key. Neither a TLS record nor a hello begins with it.
    package static let marker = UInt8(ascii: "k")

    package let bytes: [UInt8]
    package let certificate: NIOSSLCertificate
    package let context: NIOSSLContext

    package init() throws { try self.init(Array(Curve25519.Signing.PrivateKey().rawRepresentation)) }

    package init(_ bytes: [UInt8]) throws {
        self.bytes = bytes
        let publicKey = try Curve25519.Signing.PrivateKey(rawRepresentation: bytes).publicKey
        certificate = try NIOSSLCertificate(bytes: Self.certificate(of: Array(publicKey.rawRepresentation)), format: .der)
        // RFC 8410, section 7.
        let privateKey = Self.der(.sequence, Self.der(.integer, [0]), Self.ed25519, Self.der(.octets, Self.der(.octets, bytes)))
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: [.certificate(certificate)],
            privateKey: .privateKey(try NIOSSLPrivateKey(bytes: privateKey, format: .der)))
        configuration.minimumTLSVersion = .tlsv13
        configuration.signingSignatureAlgorithms = [.ed25519]
        configuration.verifySignatureAlgorithms = [.ed25519]
        // Makes both ends require a certificate. `verify` takes the place of the roots.
        configuration.certificateVerification = .noHostnameVerification
        configuration.trustRoots = .certificates([])
        context = try NIOSSLContext.forPeers(configuration)
    }

    func clientHandler() throws -> NIOSSLClientHandler {
        try NIOSSLClientHandler(context: context, serverHostname: nil, customVerificationCallback: verify)
    }

    func serverHandler() -> NIOSSLServerHandler { NIOSSLServerHandler(context: context, customVerificationCallback: verify) }

    /// TLS itself checks that the other end has the certificate's private key.
    private func verify(_ chain: [NIOSSLCertificate], _ verdict: EventLoopPromise<NIOSSLVerificationResult>) {
        verdict.succeed(chain == [certificate] ? .certificateVerified : .failed)
    }

    // MARK: Encoding

    private enum Tag: UInt8 {
        case integer = 2, bits = 3, octets = 4, identifier = 6, time = 0x17, sequence = 0x30
    }

    private static let ed25519 = der(.sequence, der(.identifier, [0x2b, 0x65, 0x70]))

    /// NIOSSL takes a public key only inside a certificate (RFC 5280, 4.1). Nothing reads the names, dates or signature of this one,
    /// so a wrong clock does not matter.
    private static func certificate(of publicKey: [UInt8]) -> [UInt8] {
        let (name, date) = (der(.sequence), der(.time, Array("700101000000Z".utf8)))
        let key = der(.sequence, ed25519, der(.bits, [0], publicKey))
        let content = der(.sequence, der(.integer, [1]), ed25519, name, der(.sequence, date, date), name, key)
        return der(.sequence, content, ed25519, der(.bits, [0, 0]))
    }

    private static func der(_ tag: Tag, _ parts: [UInt8]...) -> [UInt8] {
        let content = Array(parts.joined())
        precondition(content.count < 128, "the length fits in one byte")
        return [tag.rawValue, UInt8(content.count)] + content
    }
}
