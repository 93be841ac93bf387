import FileAccess
import ReplicaCore

/// What was found wrong with the store is written down beside it, so that a restart does not serve from it again. Each file holds the
/// reason, for people.
extension StateStorage {
    private static let byteCountMax = 4096
    private static let damagedName = "DAMAGED"
    private static let divergedName = "DIVERGED"

    private var damagedPath: String { "\(paths.keyValue)/\(Self.damagedName)" }
    private var divergedPath: String { "\(paths.keyValue)/\(Self.divergedName)" }

    /// Whether a name in `kv_path` belongs to a store, to the pointer or to a finding.
    static func ownsKeyValueEntry(named name: String) -> Bool {
        isStoreFile(name) || StorePointer(directoryName: name) != nil
            || [StorePointer.fileName, damagedName, divergedName].contains(name)
    }

    func finding() throws(FileSystemError) -> StoreFinding? {
        if let reason = try text(at: divergedPath) { return .diverged(reason) }
        return try text(at: damagedPath).map { .damaged($0) }
    }

    func write(_ finding: StoreFinding) throws(FileSystemError) {
        let (path, reason) =
            switch finding {
            case .damaged(let reason): (damagedPath, reason)
            case .diverged(let reason): (divergedPath, reason)
            }
        try fileSystem.replaceFile(path, in: paths.keyValue, with: Array(reason.utf8.prefix(Self.byteCountMax)))
    }

    /// Need not be durable: the next start would check the store, and forget it again.
    func forgetDamage() throws(FileSystemError) { try fileSystem.removeAll(damagedPath) }

    private func text(at path: String) throws(FileSystemError) -> String? {
        guard try fileSystem.exists(path) else { return nil }
        return String(decoding: try fileSystem.readFile(path, byteCountMax: Self.byteCountMax), as: UTF8.self)
    }
}
