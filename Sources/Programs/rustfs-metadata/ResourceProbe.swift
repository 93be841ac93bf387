import FileAccess
import Glibc
import NIOCore
import RustFSMetadata

/// Finds out whether a node that ran out of space or file descriptors has enough again to open its stores.
struct ResourceProbe: Sendable {
    /// Opening writes what was in memory to table files.
    private static let byteCountMin = 32 << 20
    /// NIO traps if an event loop does not get its three descriptors. Each core has two loops, and Raft's follow the stores.
    static let descriptorCount = 6 * System.coreCount + 76
    /// `O_TMPFILE`, which Swift does not import: a file without a name, of which a crash leaves nothing.
    private static let unnamedFile = 0o20_000_000 | O_DIRECTORY

    private let directories: [String]
    private let byteCount: Int

    init(_ configuration: EngineConfiguration) {
        let paths = configuration.paths
        directories =
            [configuration.directory, paths.keyValue] + (configuration.cluster == nil ? [] : [paths.log, paths.snapshots])
        // From a quarter of the reserve on, objects can be deleted.
        byteCount = max(Self.byteCountMin, configuration.reservedByteCount / 4)
    }

    /// What is still lacking; nil: nothing. Other errors are left for the opening to report. Blocks.
    func shortage() -> String? {
        guard DescriptorLimit.shortage(of: Self.descriptorCount) == nil else { return "file descriptors" }
        return directories.first { !hasRoom($0) }.map { "\(byteCount) free bytes in \($0)" }
    }

    private func hasRoom(_ directory: String) -> Bool {
        if let available = try? POSIXFileSystem().availableByteCount(at: directory), available < byteCount { return false }
        // A quota, or a lack of inodes, shows only when space is taken.
        let file = unsafe open(directory, Self.unnamedFile | O_WRONLY | O_CLOEXEC, 0o600)
        guard file >= 0 else { return FileSystemError.Code(number: errno) != .noSpace }
        defer { close(file) }
        return FileSystemError.Code(number: posix_fallocate(file, 0, Self.byteCountMin)) != .noSpace
    }
}
