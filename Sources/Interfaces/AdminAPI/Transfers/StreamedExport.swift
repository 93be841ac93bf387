import AdminDocuments
import Backup
import HTTP1Server
import NIOCore

/// Passes an export to a response, piece by piece. The export ends when this is released, even if no response began.
final class StreamedExport: Sendable {
    let id: String
    let byteCount: UInt64
    let isIncomplete: Bool
    private let first: [UInt8]
    private let pieces: AsyncStream<[UInt8]>
    /// Each one lets the exporter continue after a piece.
    private let turns: AsyncStream<Void>.Continuation
    private let task: Task<Result<BackupFile, BackupError>, Never>
    private let record: @Sendable (BackupFile) -> Void

    /// Returns with the first piece, so that most failures still get an error response.
    init(
        _ options: SnapshotFileRequest, base: [UInt8], uploadMark: String?, on node: AdministeredNode,
        noting downloads: FinishedDownloads
    ) async throws(AdminError) {
        let (pieces, giving) = AsyncStream<[UInt8]>.makeStream()
        let (waiting, turns) = AsyncStream<Void>.makeStream()
        let export = try await SnapshotRequests(node: node).start(options, base: base, uploadMark: uploadMark) { bytes in
            giving.yield(bytes)
            guard await waiting.nextElement() != nil else { throw ClientLeft() }
        }
        let task = export.task
        downloads.forgetLatest()
        Task {
            _ = await task.value
            giving.finish()
        }
        guard let first = await pieces.nextElement(), let progress = node.exporter.progress(of: export.id) else {
            task.cancel()
            if !Task.isCancelled, case .failure(let error) = await task.value { throw AdminError(error) }
            throw .transferBroken
        }
        (id, byteCount, isIncomplete) = (export.id, progress.fileByteCount, progress.isIncomplete)
        (self.first, self.pieces, self.turns, self.task) = (first, pieces, turns, task)
        record = { downloads.add($0, mayLag: options.consistency == .eventual) }
    }

    /// The exporter learns of it at its next piece.
    deinit { turns.finish() }

    /// - Returns: the snapshot's id.
    func send(to writer: any HTTPResponseWriter, _ check: RepeatedCheck) async throws(AdminError) -> String {
        defer { turns.finish() }
        var (check, piece, count) = (check, first, UInt64(first.count))
        while count < byteCount {
            try await check.runIfDue()
            turns.yield()
            try await write(piece, to: writer)
            guard let next = await pieces.nextElement() else {
                if !Task.isCancelled { _ = try await outcome() }
                throw .transferBroken
            }
            (piece, count) = (next, count + UInt64(next.count))
        }
        try await check.run()
        // The end leaves only after the export has succeeded. Otherwise a client could have a whole file whose claim is dropped.
        turns.yield()
        let file = try await outcome()
        record(file)
        try await write(piece, to: writer)
        return file.end.id
    }

    private func outcome() async throws(AdminError) -> BackupFile {
        try await task.value.mapError { AdminError($0) }.get()
    }

    private func write(_ bytes: [UInt8], to writer: any HTTPResponseWriter) async throws(AdminError) {
        do { try await writer.write(ByteBuffer(bytes: bytes)) } catch { throw .transferBroken }
    }
}

private struct ClientLeft: Error, CustomStringConvertible {
    var description: String { "the client has disconnected, stalled or lost its credentials" }
}

extension AsyncStream where Element: Sendable {
    /// Nil at the end, or if the task is cancelled.
    fileprivate func nextElement() async -> Element? {
        for await element in self { return element }
        return nil
    }
}
