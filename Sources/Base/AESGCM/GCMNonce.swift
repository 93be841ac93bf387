package import NIOCore

/// The twelve bytes of a nonce, as two little-endian numbers. An array would cost an allocation for each block.
package struct GCMNonce: Sendable {
    package static let byteCount = 12

    package var low: UInt64
    private var high: UInt32

    package init(_ low: UInt64, high: UInt32 = 0) { (self.low, self.high) = (low, high) }

    package init?(reading buffer: inout ByteBuffer) {
        guard let (low, high) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt32).self) else { return nil }
        self.init(low, high: high)
    }

    package func write(to buffer: inout ByteBuffer) { buffer.writeMultipleIntegers(low, high, endianness: .little) }

    /// The pointer is valid during the call.
    func withBytes(_ call: (UnsafePointer<UInt8>?) -> CInt) -> CInt {
        unsafe withUnsafeBytes(of: (low.littleEndian, high.littleEndian)) {
            unsafe call($0.baseAddress?.assumingMemoryBound(to: UInt8.self))
        }
    }
}
