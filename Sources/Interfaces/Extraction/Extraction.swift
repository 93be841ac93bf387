import Authorization
import Backup
import BodyIdentity
import FileAccess
import MetadataState
import Migration
import NIOCore
import Synchronization

/// The chosen versions of one key in the backup, oldest first.
struct SavedKey: Sendable {
    let key: ObjectKey
    var versions: [PlannedVersion]
}

/// What is to be done for one key in a bucket, or for one file.
struct ExtractionJob<Condition: Sendable>: Sendable {
    let key: ObjectKey
    /// For the report.
    let name: String
    var outcome: ExtractionOutcome
    var reason: String?
    var versions: [PlannedVersion]
    /// What the target had when the job was planned.
    let condition: Condition
    /// The current object is an older version that an earlier run has copied.
    var resumes = false
    var remark: String?

    var writes: Bool { outcome == .bringBack || outcome == .replace }
    /// An older version is current until the last one is written.
    var writesHistory: Bool { writes && versions.count > 1 }
    var byteCount: UInt64 { versions.reduce(0) { $0 &+ $1.size } }
}

/// A bucket of the cluster, or a directory.
protocol ExtractionTarget: Sendable {
    associatedtype Condition: Sendable

    /// Checks the target, and creates it if `performs` is set. - Returns: remarks for the operator.
    func prepare(performs: Bool) async throws -> [String]
    /// Plans the first keys, at least one, and removes them.
    func plan(_ keys: inout ArraySlice<SavedKey>) async throws -> [ExtractionJob<Condition>]
    /// Throws an `ExtractionRefusal` if the version could not be written. It changes nothing.
    /// - Returns: a remark for the operator.
    func check(_ version: SavedVersion) async throws -> String?
    /// Throws an `ExtractionRefusal` if all their versions together do not fit.
    func checkRoom(for jobs: [ExtractionJob<Condition>]) async throws
    /// - Parameter version: nil for a delete marker.
    /// - Returns: the condition for the next version, or nil if somebody else has written meanwhile, which stays.
    func write(
        _ version: (saved: SavedVersion, bytes: SavedContentReader)?, for job: ExtractionJob<Condition>, if condition: Condition
    ) async throws -> Condition?
}

