internal import FileAccess

/// The file that names a position up to which the log was durable. Without it, a log that has lost its last segment, or the rest
/// of that segment, would look complete. An outdated position is still true, so the file may lag behind the log.
struct KnownEnd: Sendable {
    private static var byteCount: Int { 24 }

    let file: any File
    let identity: LogIdentity

    /// - Returns: nil if the file is torn or belongs to another log.
    func read() throws(FileSystemError) -> LogPosition? {
        let bytes = try file.readBytes(at: 0, byteCount: Self.byteCount)
        guard bytes.count == Self.byteCount else { return nil }
        func number(at offset: Int) -> UInt64 { bytes[offset..<offset + 8].reversed().reduce(0) { $0 << 8 | UInt64($1) } }
        let position = LogPosition(segment: number(at: 0), offset: number(at: 8))
        return encode(position) == bytes ? position : nil
    }

    func write(_ position: LogPosition, isDurable: Bool) throws(FileSystemError) {
        do {
            try file.write(encode(position))
            if isDurable { try file.synchronize() }
        } catch {
            guard error.code == .noSpace else { throw error }
        }
    }

    private func encode(_ position: LogPosition) -> [UInt8] {
        let checksum = unsafe withUnsafeBytes(of: position.offset.littleEndian) {
            unsafe PlaceSeed(clusterID: identity.clusterID, segment: position.segment).checksum($0, at: 0)
        }
        let fields = (position.segment.littleEndian, position.offset.littleEndian, UInt64(checksum).littleEndian)
        return unsafe withUnsafeBytes(of: fields) { unsafe Array($0) }
    }
}
