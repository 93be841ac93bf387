import BodyIdentity
import Engines
import MetadataState

/// Reads bodies before a backup writes them, and notes those that cannot be read.
struct BodySurvey {
    private typealias Item = (body: StoredBody, copy: OutsideCopy?)

    /// About 500 MB of names. Only an operator who asks for it gets a longer list.
    static let lostCountMax = 1_000_000
    /// As many as the backup itself fetches at once.
    private static let windowCount = 8
    /// A store that fails the reads of more bodies cannot be read, although it shows its marker. Each failure may take long.
    private static let refusedCountMax = 100

    private(set) var lost: Set<BodyID>
    private let source: BackupSource
    private let outside: OutsideState?
    private let pace: ByteRateLimiter
    private let skipsLost: Bool
    private var window: [Item] = []
    private var refusedCount = 0

    /// - Parameter lost: bodies that need not be tried.
    init(_ request: BackupRequest, from source: BackupSource, outside: OutsideState?, lost: Set<BodyID>) {
        self.lost = lost
        self.source = source
        self.outside = outside
        pace = ByteRateLimiter(preparing: request)
        skipsLost = request.skipsLost
    }

    mutating func add(_ body: StoredBody, from copy: OutsideCopy?) async throws(BackupError) {
        if !lost.contains(body.id) { window.append((body, copy)) }
        if window.count == Self.windowCount { try await finish() }
    }

    mutating func finish() async throws(BackupError) {
        let (items, source, pace) = (window, source, pace)
        window = []
        let failures = await withTaskGroup(of: (Int, BackupError?).self, returning: [(Int, BackupError)].self) { group in
            for index in items.indices { group.addTask { (index, await Self.failure(reading: items[index], source, pace)) } }
            var found: [(Int, BackupError)] = []
            for await (index, failure) in group {
                if let failure { found.append((index, failure)) }
            }
            return found
        }
        for (index, failure) in failures { try await judge(failure, of: items[index]) }
    }

    private mutating func judge(_ failure: BackupError, of item: Item) async throws(BackupError) {
        if Task.isCancelled { throw .stopped }
        // Some stores answer with an error of their own for an object that has rotted.
        if case .bodyStore = failure, let copy = item.copy, refusedCount < Self.refusedCountMax {
            guard await showsMarker(copy.store) else { throw failure }
            guard let again = await Self.failure(reading: item, source, pace) else { return }
            guard again.isOfBody else { throw again }
            refusedCount += 1
        } else {
            guard case .body = failure else { throw failure }
        }
        guard skipsLost || lost.count < Self.lostCountMax else { throw failure }
        lost.insert(item.body.id)
    }

    private func showsMarker(_ name: String) async -> Bool {
        guard let id = outside?[store: name]?.id, let client = try? source.outside?.settings.client(neededBySnapshot: name)
        else { return false }
        return (try? await OutsideMarker.exists(id, in: client, named: name)) == true
    }

    private static func failure(reading item: Item, _ source: BackupSource, _ pace: ByteRateLimiter) async -> BackupError? {
        do throws(BackupError) {
            try await source.read(item.body, from: item.copy, chunkByteCount: BackupEncoder.chunkByteCount) {
                bytes, _ async throws(BackupError) in try await pace.spendOrStop(bytes.count)
            }
            return nil
        } catch { return error }
    }
}

extension BackupError {
    /// The read of one body has failed. Others may succeed.
    var isOfBody: Bool {
        switch self {
        case .body, .bodyStore: true
        default: false
        }
    }
}
