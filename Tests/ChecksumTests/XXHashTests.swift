import Checksum
import Testing

@Suite struct XXHashTests {
    /// Of so many bytes 0, 1, …, 250, 0, …, as the AWS Common Runtime computes them for the SDKs.
    private static let vectors: [(XXHash.Variant, Int, String)] = [
        (.xxh64, 0, "ef46db3751d8e999"), (.xxh3, 0, "2d06800538d394c2"), (.xxh128, 0, "99aa06d3014798d86001c324468d497f"),
        (.xxh64, 100_000, "4cf75ee72cd8f4cc"), (.xxh3, 100_000, "42c23aeead96750d"),
        (.xxh128, 100_000, "54182c58bbb1337c42c23aeead96750d"),
    ]

    private static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    @Test("The digest is the SDKs', however the bytes are split and whatever becomes of copies", arguments: vectors)
    func digest(variant: XXHash.Variant, byteCount: Int, expected: String) {
        let bytes = (0..<byteCount).map { UInt8($0 % 251) }
        #expect(Self.hexadecimal(XXHash.digest(variant, of: bytes)) == expected)
        for step in [7, 256, 1025] {
            var hash = XXHash(variant)
            for start in stride(from: 0, to: byteCount, by: step) {
                let piece = Array(bytes[start..<min(byteCount, start + step)])
                var copy = hash
                unsafe piece.withUnsafeBytes {
                    unsafe copy.update($0)
                    unsafe hash.update($0)
                }
            }
            #expect(Self.hexadecimal(hash.digest) == expected)
        }
    }
}
