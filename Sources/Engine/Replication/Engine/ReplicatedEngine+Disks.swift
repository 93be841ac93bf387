import Engines
import FileAccess
import ObjectDataStore
import ReplicaCore

extension ReplicatedEngine {
    /// They tell the replica whether the disks of the bodies and of the store work.
    func diskWorkers(_ bodies: ObjectDataStore) -> [Worker] {
        let (node, fileSystem, mark) = (node, fileSystem, "\(keyValuePath)/\(DirectoryPart.keyValue.markName)")
        // The store keeps new writes in memory, so the applier may not notice for long that reads of older ones hang.
        let readMark: DiskProbe.Test = { () throws(FileSystemError) in
            let file = try fileSystem.open(mark, .read)
            // This drops the file from the cache.
            file.startWriteback(from: 0, byteCount: 0)
            _ = try file.readBytes(at: 0, byteCount: DirectoryMark.byteCount)
        }
        return [
            bodies.diskWorker { node.post(.event(.observed(.bodyDisk(isFailing: $0)))) },
            DiskProbe().worker(
                "store-disk", directory: "kv_path", report: { node.post(.event(.observed(.storeDisk(isFailing: $0)))) },
                test: readMark),
        ]
    }
}
