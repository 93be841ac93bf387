package import Addresses
import FoundationEssentials

/// The scheme, host and port of a service.
package struct WebOrigin: Sendable {
    package let isSecure: Bool
    package let address: NetworkAddress

    package init(isSecure: Bool, address: NetworkAddress) { (self.isSecure, self.address) = (isSecure, address) }

    package init(_ url: ServiceURL) { self.init(isSecure: url.isSecure, address: url.address) }

    /// The value of `Host`. It leaves out the scheme's default port: many services build their own URLs from it.
    package var hostHeader: String {
        address.port == (isSecure ? 443 : 80) ? String(address.description.dropLast(isSecure ? 4 : 3)) : address.description
    }

    /// - Parameter target: a path and its query.
    func url(_ target: String) throws(WebFailure) -> String {
        // A percent sign in a host comes before the zone of an IPv6 address.
        let authority = address.description.replacing("%", with: "%25")
        let text = "\(isSecure ? "https" : "http")://\(authority)\(Self.escaped(target))"
        // Without the slash the target would become a part of the host. For a path that is not UTF-8 the library would send "/".
        guard target.utf8.first == UInt8(ascii: "/"), URL(string: text)?.path.isEmpty == false else {
            throw WebFailure(.other("the URL is not valid, or its path is not UTF-8"), mayHaveArrived: false)
        }
        return text
    }

    /// Escapes what no URL may contain. If Foundation found such a character, it would escape the escapes beside it as well.
    private static func escaped(_ target: String) -> String {
        let bytes = Array(target.utf8)
        var text = ""
        for (place, byte) in bytes.enumerated() {
            let character = Character(UnicodeScalar(byte))
            let beginsEscape =
                character == "%" && place + 2 < bytes.count
                && bytes[(place + 1)...(place + 2)].allSatisfy { Character(UnicodeScalar($0)).isHexDigit }
            if beginsEscape || (byte > 0x20 && byte < 0x7F && !##""#%<>[\]^`{|}"##.utf8.contains(byte)) {
                text.append(character)
            } else {
                text += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        return text
    }
}
