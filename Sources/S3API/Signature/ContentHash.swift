/// A `PayloadHash` without references, so that a request is copied as cheaply with it as without.
enum ContentHash: Sendable {
    case unsigned
    case sha256([32 of UInt8])
    case chunked(isSigned: Bool, hasTrailers: Bool)

    init(_ hash: PayloadHash) {
        switch hash {
        case .unsigned: self = .unsigned
        case .sha256(let bytes): self = .sha256(InlineArray<32, UInt8> { bytes[$0] })
        case .chunked(let isSigned, let hasTrailers): self = .chunked(isSigned: isSigned, hasTrailers: hasTrailers)
        }
    }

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
