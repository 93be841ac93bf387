package import FileAccess

/// Empties the directories of a reader that has left its cluster. It blocks, and may be repeated after a crash.
package enum DirectoryClearing {
    /// At the top of a mounted disk. It belongs to root.
    package static let systemName = "lost+found"

    /// Each mark goes after what it vouches for, and a directory without this node's mark is left alone. So a different disk at one of
    /// the paths loses nothing, even if it appears between two attempts.
    ///
    /// - Parameter parts: none of them contains `data`.
    package static func clear(data: String, parts: [String], _ fileSystem: any FileSystem) throws(FileSystemError) {
        guard let own = try owner(of: "\(data)/\(DirectoryPart.data.markName)", fileSystem) else { return }
        let mark = DirectoryPart.keyValue.markName
        for part in parts {
            guard try owner(of: "\(part)/\(mark)", fileSystem) == own else { continue }
            try remove(try fileSystem.list(part).filter { $0 != mark && $0 != systemName }, in: part, fileSystem)
            try remove([mark], in: part, fileSystem)
        }
        try remove([NodeIdentityFile.fileName], in: data, fileSystem)
        try remove([DirectoryPart.data.markName], in: data, fileSystem)
    }

    private static func owner(of mark: String, _ fileSystem: any FileSystem) throws(FileSystemError) -> UInt64? {
        guard try fileSystem.exists(mark) else { return nil }
        let bytes = try fileSystem.readFile(mark, byteCountMax: DirectoryMark.byteCount + 1)
        return DirectoryMark.Finding(decoding: bytes).mark?.owner
    }

    private static func remove(_ names: [String], in directory: String, _ fileSystem: any FileSystem) throws(FileSystemError) {
        for name in names { try fileSystem.removeAll("\(directory)/\(name)") }
        try fileSystem.synchronizeDirectory(directory)
    }
}
