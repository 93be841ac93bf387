import Synchronization

/// Stands in for the module's own type, so that an input needs no disk.
package struct SavedFile {
    /// By path. Any other file is empty.
    package static func setContents(_ files: [String: [UInt8]]) { contents.withLock { $0 = files } }
    private static let contents = Mutex<[String: [UInt8]]>([:])

    package let bytes: [UInt8]

    package init(_ path: String, byteCountMax: Int) throws { bytes = Self.contents.withLock { $0[path] ?? [] } }
    package init(bytes: [UInt8]) { self.bytes = bytes }

    package func text() throws -> String { String(decoding: bytes, as: UTF8.self) }
}
