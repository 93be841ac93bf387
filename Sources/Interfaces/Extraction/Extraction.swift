import Authorization
import Backup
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
}

/// A bucket of the cluster, or a directory.
protocol ExtractionTarget: Sendable {
    associatedtype Condition: Sendable

    /// Checks the target, and creates it if `performs` is set. - Returns: remarks for the operator.
    func prepare(performs: Bool) async throws -> [String]
    /// Plans the first keys, at least one, and removes them.
    func plan(_ keys: inout ArraySlice<SavedKey>) async throws -> [ExtractionJob<Condition>]
    /// Throws an `ExtractionRefusal` if the version could not be written. It changes nothing.
    func check(_ version: SavedVersion) async throws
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
        guard isPrepared else {
            let hint = source.hasAllVersions ? "" : " With --all-versions, it also looks at those that were deleted then."
            throw ExtractionRefusal("No object in the backup's bucket '\(source.name)' matches.\(hint)")
        }
    }

    /// - Parameter listed: with their versions newest first.
    private func extract(_ listed: ArraySlice<SavedKey>, to target: some ExtractionTarget) async throws {
        var keys: ArraySlice<SavedKey> = []
        for key in listed {
            if key.versions.count > TargetKey.versionCountMax {
                let reason = "it has over \(TargetKey.versionCountMax) versions. Extract it without --all-versions"
                note(.init(key: "\(key.key)", outcome: .failed, bytes: 0, reason: reason))
            } else {
                keys.append(SavedKey(key: key.key, versions: key.versions.reversed()))
            }
        }
        var jobs = try await keys.isEmpty ? [] : target.plan(&keys)[...]
        try await inParallel(Self.parallelCount) {
            while jobs.isEmpty, !keys.isEmpty { jobs = try await target.plan(&keys)[...] }
            return jobs.popFirst()
        } work: { [self] job in
            try await carryOut(job, at: target)
        }
    }

    private func carryOut<Target: ExtractionTarget>(_ job: ExtractionJob<Target.Condition>, at target: Target) async throws {
        var (outcome, reason, condition) = (job.outcome, job.reason, job.condition)
        var (byteCount, hasFailed) = (UInt64(0), false)
        if outcome == .bringBack || outcome == .replace, job.versions.count > 1, let newest = job.versions.last {
            // If the newest version failed after older ones were written, one of those would be current.
            do { try await prove(newest, of: job.key, for: target) } catch  where Self.concernsOneObject(error) {
                (outcome, reason) = (.failed, "\(error)")
            }
        }
        for version in job.versions where outcome == .bringBack || outcome == .replace {
            // The delete marker above a version that has failed would hide something else.
            if version.isMarker, hasFailed { continue }
            do {
                if let next = try await copy(version, for: job, to: target, if: condition) {
                    (condition, byteCount, hasFailed) = (next, byteCount + version.size, false)
                } else {
                    outcome = .kept
                }
            } catch  where Self.concernsOneObject(error) {
                // One lost version does not keep the others back.
                reason = reason ?? (job.versions.count > 1 ? "version \(version.id.text): \(error)" : "\(error)")
                hasFailed = true
            }
        }
        if outcome == .present || outcome == .kept { byteCount = job.versions.reduce(0) { $0 &+ $1.size } }
        note(.init(key: job.name, outcome: reason == nil ? outcome : .failed, bytes: byteCount, reason: reason))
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

    /// Makes the checks of a preview. No body is read yet.
    private func open(_ planned: PlannedVersion, of key: ObjectKey, for target: some ExtractionTarget) async throws -> (
        SavedVersion, SavedContentReader
    ) {
        let version = try await source.version(planned.id, of: key, withContent: options.performs)
        if version.info.isExternal { throw ExtractionRefusal("its body is client-managed, so the backup only describes it") }
        if let obstacle = try await source.backup.obstacle(to: version.content) { throw ExtractionRefusal(obstacle) }
        try await target.check(version)
        return (
            version, SavedContentReader(version.content, in: source.backup) { [node] in try await node.read($0, $1, range: $2) }
        )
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
