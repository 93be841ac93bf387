package import BodyIdentity
import FileAccess
package import NIOCore

extension ObjectDataStore {
    /// Writes a block of a body again, in place and durably, from another copy of it. Readers that have the file open see it from then on;
    /// one that reads the block meanwhile may find it damaged once more.
    ///
    /// The file itself says what belongs there, so its frame must be whole; of a file whose frame is not, the body is written anew.
    /// - Throws: `.missing`; `.damaged` with the block if `content` is not this block of this body, without one if the file's frame
    ///   is damaged (nothing is written then); `.noSpace`, `.tooManyOpenFiles`, `.failed`, `.closed`.
    package func repairBlock(
        _ body: StoredBody, block: UInt64, content: ByteBuffer
    ) async throws(ObjectDataStoreError) {
        try await perform { [self] () throws(ObjectDataStoreError) in
            let file = try openBody(body.id, .update)
            let frame = try BodyFrame(of: body, in: file)
            if let fault = unsafe content.withUnsafeReadableBytes({ unsafe frame.blockFault($0, block) }) {
                throw .damaged(file: file.path, block: block, reason: "the replacement block is invalid: \(fault)")
            }
            let offset = UInt64(BodyFormat.headerByteCount) + block * UInt64(BodyFormat.blockByteCount)
            try ObjectDataStoreError.files { () throws(FileSystemError) in
                try file.write(Array(content.readableBytesView), at: offset)
                try file.synchronize()
            }
        }
    }
}
