package import NIOCore

/// Whom a connection is counted for: an IPv4 address, or the first half of an IPv6 one, because the owner of one of these has
/// 2^64.
package struct ClientAddress: Hashable, Sendable {
    private var bytes: UInt64 = 0
    private var isIPv6 = false

    /// - Parameter address: nil when the client was gone before it was asked for.
    package init(_ address: SocketAddress?) {
        // As bytes the systems' structures are alike: after family, port and, in IPv6, the flow comes the address.
        switch address {
        case .v4(let address):
            let fields = unsafe withUnsafeBytes(of: address.address) { unsafe ByteBuffer(bytes: $0) }
            bytes = UInt64(fields.getInteger(at: 4, as: UInt32.self) ?? 0)
        case .v6(let address):
            let fields = unsafe withUnsafeBytes(of: address.address) { unsafe ByteBuffer(bytes: $0) }
            let (first, second) = fields.getMultipleIntegers(at: 8, as: (UInt64, UInt64).self) ?? (0, 0)
            // ::ffff:a.b.c.d is how a socket for both protocols shows a client of IPv4.
            isIPv6 = first != 0 || second >> 32 != 0xFFFF
            bytes = isIPv6 ? first : second & 0xFFFF_FFFF
        case .unixDomainSocket, nil: break
        }
    }
}
