import Glibc
package import NIOCore

/// The kernel's lists of the TCP sockets on this machine (proc_net(5)).
package enum SocketTable {
    /// The user who holds the socket at `client` that is connected to `server`. Nil: there is none, or it cannot be found out.
    ///
    /// Blocks for some milliseconds. The systemd unit hides `/proc/net` and forbids netlink, but allows these files.
    package static func owner(of client: SocketAddress, to server: SocketAddress, in directory: String = "/proc/self/net")
        -> UInt32?
    {
        // A client may reach an IPv4 address through an IPv6 socket.
        for isIPv6 in server.protocol == .inet6 ? [true] : [false, true] {
            let ends = " \(text(of: client, isIPv6: isIPv6)) \(text(of: server, isIPv6: isIPv6)) "
            if let user = owner(ofEnds: ends, in: "\(directory)/\(isIPv6 ? "tcp6" : "tcp")") { return user }
        }
        return nil
    }

    private static func owner(ofEnds ends: String, in path: String) -> UInt32? {
        guard let file = unsafe fopen(path, "re") else { return nil }
        defer { _ = unsafe fclose(file) }
        var line = [CChar](repeating: 0, count: 512)
        while unsafe fgets(&line, 512, file) != nil {
            guard unsafe strstr(line, ends) != nil else { continue }
            let bytes: [UInt8] = line.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            let fields = String(decoding: bytes, as: UTF8.self).split(separator: " ")
            // The states are ESTABLISHED, FIN_WAIT1 and FIN_WAIT2. A socket that its process has closed has no inode, and is
            // listed as root's.
            guard fields.count > 9, ["01", "04", "05"].contains(fields[3]), fields[9] != "0" else { continue }
            return UInt32(fields[7])
        }
        return nil
    }

    /// The kernel prints an address as 32-bit words in the machine's byte order.
    private static func text(of address: SocketAddress, isIPv6: Bool) -> String {
        var words: [UInt32] = []
        switch address {
        case .v4(let address):
            let fields = unsafe withUnsafeBytes(of: address.address) { unsafe ByteBuffer(bytes: $0) }
            if isIPv6 { words = [0, 0, UInt32(0xFFFF).bigEndian] }
            words.append(fields.getInteger(at: 4, endianness: .host, as: UInt32.self) ?? 0)
        case .v6(let address):
            let fields = unsafe withUnsafeBytes(of: address.address) { unsafe ByteBuffer(bytes: $0) }
            words = [8, 12, 16, 20].map { fields.getInteger(at: $0, endianness: .host, as: UInt32.self) ?? 0 }
        case .unixDomainSocket: break
        }
        return words.map { digits(UInt64($0), count: 8) }.joined() + ":" + digits(UInt64(address.port ?? 0), count: 4)
    }

    private static func digits(_ value: UInt64, count: Int) -> String {
        String(String(value + (1 << 32), radix: 16, uppercase: true).suffix(count))
    }
}
