import Checksum
import Crypto
import RandomTestKit
import Testing

@Suite("MD5 agrees with the crypto library, whatever runs beside it")
struct MD5Tests {
    /// A hash and the bytes that it has had.
    private struct Subject {
        var hash = MD5()
        var bytes: [UInt8] = []
        /// Nil without a SHA-256.
        var sha256Start: Int?

        mutating func update(_ more: [UInt8]) {
            more.withUnsafeBytes { hash.update($0) }
            bytes += more
        }

        mutating func startSHA256() { sha256Start = hash.startSHA256() ? bytes.count : nil }

        var isRight: Bool {
            hash.digest == Array(Insecure.MD5.hash(data: bytes))
                && hash.sha256Digest == sha256Start.map { Array(SHA256.hash(data: bytes[$0...])) }
        }
    }

    @Test("Every length is padded correctly", arguments: [false, true])
    func lengths(withSHA256: Bool) {
        var generator = SplitMix64(seed: 1)
        for count in 0...260 {
            var subject = Subject()
            if withSHA256 { subject.startSHA256() }
            subject.update(generator.bytes(count: count))
            #expect(subject.isRight, "\(count) bytes")
        }
    }

    @Test("Two hashes may join and part anywhere, and start a SHA-256 anywhere", arguments: UInt64(1)...40)
    func interleaving(seed: UInt64) {
        var generator = SplitMix64(seed: seed)
        var (first, second) = (Subject(), Subject())
        for step in 0..<40 {
            let count = generator.below(generator.chance(50) ? 70 : 700)
            let (one, other) = (generator.bytes(count: count), generator.bytes(count: count))
            switch generator.below(12) {
            case 0: first.startSHA256()
            case 1: second.startSHA256()
            case 2, 3: first.update(one)
            case 4, 5: second.update(other)
            default:
                one.withUnsafeBytes { one in other.withUnsafeBytes { first.hash.update(one, beside: &second.hash, $0) } }
                first.bytes += one
                second.bytes += other
            }
            #expect(first.isRight && second.isRight, "step \(step)")
        }
    }
}
