// swift-format-ignore-file: AlwaysUseLowerCamelCase
// The BoringSSL calls that signatures use, over the same stand-in hash as `Crypto`.
import Crypto

package struct SHA256_CTX: Sendable {
    fileprivate var hash = StandInHash()

    package init() {}
}

package func CCryptoBoringSSL_SHA256_Init(_ state: UnsafeMutablePointer<SHA256_CTX>) -> CInt {
    state.pointee = SHA256_CTX()
    return 1
}

package func CCryptoBoringSSL_SHA256_Update(_ state: UnsafeMutablePointer<SHA256_CTX>, _ data: UnsafeRawPointer?, _ count: Int)
    -> CInt
{
    state.pointee.hash.update(bufferPointer: UnsafeRawBufferPointer(start: data, count: count))
    return 1
}

package func CCryptoBoringSSL_SHA256_Final(_ out: UnsafeMutableRawPointer?, _ state: UnsafeMutablePointer<SHA256_CTX>) -> CInt {
    let digest = Array(state.pointee.hash.finalize())
    out?.copyMemory(from: digest, byteCount: digest.count)
    return 1
}
