package import Addresses

extension ServerConfiguration.GRPC {
    /// Which endpoint the cluster tells its clients for this node.
    package enum Advertising: Sendable, Equatable {
        case automatic
        case off
        case address(NetworkAddress)

        /// - Parameters:
        ///   - bound: the configured host, with the port that the server really has.
        ///   - peer: where the other nodes reach this one.
        /// - Returns: nil if no address is known to lead here from another member's clients.
        package func endpoint(bound: NetworkAddress, peer: NetworkAddress?) -> NetworkAddress? {
            if case .address(let address) = self { return address }
            guard self == .automatic else { return nil }
            if bound.isLoopback { return peer?.isLoopback == true ? bound : nil }
            guard bound.isUnspecified else { return bound }
            guard let peer, !peer.isUnspecified, bound.host.contains(":") || !peer.host.contains(":") else { return nil }
            return NetworkAddress(host: peer.host, port: bound.port)
        }
    }
}

extension ValueType<ServerConfiguration.GRPC.Advertising> {
    static var advertising: Self {
        let address = ValueType<NetworkAddress>.peerAddress
        return Self(
            name: "\(address.name) / auto / off",
            parse: { (raw) throws(ValueProblem) in
                if raw.text == "auto" { return .automatic }
                guard raw.text != "off", raw.truth != false else { return .off }
                guard raw.text.contains(":") else { throw ValueProblem("is '\(raw.text)'; it must be host:port, auto or off") }
                let parsed = try address.parse(raw)
                if parsed.isUnspecified { throw ValueProblem("is '\(raw.text)'; clients cannot connect to a wildcard address") }
                return .address(parsed)
            },
            write: { value in
                if case .address(let given) = value { return address.write(given) }
                return value == .off ? "off" : "auto"
            }
        )
    }
}

extension NetworkAddress {
    /// `0.0.0.0` or `::`, in any spelling.
    fileprivate var isUnspecified: Bool { host.allSatisfy { $0 == "0" || $0 == "." || $0 == ":" } }
}
