import TextFormats

/// What a signature says about the body. It holds no references, so it makes a request no more expensive to copy.
package enum ContentHash: Sendable {
    case unsigned
    case sha256([32 of UInt8])
    case chunked(isSigned: Bool, hasTrailers: Bool)

    /// As `x-amz-content-sha256` has it.
    var text: String {
        switch self {
        case .unsigned: "UNSIGNED-PAYLOAD"
        case .sha256(let bytes): String(decoding: Hexadecimal.encode(bytes.indices.map { bytes[$0] }), as: UTF8.self)
        case .chunked(let isSigned, let hasTrailers):
            "STREAMING-\(isSigned ? "AWS4-HMAC-SHA256" : "UNSIGNED")-PAYLOAD\(hasTrailers ? "-TRAILER" : "")"
        }
    }
}
