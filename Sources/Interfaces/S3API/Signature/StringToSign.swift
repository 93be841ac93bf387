import Crypto
import MetadataState
import TextFormats

/// The strings that Signature Version 4 signs.
package enum StringToSign {
    /// The hexadecimal SHA-256 of no bytes.
    package static let emptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    package static let emptyHashBytes = Hexadecimal.decode(emptyHash.utf8.span) ?? []

    package static func request(canonicalRequest: [UInt8], timestamp: String, scope: SigningScope) -> [UInt8] {
        let hash = unsafe InlineSHA256().digest(of: canonicalRequest.span.bytes)
        var text = head("AWS4-HMAC-SHA256", timestamp: timestamp, scope: scope)
        text.append(addingCapacity: emptyHash.utf8.count) { $0.append(hexadecimal: hash) }
        return text
    }

    /// One chunk of `STREAMING-AWS4-HMAC-SHA256-PAYLOAD`.
    /// - Parameters:
    ///   - previousSignature: hexadecimal; the request's for the first chunk.
    ///   - chunkHash: the SHA-256 of the chunk's bytes.
    package static func chunk(
        previousSignature: [UInt8], chunkHash: some Sequence<UInt8>, timestamp: String, scope: SigningScope
    ) -> [UInt8] {
        var text = head("AWS4-HMAC-SHA256-PAYLOAD", timestamp: timestamp, scope: scope)
        text.append(contentsOf: previousSignature)
        text.append(UInt8(ascii: "\n"))
        text.append(contentsOf: emptyHash.utf8)
        text.append(UInt8(ascii: "\n"))
        Hexadecimal.append(chunkHash, to: &text)
        return text
    }

    /// The trailers of `STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER`.
    /// - Parameter trailers: `name:value\n` for each, in the order sent.
    package static func trailers(
        previousSignature: [UInt8], trailers: [UInt8], timestamp: String, scope: SigningScope
    ) -> [UInt8] {
        var text = head("AWS4-HMAC-SHA256-TRAILER", timestamp: timestamp, scope: scope)
        text.append(contentsOf: previousSignature)
        text.append(UInt8(ascii: "\n"))
        Hexadecimal.append(SHA256.hash(data: trailers), to: &text)
        return text
    }

    /// With room for what follows it.
    private static func head(_ algorithm: StaticString, timestamp: String, scope: borrowing SigningScope) -> [UInt8] {
        let fieldsByteCount = timestamp.utf8.count + scope.date.utf8.count + scope.region.utf8.count + scope.service.utf8.count
        return [UInt8](byteCountMax: 256 + fieldsByteCount) { text in
            text.append(algorithm)
            text.append("\n")
            text.append(copying: timestamp)
            text.append("\n")
            text.append(copying: scope.date)
            text.append("/")
            text.append(copying: scope.region)
            text.append("/")
            text.append(copying: scope.service)
            text.append("/aws4_request\n")
        }
    }
}
