// In place of swift-crypto, whose BoringSSL would take longer to build than all of this package. Each digest depends on every byte and
// on the length of what was hashed, which is what the code under test needs: nobody forges anything here. It is also what makes an input
// cheap.

/// 32 bytes made of four sums over the input, each with a multiplier of its own.
package struct StandInHash: Sendable {
    package static let byteCount = 32
    package static let blockByteCount = 64
    private var sums: (UInt64, UInt64, UInt64, UInt64) = (1, 2, 3, 4)

    package init() {}

    package mutating func update(data: some Sequence<UInt8>) {
        for byte in data { add(UInt64(byte)) }
    }

    package mutating func update(bufferPointer: UnsafeRawBufferPointer) {
        update(data: bufferPointer)
    }

    package func finalize() -> StandInDigest {
        var hash = self
        for _ in 0..<4 { hash.add(0x1_0000) }
        return StandInDigest(
            bytes: [hash.sums.0, hash.sums.1, hash.sums.2, hash.sums.3].flatMap { sum in
                (0..<8).map { UInt8(truncatingIfNeeded: sum >> UInt64(8 * $0)) }
            })
    }

    package static func hash(data: some Sequence<UInt8>) -> StandInDigest {
        var hash = StandInHash()
        hash.update(data: data)
        return hash.finalize()
    }

    private mutating func add(_ value: UInt64) {
        sums.0 = (sums.0 ^ value) &* 0x9e37_79b9_7f4a_7c15
        sums.1 = (sums.1 ^ value ^ sums.0 >> 32) &* 0xbf58_476d_1ce4_e5b9
        sums.2 = (sums.2 ^ value ^ sums.1 >> 32) &* 0x94d0_49bb_1331_11eb
        sums.3 = (sums.3 ^ value ^ sums.2 >> 32) &* 0xd6e8_feb8_6659_fd93
    }
}

package struct StandInDigest: Sendable, Sequence, Equatable {
    let bytes: [UInt8]

    package func makeIterator() -> Array<UInt8>.Iterator { bytes.makeIterator() }

    package func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) throws -> Result) rethrows -> Result {
        try bytes.withUnsafeBytes(body)
    }
}

package typealias SHA256 = StandInHash
package typealias SHA512 = StandInHash
package typealias SHA256Digest = StandInDigest

package enum Insecure {
    package typealias MD5 = StandInHash
    package typealias SHA1 = StandInHash
}

package struct SymmetricKey: Sendable {
    let bytes: [UInt8]

    package init(data: some Sequence<UInt8>) { bytes = Array(data) }

    package func withUnsafeBytes<Result>(_ body: (UnsafeRawBufferPointer) throws -> Result) rethrows -> Result {
        try bytes.withUnsafeBytes(body)
    }
}

package struct HMAC<Hash>: Sendable {
    package typealias MAC = StandInDigest
    private var hash = StandInHash()

    package init(key: SymmetricKey) { hash.update(data: key.bytes) }

    package mutating func update(data: some Sequence<UInt8>) { hash.update(data: data) }

    package func finalize() -> MAC { hash.finalize() }

    package static func authenticationCode(for data: some Sequence<UInt8>, using key: SymmetricKey) -> MAC {
        var code = HMAC(key: key)
        code.update(data: data)
        return code.finalize()
    }

    package static func isValidAuthenticationCode(
        _ code: [UInt8], authenticating data: some Sequence<UInt8>, using key: SymmetricKey
    ) -> Bool {
        Array(authenticationCode(for: data, using: key)) == code
    }
}
