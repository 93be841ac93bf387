import AdminDocuments
import Dispatch
package import Engines
import Glibc
import Replication
import ServerSettings
import Synchronization
package import Telemetry

/// The free space of a node's file systems. Pages show the last measurement, so that they answer while a disk hangs.
package final class DiskWatch: Sendable {
    private typealias Measurement = (fileSystem: [UInt64], disk: DiskDocument)

    private let directories: [(name: String, path: String)]
    private let reservedBytes: UInt64
    private let cluster: ReplicatedEngine?
    /// Both by the directory's name.
    private let latest = Mutex<[String: Measurement]>([:])
    private let pending = Mutex<Set<String>>([])

    init(_ configuration: ServerConfiguration, cluster: ReplicatedEngine?) {
        let local = configuration.metadata.local
        var directories: [(name: String, path: String)] = [("kv_path", local.kvPath), ("mx_path", local.mxPath)]
        if cluster != nil, let raft = configuration.metadata.replication?.raft {
            directories += [("log_dir", raft.logDirectory), ("snapshot_dir", raft.snapshotDirectory)]
        }
        self.directories = directories
        self.cluster = cluster
        reservedBytes = UInt64(configuration.storage.reservedBytes)
    }

    var documents: [DiskDocument] {
        let found = latest.withLock { $0 }
        var seen: Set<[UInt64]> = []
        return directories.compactMap { found[$0.name] }.filter { seen.insert($0.fileSystem).inserted }.map { $0.disk }
    }

    package var worker: Worker {
        Worker("disk-space", WorkerSchedule(every: .seconds(1))) { [self] _ in
            await refresh()
            return .idle
        }
    }

    /// Each directory is measured on a thread of its own, so a disk that hangs holds up neither the others nor a shared pool.
    package func refresh() async {
        let group = DispatchGroup()
        for (name, path) in directories where pending.withLock({ $0.insert(name).inserted }) {
            DispatchQueue(label: "disk-space").async(group: group) { [self] in
                let found = measure(name, at: path)
                latest.withLock { $0[name] = found }
                pending.withLock { _ = $0.remove(name) }
            }
        }
        let limit = Task { _ = try? await Task.sleep(for: .seconds(1)) }
        group.notify(queue: .global()) { limit.cancel() }
        await limit.value
        cluster?.node.report(isDiskFull: documents.contains { $0.state == .full })
    }

    package var samples: [MetricSample] {
        documents.flatMap { disk -> [MetricSample] in
            let labels = [("disk", disk.name)]
            return [
                .gauge("disk_free_bytes", "Free space on the file system.", disk.freeBytes, labels: labels),
                .gauge("disk_size_bytes", "Size of the file system.", disk.totalBytes, labels: labels),
                .gauge("disk_required_bytes", "Free space below which the disk is full.", disk.requiredBytes, labels: labels),
                .flag("disk_low", "1 while the disk is almost full, or full.", disk.state != .ok, labels: labels),
                .flag("disk_full", "1 while the disk is too full for some or all writes.", disk.state == .full, labels: labels),
            ]
        }
    }

    /// Blocks. Nil for a file system that reports no size.
    private func measure(_ name: String, at path: String) -> Measurement? {
        var (file, system) = (stat(), statvfs())
        guard unsafe stat(path, &file) == 0, unsafe statvfs(path, &system) == 0, system.f_blocks > 0 else { return nil }
        func bytes(_ blocks: UInt) -> UInt64 { UInt64(clamping: UInt128(blocks) * UInt128(system.f_frsize)) }
        var disk = DiskDocument(
            name: name, freeBytes: bytes(system.f_bavail), totalBytes: bytes(system.f_blocks), reservedBytes: reservedBytes)
        disk.noteInodes(free: UInt64(system.f_favail), total: UInt64(system.f_files))
        // With project quotas, directories of one device have sizes of their own.
        return ([UInt64(file.st_dev), UInt64(system.f_blocks)], disk)
    }
}
