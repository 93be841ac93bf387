import FileAccess
import RaftStorage
import ReplicaCore

/// Where a node keeps the metadata of a cluster that it has left: a folder of one name in `kv_path`, `log_dir` and `snapshot_dir`.
/// Files are only renamed, each on its own disk. Every call blocks, and continues where a crash has interrupted it.
struct Shelf {
    static let prefix = "superseded-"

    let name: String
    private let configuration: RaftNodeConfiguration

    /// - Parameter number: tells apart the times that the node has left this cluster.
    init(of cluster: ClusterID, number: UInt64, _ configuration: RaftNodeConfiguration) {
        name = "\(Self.prefix)\(cluster)-\(number)"
        self.configuration = configuration
    }

    /// Those that are whole. Each has a log, and all but a founder's have a store.
    static func names(_ configuration: RaftNodeConfiguration) throws(FileSystemError) -> [String] {
        try configuration.fileSystem.list(configuration.logDirectory).filter {
            $0.hasPrefix(prefix) && !$0.hasSuffix(".partial")
        }.sorted()
    }

    private var fileSystem: any FileSystem { configuration.fileSystem }

    private var directories: [String] {
        Set([configuration.statePaths.keyValue, configuration.logDirectory, configuration.statePaths.snapshots]).sorted()
    }

    var paths: [String] { directories.map { "\($0)/\(name)" } }

    func putAway(keepsStore: Bool = false) throws(FileSystemError) {
        for directory in directories {
            let (whole, partial) = ("\(directory)/\(name)", "\(directory)/\(name).partial")
            // Once the folder has its name, what lies beside it belongs to the next cluster.
            let names = try fileSystem.list(directory)
            if !names.contains(name) {
                try fileSystem.makeDirectories(partial)
                try move(names.filter { holds($0, in: directory, keepsStore: keepsStore) }, from: directory, to: partial)
                try fileSystem.rename(partial, to: whole)
            }
            try fileSystem.synchronizeDirectory(directory)
        }
    }

    /// - Precondition: what took their place has been put away.
    func takeBack() throws(FileSystemError) {
        for directory in directories {
            let whole = "\(directory)/\(name)"
            guard try fileSystem.list(directory).contains(name) else { continue }
            try move(try fileSystem.list(whole), from: whole, to: directory)
            try fileSystem.removeDirectory(whole)
            try fileSystem.synchronizeDirectory(directory)
        }
    }

    /// The directories may be nested or shared, so only known names move.
    private func holds(_ file: String, in directory: String, keepsStore: Bool) -> Bool {
        if directory == configuration.logDirectory,
            LogFormat.segmentNumber(String(file.prefix { $0 != "." }) + LogFormat.nameSuffix) != nil
        {
            return true
        }
        if directory == configuration.statePaths.snapshots,
            StoredSnapshot.isDirectoryName(file) || TailReplay.isStaged(file) || file == "incoming" && !keepsStore
        {
            return true
        }
        return directory == configuration.statePaths.keyValue && !keepsStore && StateStorage.ownsKeyValueEntry(named: file)
    }

    private func move(_ names: [String], from source: String, to target: String) throws(FileSystemError) {
        for name in names { try fileSystem.rename("\(source)/\(name)", to: "\(target)/\(name)") }
        try fileSystem.synchronizeDirectory(target)
        try fileSystem.synchronizeDirectory(source)
    }
}
