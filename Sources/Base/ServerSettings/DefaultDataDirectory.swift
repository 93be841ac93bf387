import FoundationEssentials
import Glibc

/// Chooses `data_dir` when nothing sets it.
///
/// A file that gives every store an absolute path must not depend on the working directory, so a new node keeps its identity
/// beside `kv_path`. A node that has started with `./data` stays there. The directories' marks refuse a wrong combination.
package enum DefaultDataDirectory {
    static let relative = "./data"
    private static let suffix = ".node"
    /// One of these shows that a node has used a directory, or that it was prepared for one.
    private static let nodeFiles = ["DIRECTORIES", "IDENTITY", "JOIN", "RESTORING", "ACCEPT", "CLUSTER_EXISTS", "master.key"]

    static func choose(_ root: ConfigurationSection) -> String {
        var keys = [["local", "kv_path"], ["local", "mx_path"]]
        if root.peek(["metadata", "replication"]) != nil {
            keys += [["replication", "raft", "log_dir"], ["replication", "raft", "snapshot_dir"]]
        }
        let stores = keys.map { root.peek(["metadata"] + $0) ?? "" }
        guard stores[0].hasPrefix("/") else { return relative }
        let parts = stores[0].split(separator: "/").filter { $0 != "." }
        let beside = "/\(parts.joined(separator: "/"))\(suffix)"
        // A start without the disks may have left another node's identity beside the mount point.
        if let own = owner(ofMark: "\(stores[0])/MARK"), own != owner(ofMark: "\(beside)/DIRECTORIES"),
            own == owner(ofMark: "\(relative)/DIRECTORIES")
        {
            return relative
        }
        if belongsToNode(beside) { return beside }
        guard stores.allSatisfy({ $0.hasPrefix("/") }), !belongsToNode(relative) else { return relative }
        // A first start was interrupted, or the operator has made it.
        if device(of: beside) != nil { return beside }
        if let note = startNote(for: beside), device(of: note) != nil { return beside }
        guard stores.allSatisfy({ isUnused($0) }) else { return relative }
        guard let own = device(of: stores[0]) else { return beside }
        // What lies beside a mounted volume may not outlast the container.
        let parent = "/\(parts.dropLast().joined(separator: "/"))"
        return own == device(of: parent) && FileManager.default.isWritableFile(atPath: parent) ? beside : relative
    }

    /// Notes in `./data` that a node runs beside its stores, since nothing else remains of it when their disk is not mounted.
    /// A working directory that cannot be written gets no note.
    package static func noteStart(_ configuration: ServerConfiguration) {
        guard let path = configuration.startNote else { return }
        _ = unsafe mkdir(relative, 0o700)
        let file = unsafe open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        _ = fsync(file)
        _ = close(file)
    }

    /// Why a server must not start as a new node; nil if it may.
    package static func refusal(_ configuration: ServerConfiguration) -> String? {
        guard let path = configuration.startNote, device(of: path) != nil, !belongsToNode(configuration.dataDirectory) else {
            return nil
        }
        // A restore fills the store and makes the directory beside it, but leaves none of a node's files there.
        let store = String(configuration.dataDirectory.dropLast(suffix.count))
        if device(of: configuration.dataDirectory) != nil, device(of: "\(store)/CURRENT") != nil { return nil }
        return
            "is not set, and the node that ran in \(configuration.dataDirectory) is missing. Check that its disk is mounted. "
            + "To start a new, empty node instead, remove \(path)"
    }

    static func startNote(for directory: String) -> String? {
        directory == relative ? nil : "\(relative)/STARTED\(String(directory.map { $0 == "/" ? "+" : $0 }))"
    }

    private static func belongsToNode(_ directory: String) -> Bool {
        nodeFiles.contains { device(of: "\(directory)/\($0)") != nil }
    }

    /// Unchecked, because the start verifies the marks. See docs/formats/identity.md for their layout.
    private static func owner(ofMark path: String) -> [UInt8]? {
        guard let bytes = FileManager.default.contents(atPath: path) else { return nil }
        return Array(bytes.dropFirst(18).prefix(8))
    }

    private static func isUnused(_ directory: String) -> Bool {
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
            return device(of: directory) == nil
        }
        return names.allSatisfy { $0 == "lost+found" }
    }

    /// Nil if there is nothing at the path that this process could use. 0 if an error leaves that open.
    private static func device(of path: String) -> UInt64? {
        var status = stat()
        // One wrong answer must not start a new node.
        for _ in 0..<2 where unsafe stat(path, &status) == 0 { return UInt64(status.st_dev) }
        let number = errno
        return [ENOENT, ENOTDIR, EACCES, ENAMETOOLONG].contains(number) ? nil : 0
    }
}
