import Engines
package import FileAccess
import ObjectDataStore
import RaftStorage

/// Empties the directories of a reader that has left its cluster. It blocks, and may be repeated after a crash.
package enum DirectoryClearing {
    /// At the top of a mounted disk. It belongs to root.
    package static let systemName = "lost+found"

    /// Each mark goes after what it vouches for, and a directory without this node's mark is left alone. So a different disk at one of
    /// the paths loses nothing, even if it appears between two attempts. Names that a reader does not create stay too.
    package static func clear(data: String, parts: [String], _ fileSystem: any FileSystem) throws(FileSystemError) {
        guard let own = try mark(at: "\(data)/\(DirectoryPart.data.markName)", fileSystem) else { return }
        let markName = DirectoryPart.keyValue.markName
        for path in parts {
            guard let found = try mark(at: "\(path)/\(markName)", fileSystem), found.owner == own.owner else { continue }
            if found.part == .keyValue { try ExportedCheckpoints.removeAll(in: path, fileSystem: fileSystem) }
            try remove(try fileSystem.list(path).filter { $0 != markName && isOwn($0, in: found.part) }, in: path, fileSystem)
            try remove([markName], in: path, fileSystem)
        }
        try remove([NodeIdentityFile.fenceFileName, NodeIdentityFile.fileName], in: data, fileSystem)
        try remove([DirectoryPart.data.markName], in: data, fileSystem)
    }

    private static func isOwn(_ name: String, in part: DirectoryPart) -> Bool {
        // What a crash has left half made has one of these endings.
        let ending = [".new", ".tmp"].first { name.hasSuffix($0) } ?? ""
        let stem = String(name.dropLast(ending.count))
        if stem == part.markName { return true }
        switch part {
        case .data: return false
        case .keyValue: return StateStorage.ownsKeyValueEntry(named: stem)
        case .bodies: return ObjectDataStore.ownsRootEntry(named: stem)
        case .log: return LogFormat.segmentNumber(stem) != nil || stem == LogFormat.knownEndName
        case .snapshots: return StoredSnapshot.isDirectoryName(stem) || ["incoming", "taking", "restoring"].contains(stem)
        }
    }

    private static func mark(at path: String, _ fileSystem: any FileSystem) throws(FileSystemError) -> DirectoryMark? {
        guard try fileSystem.exists(path) else { return nil }
        return DirectoryMark.Finding(decoding: try fileSystem.readFile(path, byteCountMax: DirectoryMark.byteCount + 1)).mark
    }

    private static func remove(_ names: [String], in directory: String, _ fileSystem: any FileSystem) throws(FileSystemError) {
        for name in names { try fileSystem.removeAll("\(directory)/\(name)") }
        try fileSystem.synchronizeDirectory(directory)
    }
}
