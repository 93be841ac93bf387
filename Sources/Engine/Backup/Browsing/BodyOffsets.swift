import BodyIdentity
import KeyValueStore
import MetadataState

/// Finds a body in a backup file. The file needs no index, because its state has the bodies' ids and lengths in the order of
/// their sections. This keeps the offsets of a few of them, and adds up the lengths from the nearest one.
struct BodyOffsets: Sendable {
    private struct Mark: Sendable {
        let id: BodyID
        let offset: UInt64
        let selection: BodySelection
    }

    /// They take about a megabyte. Of a hundred million bodies, a lookup passes 12,000 at most.
    private static let markCountMax = 8192

    private var marks: [Mark] = []

    /// Blocks for as long as it takes to read the names of all bodies.
    init(of file: OpenedBackup, _ snapshot: RocksDBSnapshot) throws(BackupError) {
        guard file.header.hasBodies else { return }
        var selection = BodySelection(isSelfContained: file.header.isSelfContained, base: file.header.base)
        var (offset, count, step) = (file.stateByteCount, 0, 16)
        try StoredReferences.scan(snapshot, from: []) { id, reference in
            if marks.count == Self.markCountMax {
                marks = stride(from: 0, to: marks.count, by: 2).map { marks[$0] }
                step *= 2
            }
            if count.isMultiple(of: step) { marks.append(Mark(id: id, offset: offset, selection: selection)) }
            if selection.includes(id, reference) { offset += BackupFormat.framedByteCount(ofBody: reference.length) }
            count += 1
            return true
        }
        guard offset + UInt64(BackupFormat.endByteCount) == file.header.fileByteCount else {
            throw .damaged(path: file.path, reason: "its state does not match its header")
        }
    }

    /// Where the body's section begins, or nil if the file does not have it. Blocks.
    func offset(of body: StoredBody, _ snapshot: RocksDBSnapshot) throws(BackupError) -> UInt64? {
        var (low, high) = (0, marks.count)
        while low < high {
            let middle = (low + high) / 2
            if body.id < marks[middle].id { high = middle } else { low = middle + 1 }
        }
        guard low > 0 else { return nil }
        let mark = marks[low - 1]
        var (selection, offset, isFound) = (mark.selection, mark.offset, false)
        try StoredReferences.scan(snapshot, from: KeySchema.body(mark.id)) { id, reference in
            let isInFile = selection.includes(id, reference)
            isFound = isInFile && id == body.id && reference.length == body.length
            guard id < body.id else { return false }
            if isInFile { offset += BackupFormat.framedByteCount(ofBody: reference.length) }
            return true
        }
        return isFound ? offset : nil
    }
}
