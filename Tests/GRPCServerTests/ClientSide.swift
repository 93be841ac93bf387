import Foundation
import GRPCServer

extension GRPCBinaryHeader {
    /// Reads a value as a client does, with or without padding. Nil if it is not base64.
    static func decode(_ text: String) -> [UInt8]? {
        let padding = String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
        return Data(base64Encoded: text + padding).map { [UInt8]($0) }
    }
}