/// Takes objects out of a backup. It holds one page of keys at a time.
package final class Extraction: Sendable {
    package struct Options: Sendable {
        /// Otherwise it is a preview.
        package var performs = false
        package var overwrites = false

        package init(performs: Bool, overwrites: Bool) { (self.performs, self.overwrites) = (performs, overwrites) }
    }

    /// Enough for a node to commit small objects in groups. Each holds about a megabyte.
    private static let parallelCount = 8

    private let source: SavedBucket
    private let options: Options
    private let node: NodeClient
    private let keys: SavedKeys
    private let state: Mutex<ExtractionReport>
    private let unfinishedHistoryCount = Atomic(0)
    /// The outside stores that a preview has read from.
    private let readableStores = Mutex<Set<String>>([])
    private let notice: @Sendable (ExtractionReport.Key) -> Void

    /// - Parameters:
    ///   - node: is only called for a bucket, and for bodies in outside stores.
    ///   - notice: is told the outcome of every key.
    package init(
        of source: SavedBucket, options: Options, node: @escaping NodeCall, keys: SavedKeys,
        notice: @escaping @Sendable (ExtractionReport.Key) -> Void
    ) {
        (self.source, self.options, self.node, self.keys, self.notice) = (source, options, NodeClient(call: node), keys, notice)
        state = Mutex(ExtractionReport(isDone: options.performs))
    }

    /// So far.
    package var report: ExtractionReport { state.withLock { $0 } }

    /// After a run that has thrown: whether some key may have an older version as its current one.
    package var stoppedInHistory: Bool { options.performs && unfinishedHistoryCount.load(ordering: .relaxed) > 0 }

    /// - Parameter owner: the account that the bucket must belong to, if it is not the one in the backup.
    package func run(toBucket name: String, owner: String?) async throws {
        try await run(
            to: BucketTarget(name, owner: owner, from: source, node: node, keys: keys, overwrites: options.overwrites))
    }

    package func run(toDirectory path: String) async throws {
        try await run(to: DirectoryTarget(path, from: source, keys: keys, overwrites: options.overwrites))
    }

    private func run(to target: some ExtractionTarget) async throws {
        // A mistyped prefix must not create the target.
        let isWholeBucket = if case .prefix([]) = source.selection { true } else { false }
        var isPrepared = false
        func prepare() async throws {
            guard !isPrepared else { return }
            let remarks = try await target.prepare(performs: options.performs)
            state.withLock { $0.remarks = remarks }
            isPrepared = true
        }
        if isWholeBucket { try await prepare() }
        // The versions of the last key may go on in the next page.
        var keys: [SavedKey] = []
        try await source.forEachPage { page in
            if !page.isEmpty { try await prepare() }
            for (entry, info) in page {
                let version = PlannedVersion(
                    id: entry.versionID, size: entry.object.size, fingerprint: PlannedVersion.fingerprint(of: info),
                    modifiedMilliseconds: entry.object.lastModifiedMilliseconds)
                if entry.isLatest { keys.append(SavedKey(key: entry.object.key, versions: [])) }
                if keys[keys.count - 1].versions.count <= TargetKey.versionCountMax {
                    keys[keys.count - 1].versions.append(version)
                }
            }
            try await extract(keys.dropLast(), to: target)
            keys = keys.suffix(1)
        }
        try await extract(keys[...], to: target)
        guard isPrepared else { throw ExtractionRefusal(try await source.explainNoMatch()) }
    }

    /// - Parameter listed: with their versions newest first.
    private func extract<Target: ExtractionTarget>(_ listed: ArraySlice<SavedKey>, to target: Target) async throws {
        var keys: ArraySlice<SavedKey> = []
        for key in listed {
            if key.versions.count > TargetKey.versionCountMax {
                let reason = "it has over \(TargetKey.versionCountMax) versions. Extract it without --all-versions"
                note(
                    .init(key: "\(key.key)", outcome: .failed, bytes: key.versions.reduce(0) { $0 &+ $1.size }, reason: reason))
            } else {
                keys.append(SavedKey(key: key.key, versions: key.versions.reversed()))
            }
        }
        var jobs: ArraySlice<ExtractionJob<Target.Condition>> = []
        while !keys.isEmpty { jobs += try await target.plan(&keys) }
        // If not all keys fit, they take turns, so that none uses up the room for the newest version of another.
        var isTight = false
        if jobs.contains(where: \.writesHistory) {
            do { try await target.checkRoom(for: jobs.filter(\.writes)) } catch is ExtractionRefusal { isTight = true }
        }
        try await inParallel(isTight ? 1 : Self.parallelCount) {
            jobs.popFirst()
        } work: { [self, isTight] job in
            try await carryOut(job, at: target, checksRoom: isTight)
        }
    }

    private func carryOut<Target: ExtractionTarget>(_ job: ExtractionJob<Target.Condition>, at target: Target, checksRoom: Bool)
        async throws
    {
        var (job, condition) = (job, job.condition)
        // If the newest version failed after older ones were written, one of those would be current.
        if job.writesHistory, let newest = job.versions.last {
            do {
                if checksRoom { try await target.checkRoom(for: [job]) }
                try await prove(newest, of: job.key, for: target)
            } catch  where Self.concernsOneObject(error) {
                (job.outcome, job.reason) = (.failed, "none of its \(job.versions.count) missing versions is written: \(error)")
            }
        }
        let isHistory = job.writesHistory
        if isHistory { unfinishedHistoryCount.add(1, ordering: .relaxed) }
        var isOlderCopyCurrent = job.resumes
        for version in job.versions where job.writes {
            // A delete marker may hide only what the extraction has written.
            if version.isMarker, !isOlderCopyCurrent { continue }
            do {
                if let next = try await copy(version, for: job, to: target, if: condition) {
                    (condition, isOlderCopyCurrent) = (next, !version.isMarker && version != job.versions.last)
                } else {
                    (job.outcome, isOlderCopyCurrent) = (.kept, false)
                }
            } catch  where Self.concernsOneObject(error) {
                // One lost version does not keep the others back.
                job.reason = job.reason ?? (isHistory ? "version \(version.id.text): \(error)" : "\(error)")
            }
        }
        if isHistory { unfinishedHistoryCount.subtract(1, ordering: .relaxed) }
        if isOlderCopyCurrent { job.reason = job.reason.map { "an older version is left as the current one: \($0)" } }
        state.withLock { $0.add(remark: job.remark) }
        note(.init(key: job.name, outcome: job.reason == nil ? job.outcome : .failed, bytes: job.byteCount, reason: job.reason))
    }

    private func copy<Target: ExtractionTarget>(
        _ planned: PlannedVersion, for job: ExtractionJob<Target.Condition>, to target: Target, if condition: Target.Condition
    ) async throws -> Target.Condition? {
        if planned.isMarker { return options.performs ? try await target.write(nil, for: job, if: condition) : condition }
        let (version, bytes) = try await open(planned, of: job.key, for: target)
        guard options.performs else { return condition }
        do { return try await target.write((version, bytes), for: job, if: condition) } catch {
            throw await bytes.failure ?? error
        }
    }

    /// Reads a version without writing it.
    private func prove(_ planned: PlannedVersion, of key: ObjectKey, for target: some ExtractionTarget) async throws {
        guard !planned.isMarker else { return }
        let (version, bytes) = try await open(planned, of: key, for: target)
        var offset: UInt64 = 0
        while options.performs, offset < version.content.byteCount {
            do { offset += UInt64(try await bytes.read(at: offset, maxByteCount: .max).readableBytes) } catch {
                throw await bytes.failure ?? error
            }
        }
    }

    /// Makes the checks of a preview. It reads at most the beginning of a body in an outside store.
    private func open(_ planned: PlannedVersion, of key: ObjectKey, for target: some ExtractionTarget) async throws -> (
        SavedVersion, SavedContentReader
    ) {
        let version = try await source.version(planned.id, of: key, withContent: options.performs)
        if version.info.isExternal { throw ExtractionRefusal("its body is client-managed, so the backup only describes it") }
        if let obstacle = try await source.backup.obstacle(to: version.content) { throw ExtractionRefusal(obstacle) }
        let remark = try await target.check(version)
        let bytes = SavedContentReader(version.content, in: source.backup) { [node] in try await node.read($0, $1, range: $2) }
        if !options.performs { try await tryOutsideStores(of: version.content, bytes) }
        state.withLock { $0.add(remark: remark) }
        return (version, bytes)
    }

    /// The node may lack a store, or its keys. One successful read answers that for the whole store.
    private func tryOutsideStores(of content: ObjectContent, _ bytes: SavedContentReader) async throws {
        for segment in content.segments {
            guard case .stored(let body) = segment.place,
                let store = try await source.backup.read({ try $0.bodyReference(body.id)?.copy?.store }),
                !readableStores.withLock({ $0.contains(store) })
            else { continue }
            do { _ = try await bytes.read(at: segment.start, maxByteCount: 1) } catch { throw await bytes.failure ?? error }
            readableStores.withLock { _ = $0.insert(store) }
        }
    }

    /// Otherwise the next object would fail in the same way.
    private static func concernsOneObject(_ error: any Error) -> Bool {
        switch error {
        case let error as BackupError: error.isOfFile
        case let error as FileSystemError: ![.noSpace, .readOnly, .io].contains(error.code)
        default: error is ExtractionRefusal || error is EngineError || error is MigrationError
        }
    }

    private func note(_ key: ExtractionReport.Key) {
        state.withLock { $0.add(key) }
        notice(key)
    }
}
