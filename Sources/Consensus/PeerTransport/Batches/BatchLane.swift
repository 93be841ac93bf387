package import NIOCore
import Synchronization

/// The owner of the batch lane. Calls come out of reading from a socket, on the loop of any stripe.
package protocol BatchLaneDelegate: AnyObject, Sendable {
    /// - Returns: false if no peer says such a thing: the connection is closed.
    func received(_ head: ByteBuffer, payload: ByteBuffer, from peer: PeerIdentity) -> Bool
    /// A part of a payload has come. On a slow link, the whole can take long.
    func receivingPayload(from node: UInt64)
}

/// The lane that carries the bytes of bodies. It has several connections to each peer, called stripes, and each has a loop of its own.
/// Frames keep their order within a stripe. It may be used from any thread.
package final class BatchLane: Sendable {
    /// The first version of the protocol that has this lane.
    package static let versionMin: UInt16 = 2

    let stripes: [PeerTransport]

    init(_ stripes: [PeerTransport]) { self.stripes = stripes }

    /// Whether all stripes are.
    package func isConnected(to node: UInt64) -> Bool { stripes.allSatisfy { $0.stripePeers.withLock { $0.contains(node) } } }

    /// Which stripe carries the frames about something with this number.
    package static func stripe(for number: UInt64) -> Int { Int(number % UInt64(PeerOpening.stripeCount)) }

    /// Sends one frame to several peers. Its payload is sealed only once.
    /// - Parameter dropped: is told of each peer that certainly does not get it, on the stripe's loop.
    package func send(
        _ head: ByteBuffer, payload: ByteBuffer?, to nodes: [UInt64], stripe: Int, dropped: (@Sendable (UInt64) -> Void)? = nil
    ) {
        let transport = stripes[stripe]
        transport.eventLoop.execute {
            var payload = BatchPayload(payload ?? ByteBuffer())
            for node in nodes {
                let route = transport.peer(node)?.routes[.batch]
                if route?.openConnection?.send(head, &payload) == true { continue }
                if let route { transport.dropped(1, on: route) }
                dropped?(node)
            }
        }
    }
}
