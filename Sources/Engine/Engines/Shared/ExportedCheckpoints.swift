package import FileAccess
import NIOPosix

/// Checkpoints of the store that backups are made of: directories beside the store's files, for as long as one is written.
package enum ExportedCheckpoints {
    private static let prefix = "exporting-"

    /// A name that no other export has.
    package static func makePath(in keyValuePath: String) -> String {
        "\(keyValuePath)/\(prefix)\(String(UInt64.random(in: .min ... .max), radix: 16))"
    }

    /// Removes one that is no longer needed. That takes a descriptor, so during a shortage it is retried in the background: a checkpoint
    /// would otherwise hold on to old tables until the next start. Blocks.
    package static func discard(_ path: String, fileSystem: any FileSystem) {
        do throws(FileSystemError) {
            try fileSystem.removeAll(path)
            // RocksDB builds a checkpoint under this name.
            try fileSystem.removeAll(path + ".tmp")
        } catch {
            guard error.code == .tooManyOpenFiles else { return }
            Task {
                try? await Task.sleep(for: .seconds(1))
                _ = await NIOThreadPool.singleton.runBlocking { discard(path, fileSystem: fileSystem) }
            }
        }
    }

    /// Removes those that a crash has left. Before the store is opened. Blocks.
    package static func removeAll(in keyValuePath: String, fileSystem: any FileSystem) throws(FileSystemError) {
        let names: [String]
        do throws(FileSystemError) { names = try fileSystem.list(keyValuePath) } catch {
            if error.code == .notFound { return }
            throw error
        }
        for name in names where name.hasPrefix(prefix) { try fileSystem.removeAll("\(keyValuePath)/\(name)") }
    }
}
