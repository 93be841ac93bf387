package import BodyIdentity
import FileAccess
package import NIOPosix
import Synchronization

/// Reads a backup's sections once, on a thread, for a restore.
package final class BackupReader: Sendable {
    private let sections: Mutex<BackupSections>
    private let threads: NIOThreadPool

    /// - Parameter damaged: the bodies that may differ from their checksums.
    package init(_ file: OpenedBackup, damaged: Set<BodyID>, threads: NIOThreadPool) {
        sections = Mutex(BackupSections(of: file) { damaged.contains($0) })
        self.threads = threads
    }

    /// Of the body that was just read to its end.
    var tableChecksum: UInt32 { sections.withLock { $0.tableChecksum } }

    func unpackStore(into directory: String, _ fileSystem: any FileSystem) async throws(BackupError) {
        try await run { sections throws(BackupError) in try sections.unpackStore(into: directory, fileSystem) }
    }

    /// Passes over whatever precedes the next body. - Returns: nil once the whole backup has matched its checksums.
    package func nextBody() async throws(BackupError) -> StoredBody? {
        while true {
            while sections.withLock({ $0.current != nil }) { _ = try await read() }
            guard let section = try await run({ sections throws(BackupError) in try sections.next() }) else { return nil }
            if case .body(let body) = section { return body }
        }
    }

    /// - Returns: nil at the end of the body.
    package func read() async throws(BackupError) -> [UInt8]? {
        try await run { sections throws(BackupError) in try sections.read() }
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable (inout BackupSections) throws(BackupError) -> Value
    ) async throws(BackupError) -> Value {
        if Task.isCancelled { throw .stopped }
        return try await BackupError.blocking(on: threads) { [self] () throws(BackupError) in
            try sections.withLock { sections throws(BackupError) in try work(&sections) }
        }
    }
}
