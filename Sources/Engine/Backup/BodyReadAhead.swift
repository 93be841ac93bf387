import BodyIdentity
import MetadataState

/// Writes bodies in order, and meanwhile fetches the next small ones from their stores, whose latency would otherwise set the pace.
/// It holds at most 16 MiB. A larger body reads ahead by itself.
struct BodyReadAhead {
    private typealias Fetch = Task<Result<[[UInt8]], BackupError>, Never>

    private static let bodyCountMax = 8
    private static let lengthMax: UInt64 = 2 << 20

    private let source: BackupSource
    private let encoder: BackupEncoder
    private let written: @Sendable (BodyID) -> Void
    private var queue: [(body: StoredBody, copy: OutsideCopy?, fetch: Fetch?)] = []

    init(from source: BackupSource, to encoder: BackupEncoder, written: @escaping @Sendable (BodyID) -> Void) {
        (self.source, self.encoder) = (source, encoder)
        self.written = written
    }

    mutating func add(_ body: StoredBody, from copy: OutsideCopy?) async throws(BackupError) {
        var fetch: Fetch?
        if let copy, body.length <= Self.lengthMax { fetch = Task { [source] in await Self.chunks(of: body, copy, source) } }
        queue.append((body, copy, fetch))
        if queue.count == Self.bodyCountMax { try await writeFirst() }
    }

    mutating func finish() async throws(BackupError) {
        while !queue.isEmpty { try await writeFirst() }
    }

    /// After a failure. Returns when no fetch is running.
    func abandon() async {
        for entry in queue { entry.fetch?.cancel() }
        for entry in queue { _ = await entry.fetch?.value }
    }

    private mutating func writeFirst() async throws(BackupError) {
        let (body, copy, fetch) = queue.removeFirst()
        let fetched: Result<[[UInt8]], BackupError>? = await withTaskCancellationHandler {
            await fetch?.value
        } onCancel: {
            fetch?.cancel()
        }
        if Task.isCancelled { throw .stopped }
        try await encoder.write(body, from: copy, fetched: fetched?.get())
        written(body.id)
    }

    private static func chunks(
        of body: StoredBody, _ copy: OutsideCopy, _ source: BackupSource
    ) async -> Result<[[UInt8]], BackupError> {
        var chunks: [[UInt8]] = []
        do throws(BackupError) {
            try await source.read(body, from: copy, chunkByteCount: BackupEncoder.chunkByteCount) {
                bytes, _ async throws(BackupError) in chunks.append(bytes)
            }
        } catch { return .failure(error) }
        return .success(chunks)
    }
}
