import FoundationEssentials
import Glibc

/// Chooses `data_dir` when nothing sets it.
///
/// A file that gives every store an absolute path must not depend on the working directory, so a new node keeps its identity
/// beside `kv_path`. A node that has started with `./data` stays there. The directories' marks refuse a wrong combination.
enum DefaultDataDirectory {
    static let relative = "./data"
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
        let beside = "/\(parts.joined(separator: "/")).node"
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
        guard stores.allSatisfy({ isUnused($0) }) else { return relative }
        guard let own = device(of: stores[0]) else { return beside }
        // What lies beside a mounted volume may not outlast the container.
        let parent = "/\(parts.dropLast().joined(separator: "/"))"
        return own == device(of: parent) && FileManager.default.isWritableFile(atPath: parent) ? beside : relative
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

    /// Nil if there is nothing at the path.
    private static func device(of path: String) -> UInt64? {
        var status = stat()
        guard unsafe stat(path, &status) == 0 else { return nil }
        return UInt64(status.st_dev)
    }
}
