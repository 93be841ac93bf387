import AdminDocuments
import Backup
import Engines
import FileAccess
import HTTP1Server
import NIOCore
import NIOHTTP1
import NIOPosix
import Replication
import ServerSettings

/// The node's copies of an uploaded snapshot and its base, which a restore reads several times.
/// They lie beside the store, under names that the next start removes.
struct UploadedFiles: Sendable {
    private let requests: SnapshotRequests
    private let fileSystem: any FileSystem
    private let directory: String
    private let path: String
    private let byteCount: UInt64
    private let baseByteCount: UInt64

    private var basePath: String { path + RestoreDocument.baseSuffix }

    init(byteCount: UInt64, baseByteCount: UInt64, on node: AdministeredNode) throws(AdminError) {
        if let progress = node.restorer.progress, case .running = progress.state {
            throw AdminError(.conflict, "Busy", "\(RestoreError.busy(path: progress.path))")
        }
        requests = SnapshotRequests(node: node)
        (fileSystem, directory) = (node.restorer.fileSystem, node.restorer.keyValuePath)
        path = ExportedCheckpoints.makePath(in: directory)
        (self.byteCount, self.baseByteCount) = (byteCount, baseByteCount)
    }

    /// Returns once the restore has started. The copies are removed when it ends.
    func restore(
        from body: HTTPRequestBody, skipsLost: Bool, _ check: RepeatedCheck
    ) async throws(AdminError) -> RestoreDocument {
        do throws(AdminError) {
            try await receive(body, check)
            try await check.run()
            var request = RestoreRequest(path: path)
            (request.base, request.skipLost) = (baseByteCount > 0 ? basePath : nil, skipsLost)
            return try requests.start(request) { await remove() }
        } catch {
            await remove()
            throw error
        }
    }

    private func receive(_ body: HTTPRequestBody, _ check: RepeatedCheck) async throws(AdminError) {
        let files = try await blocking { () throws(BackupError) -> [any File] in
            try requireSpace(after: 0)
            do throws(FileSystemError) {
                return [try fileSystem.open(path, .createNew), try fileSystem.open(basePath, .createNew)]
            } catch { throw .fileSystem(error) }
        }
        var (check, count) = (check, UInt64(0))
        while count < byteCount + baseByteCount {
            let next: ByteBuffer?
            switch body {
            case .collected(let bytes): next = count == 0 ? bytes : nil
            case .streamed(let stream): next = try? await stream.next()
            }
            guard let next else { throw .transferBroken }
            try await check.runIfDue()
            try await blocking { [count] () throws(BackupError) in try write(Array(buffer: next), at: count, to: files) }
            count += UInt64(next.readableBytes)
        }
    }

    private func write(_ bytes: [UInt8], at offset: UInt64, to files: [any File]) throws(BackupError) {
        // Each time, because clients and other uploads fill the same disk.
        try requireSpace(after: offset)
        let ownCount = Int(byteCount - min(byteCount, offset))
        let shares = [(bytes.prefix(ownCount), offset), (bytes.dropFirst(ownCount), max(offset, byteCount) - byteCount)]
        for (file, (share, place)) in zip(files, shares) where !share.isEmpty {
            do throws(FileSystemError) { try file.write(Array(share), at: place) } catch { throw .fileSystem(error) }
            // Otherwise an fsync of the log could wait behind gigabytes.
            file.startWriteback(from: place, byteCount: UInt64(share.count))
        }
    }

    private func requireSpace(after received: UInt64) throws(BackupError) {
        let reserve = UInt64(requests.node.configuration.storage.reservedBytes)
        try BackupError.requireSpace(byteCount + baseByteCount - received + reserve, at: directory, fileSystem)
    }

    private func remove() async {
        _ = await NIOThreadPool.singleton.runBlocking { for name in [path, basePath] { try? fileSystem.unlink(name) } }
    }

    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws(BackupError) -> Value
    ) async throws(AdminError) -> Value {
        do throws(BackupError) { return try await BackupError.blocking(on: .singleton, work) } catch {
            var failure = AdminError(error)
            failure.message += " The node needs a temporary copy of an upload; --path and `rustfs-metadata restore` need none."
            throw failure
        }
    }
}
