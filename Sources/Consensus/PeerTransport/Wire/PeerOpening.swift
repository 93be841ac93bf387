package import NIOCore

/// What a dialler sends before everything else, before TLS too: which lane the connection is of. So the acceptor can still give
/// the bare socket to the loop of that lane. The hello repeats it, protected against changes on the way.
package enum PeerOpening {
    package static let magic: [UInt8] = Array("rfs".utf8)
    /// Magic and lane.
    package static let byteCount = 4

    /// The connections of the batch lane. Their codes begin with that of the lane.
    package static let stripeCount = 4

    package static func encoded(_ lane: PeerLane, stripe: Int = 0) -> ByteBuffer {
        ByteBuffer(bytes: magic + [lane.rawValue + UInt8(stripe)])
    }

    /// - Parameter input: all that has arrived; the opening is taken off it when it is whole.
    /// - Returns: nil while there is more to come.
    package static func lane(from input: inout ByteBuffer) throws(PeerWireFault) -> (lane: PeerLane, stripe: Int)? {
        let there = input.readableBytesView.prefix(magic.count)
        guard there.elementsEqual(magic.prefix(there.count)) else { throw .notHandshake }
        guard input.readableBytes >= byteCount else { return nil }
        input.moveReaderIndex(forwardBy: magic.count)
        guard let code = input.readInteger(as: UInt8.self), let lane = PeerLane(rawValue: min(code, PeerLane.batch.rawValue)),
            code - lane.rawValue < stripeCount
        else { throw .notHandshake }
        return (lane, Int(code - lane.rawValue))
    }
}
