import MetadataState
package import NIOHTTP1
import TextFormats

/// The canonical form of a request that Signature Version 4 hashes ("Authenticating Requests: Using the Authorization Header").
///
/// ```
/// PUT\n
/// /bucket/key%20with%20space\n           path, encoded once, nothing normalized
/// partNumber=1&uploadId=…\n              query, sorted by encoded bytes
/// host:…\nx-amz-date:…\n\n               signed headers, trimmed, spaces collapsed
/// host;x-amz-date\n                      their names
/// UNSIGNED-PAYLOAD                       hash of the payload, or what stands for it
/// ```
package struct CanonicalRequest: Sendable {
    package let bytes: [UInt8]

    /// - Parameter sortsValues: false: the values of a repeated parameter stay in their order, as MinIO's Go SDK signs them.
    package init(
        method: HTTPMethod, path: CanonicalPath, query: S3Query, headers: SignedHeaders, payloadHash: String,
        sortsValues: Bool = true
    ) {
        let path =
            switch path {
            case .encoded(let decoded): Self.encoded(decoded, keepingSlashes: true)
            case .asSent(let raw): raw
            }
        let (method, query, names, ranges) = (
            method.rawValue, Self.text(of: query, sortsValues), headers.names.text, headers.names.ranges
        )
        // Each name is there twice, with a separator; each value has a line's end.
        let headersByteCount = headers.values.reduce(2 * (names.count + 1)) { $0 + ($1?.utf8.count ?? 0) + 1 }
        let byteCount = method.utf8.count + path.count + query.count + headersByteCount + payloadHash.utf8.count + 4
        bytes = [UInt8](byteCountMax: byteCount) { text in
            text.append(copying: method)
            text.append("\n")
            text.append(copying: path.span)
            text.append("\n")
            text.append(copying: query.span)
            text.append("\n")
            for place in ranges.indices {
                text.append(copying: names.span.extracting(ranges[place]))
                text.append(":")
                if let value = headers.values[place] { text.append(copying: value) }
                text.append("\n")
            }
            text.append("\n")
            text.append(copying: names.span)
            text.append("\n")
            text.append(copying: payloadHash)
        }
    }

    /// How the path goes into the canonical request.
    package enum CanonicalPath: Sendable {
        /// Decoded bytes, to be encoded as the specification says.
        case encoded([UInt8])
        /// As it stood on the request line. Some clients send, and sign, an encoding of their own (`%2F` or lower-case digits);
        /// a signature over the very bytes sent is as good.
        case asSent([UInt8])
    }

    // MARK: Query

    private static func text(of query: S3Query, _ sortsValues: Bool) -> [UInt8] {
        if query.items.isEmpty { return [] }
        let items = query.items.lazy.filter { $0.name != "X-Amz-Signature" }.map { item in
            (encoded(Array(item.name.utf8)), encoded(item.value ?? []))
        }
        let sorted = Array(items).sorted { left, right in
            left.0 == right.0
                ? sortsValues && left.1.lexicographicallyPrecedes(right.1) : left.0.lexicographicallyPrecedes(right.0)
        }
        var bytes: [UInt8] = []
        for (position, item) in sorted.enumerated() {
            if position > 0 { bytes.append(UInt8(ascii: "&")) }
            bytes.append(contentsOf: item.0)
            bytes.append(UInt8(ascii: "="))
            bytes.append(contentsOf: item.1)
        }
        return bytes
    }

    private static func encoded(_ raw: [UInt8], keepingSlashes: Bool = false) -> [UInt8] {
        var encoded: [UInt8] = []
        encoded.reserveCapacity(raw.count + 16)
        PathEscape.append(raw, keepingSlashes: keepingSlashes, to: &encoded)
        return encoded
    }
}
