import NIOCore
import NIOEmbedded
import NIOSSL
import TLSCertificates

/// What a node's next connections are encrypted with, in both directions.
struct PeerContexts: Sendable {
    /// In the order in which a dialler tries them.
    let clients: [NIOSSLContext]
    let server: NIOSSLContext
}

extension PeerContexts {
    init(_ identity: TLSIdentity, verification: CertificateVerification = .fullVerification) throws {
        var (client, server) = (identity.clientConfiguration, identity.serverConfiguration)
        (client.minimumTLSVersion, server.minimumTLSVersion) = (.tlsv13, .tlsv13)
        client.certificateVerification = verification
        // A dialler may come from any address; its certificate must be of one of the authorities.
        server.certificateVerification = .noHostnameVerification
        self.init(clients: [try NIOSSLContext.forPeers(client)], server: try NIOSSLContext.forPeers(server))
    }

    /// Why peers would reject a renewal. Open connections would hide that until the next restart or network fault.
    ///
    /// A test counts only if `old` passes it, because a node need not trust its own certificate, and its address may have changed.
    /// - Parameter isSignalled: an operator asked for the reload, and may be changing the authority of all nodes at once.
    static func regression(from old: TLSIdentity, to new: TLSIdentity, in files: TLSFiles, host: String?, isSignalled: Bool)
        -> TLSFiles.Problem?
    {
        func breaks(_ host: String?) -> Bool { !connects(new, to: new, host: host) && connects(old, to: old, host: host) }
        if breaks(nil) {
            return TLSFiles.Problem(
                files.certificate, "is not valid for both client and server use under the authorities in", files.authority)
        }
        if let host, breaks(host) { return TLSFiles.Problem(files.certificate, "does not name this node's host, \(host)") }
        // Each side verifies the other, so one direction is enough.
        guard !isSignalled, !connects(new, to: old, host: nil), connects(old, to: old, host: nil) else { return nil }
        return TLSFiles.Problem(
            files.certificate,
            "would cut this node off from peers with the old files; replace the authority in steps, or force it with SIGHUP")
    }

    /// Runs a handshake in memory, which applies exactly the rules of a real one.
    private static func connects(_ identity: TLSIdentity, to listener: TLSIdentity, host: String?) -> Bool {
        let loop = EmbeddedEventLoop()
        let (client, server) = (EmbeddedChannel(loop: loop), EmbeddedChannel(loop: loop))
        defer {
            for channel in [client, server] { channel.close(promise: nil) }
            // Ends their waits for close_notify.
            loop.advanceTime(by: .hours(1))
        }
        do {
            let contexts = try PeerContexts(identity, verification: host == nil ? .noHostnameVerification : .fullVerification)
            let address = host.flatMap { try? SocketAddress(ipAddress: $0, port: 0) }
            try client.pipeline.syncOperations.addHandler(
                NIOSSLClientHandler(context: contexts.clients[0], serverHostname: address == nil ? host : nil))
            try server.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: PeerContexts(listener).server))
            let remote = try address ?? SocketAddress(ipAddress: "0.0.0.0", port: 0)
            for channel in [server, client] {
                channel.remoteAddress = remote
                channel.connect(to: remote, promise: nil)
            }
            client.writeAndFlush(ByteBuffer(bytes: [0]), promise: nil)
            while let bytes = try client.readOutbound(as: ByteBuffer.self) {
                try server.writeInbound(bytes)
                while let answer = try server.readOutbound(as: ByteBuffer.self) { try client.writeInbound(answer) }
            }
            return try server.readInbound(as: ByteBuffer.self) != nil
        } catch {
            return false
        }
    }
}
