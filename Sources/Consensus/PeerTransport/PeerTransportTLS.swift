import Crypto
import NIOCore
import NIOSSL
import Synchronization
package import TLSCertificates

/// How peers prove to each other that they belong together, and keep what they say to themselves: by a secret that all nodes of
/// the cluster know, or by certificates.
///
/// A dialler may have several ways to speak with a peer, which it tries in turn while the cluster goes over from one to another.
/// An acceptor takes them all.
package struct PeerTransportTLS: Sendable {
    /// Shared by all copies, so that a renewal reaches every lane and call.
    private final class Current: Sendable {
        let contexts: Mutex<PeerContexts>

        init(_ contexts: PeerContexts) { self.contexts = Mutex(contexts) }
    }

    private let current: Current
    /// Nil with a secret. Renewals take effect only if it is polled.
    package private(set) var certificates: CertificateWatch?
    /// Connections without any of this are taken too, and dialled where the peer speaks nothing else.
    package var allowsPlain = false
    /// This node's, if it has a secret.
    package var laneKey: LaneKey?

    private var clients: [NIOSSLContext] { current.contexts.withLock { $0.clients } }
    private var server: NIOSSLContext { current.contexts.withLock { $0.server } }

    /// How many ways there are for a dialler.
    var wayCount: Int { clients.count + (allowsPlain ? 1 : 0) }

    /// - Parameters:
    ///   - host: a name, or an address: that is no server name (RFC 6066), and is compared with the certificate's addresses.
    ///   - way: 0 is tried first.
    /// - Returns: nil: plain.
    func clientHandler(host: String, way: Int) throws -> NIOSSLClientHandler? {
        guard way < clients.count else { return nil }
        let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        return try NIOSSLClientHandler(context: clients[way], serverHostname: isAddress ? nil : host)
    }

    /// - Parameter bytes: the first ones after the opening. The marker of a lane key is taken off them.
    func serverHandler(for bytes: inout ByteBuffer, on lane: PeerLane) -> NIOSSLServerHandler {
        guard let laneKey, lane != .control, bytes.readableBytesView.first == LaneKey.marker else {
            return NIOSSLServerHandler(context: server)
        }
        bytes.moveReaderIndex(forwardBy: 1)
        return laneKey.serverHandler()
    }

    /// What the end of a handshake says of the configuration; nil: nothing that the error does not. BoringSSL's errors have no
    /// codes here.
    static func meaning(of error: any Error) -> String? {
        let text = "\(error)"
        if text.contains("PSK_IDENTITY") { return "the two nodes have different secrets: compare metadata.replication.secret" }
        if text.contains("WRONG_VERSION_NUMBER") { return "only one of the two nodes has a secret or certificates" }
        return nil
    }

    /// - Parameter answer: the first bytes that an acceptor sends. An answer to a hello does not begin as an alert of TLS does
    ///   (RFC 8446, 5.1).
    static func isAlert(_ answer: ByteBuffer) -> Bool { answer.getInteger(at: answer.readerIndex, as: UInt8.self) == 21 }

    /// - Parameter bytes: the first ones behind the opening. A record of TLS does not begin as a hello does.
    func isPlain(_ bytes: ByteBuffer) -> Bool {
        allowsPlain && bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) == PeerHandshake.magic[0]
    }
}

extension PeerTransportTLS {
    /// TLS with a pre-shared key and an ephemeral key exchange (RFC 5489, with the suite of RFC 7905): recorded connections stay
    /// secret when the key becomes known (forward secrecy).
    ///
    /// - Parameter secrets: the cluster's; then earlier ones, which are accepted and tried too.
    package init(secrets: [String]) throws(PeerTransportError) {
        let keys = secrets.map(PeerKey.init)
        do {
            let clients = try keys.map { key in
                var client = Self.preSharedKeyConfiguration
                client.pskClientProvider = { _ in PSKClientIdentityResponse(key: key.bytes, identity: key.name) }
                return try NIOSSLContext.forPeers(client)
            }
            var server = Self.preSharedKeyConfiguration
            server.pskServerProvider = { context in
                guard let key = keys.first(where: { $0.name == context.clientIdentity }) else { throw UnknownPeerKey() }
                return PSKServerIdentityResponse(key: key.bytes)
            }
            current = Current(PeerContexts(clients: clients, server: try NIOSSLContext.forPeers(server)))
            laneKey = try LaneKey()
        } catch {
            throw .unusableSecret(reason: "\(error)")
        }
    }

    /// NIOSSL offers pre-shared keys only in TLS 1.2, and one suite of them that is both ephemeral and authenticated
    /// encryption.
    private static var preSharedKeyConfiguration: TLSConfiguration {
        var configuration = TLSConfiguration.makePreSharedKeyConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.maximumTLSVersion = .tlsv12
        configuration.cipherSuites = "ECDHE-PSK-CHACHA20-POLY1305"
        return configuration
    }
}

extension NIOSSLContext {
    static func forPeers(_ configuration: TLSConfiguration) throws -> NIOSSLContext {
        var configuration = configuration
        // A peer that hangs never answers close_notify, and a node that stops waits for its connections to close.
        configuration.shutdownTimeout = .milliseconds(500)
        return try NIOSSLContext(configuration: configuration)
    }
}

/// What a secret becomes before it goes anywhere (docs/formats/peer-frames.md).
private struct PeerKey {
    let bytes: NIOSSLSecureBytes
    /// Tells two secrets apart. It crosses the network in the clear, so it is too short to try guesses of the secret on.
    let name: String

    init(secret: String) {
        let secret = SymmetricKey(data: Array(secret.utf8))
        func derived(_ purpose: String) -> HMAC<SHA256>.MAC {
            HMAC<SHA256>.authenticationCode(for: Array("rustfs-metadata peers: \(purpose)".utf8), using: secret)
        }
        bytes = NIOSSLSecureBytes(derived("key"))
        name = derived("name").prefix(2).map { "\($0)" }.joined(separator: ".")
    }
}

private struct UnknownPeerKey: Error {}

extension PeerTransportTLS {
    /// Mutual TLS 1.3: each end shows the node's certificate and verifies the other's. A dialler verifies besides that the
    /// certificate is for the name or the address that it dialled.
    ///
    /// - Parameters:
    ///   - certificateFile: PEM, the node's own certificate first.
    ///   - keyFile: its PEM key.
    ///   - trustRootsFile: PEM, the authorities whose certificates are accepted.
    ///   - host: the one at which peers reach this node. A renewed certificate must still name it.
    /// - Throws: `PeerTransportError.unusableTLSFile`, naming the file that could not be read or does not fit.
    package init(certificateFile: String, keyFile: String, trustRootsFile: String, host: String? = nil)
        throws(PeerTransportError)
    {
        let files = TLSFiles(.peer, certificate: certificateFile, key: keyFile, authority: trustRootsFile)
        do {
            let watch = try CertificateWatch(files) { new, old, isSignalled in
                PeerContexts.regression(from: old, to: new, in: files, host: host, isSignalled: isSignalled)
            }
            let current = Current(try PeerContexts(watch.identity))
            watch.onRenewal { identity in
                let renewed = try PeerContexts(identity)
                current.contexts.withLock { $0 = renewed }
            }
            self.current = current
            certificates = watch
        } catch {
            let problem = error as? TLSFiles.Problem
            throw .unusableTLSFile(path: problem?.file.path ?? certificateFile, reason: problem?.reason ?? "\(error)")
        }
    }
}
