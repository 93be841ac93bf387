package import BodyIdentity
import FileAccess
import Logging

/// How far a round of the scrub has got.
package struct ScrubPosition: Sendable, Equatable {
    /// The last body that was verified; nil at the beginning of a round.
    package var last: BodyID?
    package var verifiedByteCount: UInt64 = 0
    package var totalByteCount: UInt64 = 0

    package init() {}
}

/// The scrub's position outlasts a restart. Losing it only starts the round again, so failures are not thrown.
extension ObjectDataStore {
    /// - Returns: the beginning of a round, unless a valid position was saved.
    package func loadScrubPosition() async -> ScrubPosition {
        let bytes = try? await perform { [self] () throws(ObjectDataStoreError) in
            try ObjectDataStoreError.files { () throws(FileSystemError) in
                try fileSystem.readFile(layout.scrub, byteCountMax: 128)
            }
        }
        let lines = String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n")
        var position = ScrubPosition()
        if lines.count == 3, let last = BodyID(String(lines[0])), let verified = UInt64(lines[1]), let total = UInt64(lines[2]),
            verified <= total, total <= UInt64.max / 2
        {
            (position.last, position.verifiedByteCount, position.totalByteCount) = (last, verified, total)
        }
        return position
    }

    package func saveScrubPosition(_ position: ScrubPosition) async {
        _ = await attempt { [self] () throws(ObjectDataStoreError) in
            do throws(FileSystemError) {
                guard let last = position.last else { return try fileSystem.removeAll(layout.scrub) }
                let text = "\(last)\n\(position.verifiedByteCount)\n\(position.totalByteCount)\n"
                try fileSystem.replaceFile(layout.scrub, in: layout.root, with: Array(text.utf8))
            } catch {
                logger.warning("failed to save the position of the scrub", metadata: ["error": "\(error)"])
            }
        }
    }
}
