import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOPosix

/// Copies a checkpoint's records into a new store.
///
/// A checkpoint's tables, blob files, logs and manifest keep deleted keys and overwritten values until a compaction happens to reach
/// them. The new store has never seen those.
struct LiveRecordCopy: Sendable {
    /// Of one commit, which is all that the copy holds besides the new store's memtables.
    private static let batchByteCount = 1 << 20
    /// Versions that are looked up one by one after damage, before a cursor is tried again.
    private static let lookupCountMax = 1000
    /// In `inline`, the parts of uploads follow all versions.
    private static let firstPartKey = [UInt8](repeating: 0xFF, count: KeySchema.bucketIDByteCount)

    private let source: RocksDBSnapshot
    private let target: RocksDBStore
    private let fileSystem: any FileSystem
    private let spareByteCount: UInt64
    private let failsOnLoss: Bool
    private var familyIndex = 0
    /// The first key that has not been copied.
    private var start: [UInt8] = []
    private var damaged: [LostObject] = []
    private var bucketNames: [BucketID: String] = [:]

    /// - Returns: the new state, and the small objects whose bytes it lacks. It is inconsistent until those are given up.
    static func make(
        of checkpoint: ExportedState, _ request: BackupRequest, _ origin: BackupSource, _ threads: NIOThreadPool
    ) async throws(BackupError) -> (state: ExportedState, damaged: [LostObject]) {
        let pace = ByteRateLimiter(preparing: request)
        var copy = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try LiveRecordCopy(of: checkpoint.snapshot, request, origin)
        }
        let result: Result<ExportedState, BackupError>
        do throws(BackupError) {
            while copy.familyIndex < KeySchema.families.count {
                if Task.isCancelled { throw .stopped }
                let step = try await BackupError.blocking(on: threads) {
                    [copy] () throws(BackupError) -> (LiveRecordCopy, Int) in
                    var next = copy
                    let byteCount = try next.copyBatch()
                    return (next, byteCount)
                }
                copy = step.0
                try await pace.spendOrStop(step.1)
            }
            let state = try await BackupError.blocking(on: threads) { [copy] () throws(BackupError) in
                try ExportedState(of: copy.target, origin, mayStallWrites: true)
            }
            result = .success(state)
        } catch { result = .failure(error) }
        _ = await threads.runBlocking { [copy] in
            copy.target.close()
            ExportedCheckpoints.discard(copy.target.path, fileSystem: copy.fileSystem)
        }
        return (try result.get(), copy.damaged)
    }

    private init(of source: RocksDBSnapshot, _ request: BackupRequest, _ origin: BackupSource) throws(BackupError) {
        let (fileSystem, path) = (origin.fileSystem, ExportedCheckpoints.makePath(in: origin.keyValuePath))
        let available = try BackupError.files { () throws(FileSystemError) in
            try fileSystem.availableByteCount(at: origin.keyValuePath)
        }
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        options.reservedBytes = 0
        do throws(KeyValueStoreError) {
            target = try RocksDBStore(path: path, families: KeySchema.families, options: options)
        } catch {
            ExportedCheckpoints.discard(path, fileSystem: fileSystem)
            throw .store(error)
        }
        self.source = source
        self.fileSystem = fileSystem
        // A node that is already short of space should still get a backup if its state is small.
        spareByteCount = min(available / 2, 3 * request.reservedByteCount)
        failsOnLoss = request.failsOnLoss
    }

    /// Blocks. - Returns: how many bytes it has copied.
    private mutating func copyBatch() throws(BackupError) -> Int {
        let (fileSystem, target) = (fileSystem, target)
        let available = try BackupError.files { () throws(FileSystemError) in try fileSystem.availableByteCount(at: target.path)
        }
        guard available >= spareByteCount else {
            let text = "the disk of kv_path has no room for a temporary copy of the metadata (--without-copy needs none)."
            throw .store(KeyValueStoreError(.noSpace, text))
        }
        let (family, transaction) = (KeySchema.families[familyIndex], target.makeTransaction())
        var byteCount = 0
        do throws(KeyValueStoreError) { try scan(family, into: transaction, &byteCount) } catch {
            let isInVersions = family.index == KeySchema.inline.index && start.lexicographicallyPrecedes(Self.firstPartKey)
            guard error.isDamage, isInVersions, !failsOnLoss, damaged.count < BodySurvey.lostCountMax else {
                throw .state(.store(error))
            }
            do throws(MetadataReadError) { try lookUpVersions(into: transaction, &byteCount) } catch {
                throw .state(.damaged(RecordDamage("store", "\(error)")))
            }
        }
        try BackupError.store { () throws(KeyValueStoreError) in try target.commit(transaction, durability: .buffered) }
        return byteCount
    }

    private mutating func scan(
        _ family: ColumnFamily, into transaction: RocksDBTransaction, _ byteCount: inout Int
    ) throws(KeyValueStoreError) {
        let cursor = try source.makeCursor(in: family, from: start, to: nil, tier: .all)
        try cursor.seekToFirst()
        while cursor.isValid {
            let key = cursor.copiedKey
            let valueByteCount: Int = cursor.withValue { value in
                // The transaction copies the bytes, and keeps no pointer.
                unsafe value.withUnsafeBytes { unsafe transaction.put(copying: $0, for: key, in: family) }
                return value.byteCount
            }
            byteCount += key.count + valueByteCount
            start.removeAll(keepingCapacity: true)
            start.append(contentsOf: key)
            start.append(0)
            if byteCount >= Self.batchByteCount { return }
            try cursor.next()
        }
        (familyIndex, start) = (familyIndex + 1, [])
    }

    /// A cursor cannot step over a damaged value or block. The versions say which keys lie there.
    private mutating func lookUpVersions(into transaction: RocksDBTransaction, _ byteCount: inout Int) throws(MetadataReadError)
    {
        var versions = try MetadataReader(source, tier: .all).cursor(in: KeySchema.objects, from: start, to: Self.firstPartKey)
        for _ in 0..<Self.lookupCountMax where versions.isValid && byteCount < Self.batchByteCount {
            let (key, version) = (versions.copiedKey, try versions.decodeValue(VersionRecord.decode))
            start = key + [0]
            try versions.step()
            guard version.hasSeparateBytes else { continue }
            do throws(KeyValueStoreError) {
                let bytes: [UInt8]? = try source.withValue(key, in: KeySchema.inline, tier: .all) { $0.copy(0..<$0.byteCount) }
                if let bytes { transaction.put(bytes, for: key, in: KeySchema.inline) }
                byteCount += bytes?.count ?? 0
            } catch {
                guard error.isDamage else { throw .failed(.unavailable, "\(error)") }
                try noteDamage(of: version, at: key)
            }
        }
        if !versions.isValid { start = Self.firstPartKey }
    }

    private mutating func noteDamage(of version: VersionRecord, at key: [UInt8]) throws(MetadataReadError) {
        if bucketNames.isEmpty {
            var buckets = try MetadataReader(source, tier: .all).cursor(in: KeySchema.buckets, from: [], to: [0xFF])
            while buckets.isValid {
                let id = try buckets.decodeValue(BucketRecord.decode).id
                bucketNames[id] = String(decoding: buckets.copiedKey, as: UTF8.self)
                try buckets.step()
            }
        }
        guard let id = unsafe KeySchema.bucketID(in: key.span.bytes), let bucket = bucketNames[id],
            let name = unsafe KeySchema.objectKey(in: key.span.bytes),
            let position = unsafe KeySchema.versionPosition(in: key.span.bytes)
        else { throw .failed(.corruption, "an object belongs to no bucket") }
        damaged.append(
            LostObject(
                bucket: bucket, key: ObjectKey(validated: name), kind: .version(version.flags.versionID(at: position)),
                size: version.size, modifiedMilliseconds: version.writtenMilliseconds))
    }
}

extension KeyValueStoreError {
    /// A wrong checksum or a bad sector, and not a shortage. RocksDB reports the system's errors only as text.
    fileprivate var isDamage: Bool { code == .corruption || code == .ioError && detail.contains("Input/output error") }
}
