internal import Checksum

/// The checksum's start for whatever lies in one segment: cluster, segment number (the generation of a reused file) and offset.
///
/// None of the three is a part of what is checked. They make whatever an earlier use of the file left, and whatever the disk put
/// in the wrong place, as wrong as a flipped bit.
package struct PlaceSeed: Sendable {
    private let segment: UInt32

    package init(clusterID: LogIdentity.ClusterID, segment: UInt64) {
        let place = (clusterID.high.littleEndian, clusterID.low.littleEndian, segment.littleEndian)
        self.segment = unsafe Swift.withUnsafeBytes(of: place) { unsafe CRC32C.checksum($0) }
    }

    /// The checksum of bytes that belong at `offset`.
    @inline(__always)
    package func checksum(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> UInt32 {
        var place = UInt64(offset).littleEndian
        let seed = unsafe Swift.withUnsafeBytes(of: &place) { unsafe CRC32C.checksum($0, seed: segment) }
        return unsafe CRC32C.checksum(bytes, seed: seed)
    }
}
