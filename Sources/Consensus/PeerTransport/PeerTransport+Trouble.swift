import ConnectionFailures
import Glibc
import NIOCore

/// Why a dial failed, for operators.
struct DialTrouble {
    let text: String
    /// The same for failures with one cause, so that each cause is logged once.
    let kind: String

    init(_ error: any Error) {
        // A process that ends causes these in any order.
        let gone = "nobody there"
        if let meaning = PeerTransportTLS.meaning(of: error) {
            (text, kind) = (meaning, meaning)
        } else if let code = (error as? IOError)?.errnoCode, [ECONNREFUSED, ECONNRESET, EPIPE].contains(code) {
            (text, kind) = (code == ECONNREFUSED ? "connection refused" : "connection reset", gone)
        } else if (error as? PeerDialFault) == .peerWantsProof {
            (text, kind) = ("the peer requires a secret or a certificate, but this node has neither", "proof")
        } else if (error as? PeerDialFault) == .closedInHandshake {
            (text, kind) = ("closed during the handshake", gone)
        } else if let failure = ConnectionFailure(error) {
            (text, kind) = (failure.description, failure == .refused || failure == .closed ? gone : failure.description)
        } else {
            let description = "\(error)"
            // Without the details, which may differ from one attempt to the next.
            (text, kind) = (description, String(description.prefix { $0 != ":" && $0 != "(" }))
        }
    }
}

/// Why there is no connection with a peer, for the status.
extension PeerTransport {
    /// What the last attempt to connect to the node ran into; nil: it is connected, or no attempt has failed yet.
    package func trouble(with node: UInt64) -> String? {
        eventLoop.preconditionInEventLoop()
        guard let peer = peer(node), peer.leading == nil else { return nil }
        return peer.trouble
    }

    /// Keeps the first reason that a connection gives: the later ones only say that it was closed.
    func remember(_ reason: String, of connection: OutgoingConnection) {
        guard leads(connection.route.lane), let peer = peer(connection.route.node), peer.troubled !== connection else { return }
        peer.troubled = connection
        peer.trouble = "\(peer.contact.address): \(reason)"
    }
}
