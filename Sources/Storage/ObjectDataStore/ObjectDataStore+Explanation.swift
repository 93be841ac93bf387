package import BodyIdentity
import FileAccess
import Logging

/// What a replica knows about its orphans has to outlast a restart: they are deleted only after the grace time, and a start that
/// found them without an explanation would hold them back. Losing these files costs no more than that, so their failures are only logged.
extension ObjectDataStore {
    /// Four million ids. Those beyond it count as unexplained after a restart.
    private static let explainedByteCountMax = 33 << 22

    /// Records that the state is about to be replaced by one that contains this entry of the log. Blocks.
    package func noteReplacement(at index: UInt64) {
        _ = attempt { () throws(FileSystemError) in
            try fileSystem.replaceFile(layout.replaced, in: layout.root, with: Array("\(index)\n".utf8))
        }
    }

    /// Whether a state that contains this entry has been replaced since the last `saveExplained`. - Throws: `.closed`.
    package func wasReplaced(upTo index: UInt64) async throws(ObjectDataStoreError) -> Bool {
        try await perform { [self] () throws(ObjectDataStoreError) in hasReplacement(upTo: index) }
    }

    /// What was saved last. - Throws: `.closed`.
    package func loadExplained() async throws(ObjectDataStoreError) -> [BodyID] {
        try await perform { [self] () throws(ObjectDataStoreError) in lines(of: layout.explained).compactMap(BodyID.init) }
    }

    /// - Parameter index: the last entry of the state in which they were looked for. A later replacement stays on record.
    /// - Returns: whether they are saved.
    /// - Throws: `.closed`.
    package func saveExplained(_ ids: Set<BodyID>, upTo index: UInt64) async throws(ObjectDataStoreError) -> Bool {
        try await perform { [self] () throws(ObjectDataStoreError) in
            attempt { () throws(FileSystemError) in
                try ensureNotSwapped()
                if ids.isEmpty {
                    for path in [layout.explained, layout.explained + ".new"] { try fileSystem.removeAll(path) }
                } else {
                    try fileSystem.replaceFile(layout.explained, in: layout.root, with: ids.flatMap { "\($0)\n".utf8 })
                }
                if hasReplacement(upTo: index) { try fileSystem.removeAll(layout.replaced) }
                try fileSystem.synchronizeDirectory(layout.root)
            }
        }
    }

    private func hasReplacement(upTo index: UInt64) -> Bool {
        lines(of: layout.replaced).first.flatMap { UInt64($0) }.map { $0 <= index } ?? false
    }

    private func lines(of path: String) -> [String] {
        var bytes: [UInt8] = []
        _ = attempt { () throws(FileSystemError) in
            if try fileSystem.exists(path) { bytes = try fileSystem.readFile(path, byteCountMax: Self.explainedByteCountMax) }
        }
        return bytes.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
    }

    private func attempt(_ work: () throws(FileSystemError) -> Void) -> Bool {
        do throws(FileSystemError) { try work() } catch {
            logger.warning("the record of expected orphans cannot be read or written", metadata: ["error": "\(error)"])
            return false
        }
        return true
    }
}
