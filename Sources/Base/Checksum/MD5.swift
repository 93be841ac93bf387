import CChecksum

/// MD5 (RFC 1321), for ETags. It leaves most of a processor idle, so a second MD5 and a SHA-256 of the same bytes can run in the same
/// loop at little cost. No pointer here outlives its call.
package struct MD5: Sendable {
    private var state = cchecksum_md5_state()

    package init() { unsafe cchecksum_md5_start(&state) }

    /// Also computes a SHA-256 of the bytes from here on, in place of any earlier one.
    /// - Returns: false if the processor lacks the instructions. The caller then needs a SHA-256 of its own.
    package mutating func startSHA256() -> Bool { unsafe cchecksum_md5_start_sha256(&state) != 0 }

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        unsafe cchecksum_md5_update(&state, bytes.baseAddress, bytes.count)
    }

    /// Updates this hash and another with equally many bytes, in little more time than one of them takes.
    package mutating func update(
        _ bytes: UnsafeRawBufferPointer, beside other: inout MD5, _ otherBytes: UnsafeRawBufferPointer
    ) {
        precondition(bytes.count == otherBytes.count, "interleaved hashes advance in step")
        unsafe cchecksum_md5_update_two(&state, bytes.baseAddress, &other.state, otherBytes.baseAddress, bytes.count)
    }

    /// Of the bytes so far; more may follow.
    package var digest: [UInt8] {
        var (state, digest) = (state, [UInt8](repeating: 0, count: 16))
        unsafe cchecksum_md5_finish(&state, &digest)
        return digest
    }

    /// Of the bytes since `startSHA256`. Nil if none was started.
    package var sha256Digest: [UInt8]? {
        guard state.has_sha256 != 0 else { return nil }
        var (state, digest) = (state, [UInt8](repeating: 0, count: 32))
        unsafe cchecksum_md5_finish_sha256(&state, &digest)
        return digest
    }
}
