package import BodyIdentity
import Checksum
import Engines
package import FileAccess
package import KeyValueStore
import MetadataState

/// A state beside the live one, in a directory of its own that goes with it: a checkpoint, or what is in a backup file.
package struct ExportedState: Sendable {
    let directory: String
    package let snapshot: RocksDBSnapshot
    package let store: RocksDBStore
    private let fileSystem: any FileSystem

    /// Bodies that are asked for at once.
    package static let pageCount = 1000
    /// Beside a running server. The check of the records needs the filters of several files at a time.
    private static let exportCacheByteCount = 64 << 20

    /// Blocks.
    init(_ source: BackupSource) throws(BackupError) {
        let live: RocksDBStore
        do throws(EngineError) { live = try source.store() } catch { throw .cluster(error) }
        try self.init(of: live, source, mayStallWrites: false)
    }

    /// A checkpoint of any store, beside the live one. Blocks.
    init(of original: RocksDBStore, _ source: BackupSource, mayStallWrites: Bool) throws(BackupError) {
        directory = ExportedCheckpoints.makePath(in: source.keyValuePath)
        fileSystem = source.fileSystem
        do throws(BackupError) {
            let directory = directory
            try BackupError.store { () throws(KeyValueStoreError) in
                if mayStallWrites { return try original.createCheckpointAtOnce(at: directory) }
                try original.createCheckpoint(at: directory)
            }
            store = try Self.open(directory, cacheByteCount: Self.exportCacheByteCount)
            snapshot = store.makeSnapshot()
        } catch {
            ExportedCheckpoints.discard(directory, fileSystem: fileSystem)
            throw error
        }
    }

    /// The state in a backup file, of which every record has been read. Blocks.
    ///
    /// - Parameter keyValuePath: of the live store, beside which it is made.
    /// - Throws: `.damaged`: the file was made of something else than it says.
    package init(
        of file: OpenedBackup, besideStoreAt keyValuePath: String, isWritable: Bool = false, fileSystem: any FileSystem
    ) throws(BackupError) {
        var sections = BackupSections(of: file)
        try self.init(of: file, reading: &sections, in: keyValuePath, isWritable: isWritable, fileSystem: fileSystem)
    }

    /// Leaves the sections at the first body.
    init(
        of file: OpenedBackup, reading sections: inout BackupSections, in parent: String, isWritable: Bool = false,
        fileSystem: any FileSystem
    ) throws(BackupError) {
        directory = ExportedCheckpoints.makePath(in: parent)
        self.fileSystem = fileSystem
        do throws(BackupError) {
            let directory = directory
            try BackupError.files { () throws(FileSystemError) in try fileSystem.makeDirectory(directory) }
            try sections.unpackStore(into: directory, fileSystem)
            store = try file.readingState { () throws(BackupError) in
                try Self.open(directory, cacheByteCount: nil, isWritable: isWritable)
            }
            snapshot = store.makeSnapshot()
        } catch {
            ExportedCheckpoints.discard(directory, fileSystem: fileSystem)
            throw error
        }
        do throws(BackupError) { try file.check(snapshot) } catch {
            remove()
            throw error
        }
    }

    private init(reopening other: ExportedState) throws(BackupError) {
        directory = other.directory
        fileSystem = other.fileSystem
        store = try Self.open(other.directory, cacheByteCount: Self.exportCacheByteCount)
        snapshot = store.makeSnapshot()
    }

    /// Removes the damaged objects, and those that need one of the bodies. The live store is not affected. Blocks.
    ///
    /// - Returns: the state that is in the directory now. This one is closed.
    func givingUp(_ bodies: Set<BodyID>, and damaged: [LostObject]) throws(BackupError) -> (ExportedState, [LostObject]) {
        store.close()
        let lost = try Self.giveUp(bodies, and: damaged, at: directory)
        return (try ExportedState(reopening: self), lost)
    }

    private static func giveUp(_ bodies: Set<BodyID>, and damaged: [LostObject], at path: String) throws(BackupError)
        -> [LostObject]
    {
        let store = try open(path, cacheByteCount: exportCacheByteCount, isWritable: true)
        defer { store.close() }
        let needing = try BackupError.reading(store.makeSnapshot()) { state throws(MetadataReadError) in
            try state.objects(needing: bodies)
        }
        let known = Set(damaged)
        let lost = damaged + needing.filter { !known.contains($0) }
        try BackupError.records { () throws(MetadataStoreFailure) in
            try StateAmendment.apply(lost.map(StateAmendment.giveUp) + [.finishPartTasks], to: store)
        }
        try BackupError.store { () throws(KeyValueStoreError) in try store.flush() }
        return lost
    }

    /// - Parameter cacheByteCount: of blocks; nil: as a server has it, for point reads all over the store, which need its filters again and again.
    static func open(_ path: String, cacheByteCount: Int?, isWritable: Bool = false) throws(BackupError) -> RocksDBStore {
        var options = RocksDBOptions()
        if let cacheByteCount { options.blockCacheBytes = cacheByteCount }
        options.backgroundJobs = 1
        return try BackupError.store { () throws(KeyValueStoreError) in
            if isWritable { return try RocksDBStore(path: path, families: KeySchema.families, options: options) }
            return try RocksDBStore(reading: path, families: KeySchema.families, options: options)
        }
    }

    /// Blocks.
    package func remove() {
        store.close()
        ExportedCheckpoints.discard(directory, fileSystem: fileSystem)
    }

    /// Makes whatever reads it on another thread fail at once.
    func interrupt() { store.close() }

    // MARK: What is in it

    /// Blocks.
    package func hasLifecycleRules() throws(BackupError) -> Bool { try snapshot.hasLifecycleRules() }

    /// Blocks for as long as it takes to read the names of all bodies.
    func makeHeader(
        _ request: BackupRequest, _ source: BackupSource, program: String, created: UInt64, claim: String?
    ) throws(BackupError) -> BackupHeader {
        let snapshot = snapshot
        let machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        let cluster = try BackupError.records { () throws(MetadataStoreFailure) in try source.cluster(snapshot) }
        let figures = try BackupFigures(of: snapshot)
        let files = try files(in: directory)
        if let base = request.base, base.clusterID != cluster?.id ?? 0 {
            throw .wrongBase(
                reason: "the base is from another cluster, or from before a promotion or a rebuild. Take a new full backup")
        }
        var contents: BackupContents?
        if request.isSelfContained || request.base != nil || (request.withData && figures.bodies > 0) {
            contents = try BackupContents(of: snapshot, isSelfContained: request.isSelfContained, base: request.base)
        }
        var masterKey: [UInt8]?
        if cluster?.version ?? BackupFormat.stateVersionMax >= ClusterVersion.safeDefaults.rawValue {
            masterKey = source.masterKey(
                try BackupError.reading(snapshot) { state throws(MetadataReadError) in
                    try state.accessRecords(keepingKeysOf: nil).records
                })
        }
        return BackupHeader(
            created: created, program: program, cluster: cluster,
            schemaVersion: machine.outside == nil ? KeySchema.schemaVersion : KeySchema.outsideSchemaVersion,
            index: machine.appliedIndex, digest: machine.digest, figures: figures, hasBodies: request.withData, files: files,
            outside: BackupOutside(of: machine.outside, claim: claim), contents: contents, masterKey: masterKey)
    }

    private func files(in directory: String) throws(BackupError) -> [BackupHeader.StoreFile] {
        try BackupError.files { () throws(FileSystemError) in
            var files: [BackupHeader.StoreFile] = []
            for name in try fileSystem.list(directory).compactMap({ RocksDBFileName($0) }).sorted() {
                let byteCount = try fileSystem.status("\(directory)/\(name)").byteCount
                files.append(BackupHeader.StoreFile(name: name, byteCount: byteCount))
            }
            return files
        }
    }

    /// Writes the state as it is now to a file without bodies, which goes with the directory. Blocks.
    ///
    /// - Parameter original: the file that it was unpacked from.
    package func repack(_ original: OpenedBackup) throws(BackupError) -> OpenedBackup {
        let (checkpoint, snapshot) = ("\(directory)/amended", store.makeSnapshot())
        try BackupError.store { () throws(KeyValueStoreError) in try store.createCheckpoint(at: checkpoint) }
        let machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        var header = original.header
        (header.contents, header.masterKey) = (nil, nil)
        (header.digest, header.figures, header.hasBodies) = (machine.digest, try BackupFigures(of: snapshot), false)
        (header.files, header.outside) = (try files(in: checkpoint), BackupOutside(of: machine.outside, claim: nil))
        try BackupError.requireSpace(header.storeByteCount, at: directory, fileSystem)
        let writer = try BackupWriter("\(checkpoint)/state.snap", in: checkpoint, fileSystem: fileSystem)
        var digest = BackupDigest()
        func write(_ bytes: [UInt8]) throws(BackupError) {
            digest.update(bytes[...])
            try writer.write(bytes)
        }
        try write(BackupHeader(copying: header).encode())
        for file in header.files {
            let opened = try BackupError.files { () throws(FileSystemError) in
                try fileSystem.open("\(checkpoint)/\(file.name)", .read)
            }
            var checksum = CRC32C()
            for offset in stride(from: 0, to: file.byteCount, by: BackupSections.byteCountMax) {
                let bytes = try BackupError.files { () throws(FileSystemError) in
                    try opened.readBytes(at: offset, byteCount: BackupSections.byteCountMax)
                }
                unsafe bytes.withUnsafeBytes { unsafe checksum.update($0) }
                try write(bytes)
            }
            var trailer: [UInt8] = []
            trailer.appendLittleEndian(checksum.value)
            try write(trailer)
        }
        try writer.write(digest.end.encode())
        try writer.finish { written throws(BackupError) in _ = try written.verify() }
        return try OpenedBackup(opening: writer.path, fileSystem: fileSystem)
    }

    /// Blocks for as long as it takes to read the names of all bodies.
    func makeReservation() throws(BackupError) -> BodyReservation {
        var reservation = BodyReservation()
        try StoredReferences.forEach(in: snapshot) { body in
            reservation.append(body.id)
            return true
        }
        return reservation
    }

    /// The local bodies that the state names now, in order, behind one; empty at the end.
    package func bodies(after last: BodyID?, countMax: Int = pageCount) throws(BackupError) -> [StoredBody] {
        var bodies: [StoredBody] = []
        let start = last.map { KeySchema.body($0) + [0] } ?? []
        try StoredReferences.forEach(in: store.makeSnapshot(), from: start) { body in
            bodies.append(body)
            return bodies.count < countMax
        }
        return bodies
    }

    /// Those that a promotion has marked. Blocks.
    package func markedLost(among ids: [BodyID]) throws(BackupError) -> Set<BodyID> {
        try BackupError.reading(store.makeSnapshot()) { state throws(MetadataReadError) in
            try state.markedLost(among: ids)
        }
    }
}

extension MetadataReader {
    func markedLost(among ids: some Sequence<BodyID>) throws(MetadataReadError) -> Set<BodyID> {
        var marked: Set<BodyID> = []
        for id in ids where try isLost(id) { marked.insert(id) }
        return marked
    }
}

extension RocksDBSnapshot {
    /// Reads every record and recomputes the digest, as a restore does. Blocks.
    ///
    /// - Throws: `.state`.
    func requireConsistency() throws(BackupError) {
        let report = try checkRecords()
        // Not the problems themselves: they contain users' keys, and this goes to the log and the status.
        guard report.isConsistent else {
            throw .state(
                .damaged(
                    RecordDamage("store", "its records contradict each other or its digest (\(report.problemCount) findings)")))
        }
    }

    func hasLifecycleRules() throws(BackupError) -> Bool {
        try BackupError.store { () throws(KeyValueStoreError) in
            let cursor = try makeCursor(in: KeySchema.system, from: KeySchema.lifecyclePrefix, to: nil, tier: .all)
            try cursor.seekToFirst()
            return cursor.isValid && cursor.copiedKey.starts(with: KeySchema.lifecyclePrefix)
        }
    }
}

/// The family `bodies`, in order.
enum StoredReferences {
    /// Visits the bodies that belong in a file with data, until `visit` returns false. A body that is half-way back from an outside
    /// store is not among them: the claim keeps its copy, and a restore makes it an outside body again.
    ///
    /// - Throws: `.state`, `.store`.
    static func forEach(
        in snapshot: RocksDBSnapshot, from start: [UInt8] = [], _ visit: (StoredBody) -> Bool
    ) throws(BackupError) {
        try scan(snapshot, from: start) { id, reference in
            reference.copy != nil || visit(StoredBody(id: id, length: reference.length))
        }
    }

    /// Local and outside bodies alike.
    static func page(
        of snapshot: RocksDBSnapshot, after last: BodyID?, countMax: Int
    ) throws(BackupError) -> [(id: BodyID, reference: BodyReference)] {
        var page: [(id: BodyID, reference: BodyReference)] = []
        try scan(snapshot, from: last.map { KeySchema.body($0) + [0] } ?? []) { id, reference in
            page.append((id, reference))
            return page.count < countMax
        }
        return page
    }

    static func ids(inStores stores: Set<String>, of snapshot: RocksDBSnapshot) throws(BackupError) -> Set<BodyID> {
        guard !stores.isEmpty else { return [] }
        var ids: Set<BodyID> = []
        try scan(snapshot, from: []) { id, reference in
            if let copy = reference.copy, stores.contains(copy.store) { ids.insert(id) }
            return true
        }
        return ids
    }

    static func scan(
        _ snapshot: RocksDBSnapshot, from start: [UInt8], _ visit: (BodyID, BodyReference) -> Bool
    ) throws(BackupError) {
        let cursor = try BackupError.store { () throws(KeyValueStoreError) in
            let cursor = try snapshot.makeCursor(in: KeySchema.bodies, from: start, to: nil, tier: .all)
            try cursor.seekToFirst()
            return cursor
        }
        while cursor.isValid {
            let id = cursor.withKey { KeySchema.bodyID(in: $0) }
            let decoded: Result<BodyReference, RecordDamage> = cursor.withValue { value in
                Result { () throws(RecordDamage) in try BodyReference.decode(value) }
            }
            guard let id, case .success(let reference) = decoded else {
                throw .state(.damaged(RecordDamage("BodyReference", "its key or value is malformed")))
            }
            guard visit(id, reference) else { return }
            try BackupError.store { () throws(KeyValueStoreError) in try cursor.next() }
        }
    }
}

extension BackupFigures {
    /// Counts what a state has. Reads each bucket's counters and the name of each stored body. Blocks.
    init(of snapshot: RocksDBSnapshot) throws(BackupError) {
        self.init()
        let upperBound = KeySchema.countersPrefix + [UInt8](repeating: 0xFF, count: KeySchema.bucketIDByteCount + 1)
        let cursor = try BackupError.store { () throws(KeyValueStoreError) in
            let cursor = try snapshot.makeCursor(
                in: KeySchema.system, from: KeySchema.countersPrefix, to: upperBound, tier: .all)
            try cursor.seekToFirst()
            return cursor
        }
        while cursor.isValid {
            let decoded: Result<BucketCounters, RecordDamage> = cursor.withValue { value in
                Result { () throws(RecordDamage) in try BucketCounters.decode(value) }
            }
            let counters = try BackupError.records { () throws(MetadataStoreFailure) in
                do throws(RecordDamage) { return try decoded.get() } catch { throw .damaged(error) }
            }
            buckets += 1
            objects += counters.objects
            versions += counters.versions
            // Wraps, as the counters do: clients choose the sizes of external bodies.
            bytes &+= counters.bytes
            try BackupError.store { () throws(KeyValueStoreError) in try cursor.next() }
        }
        var (count, contentByteCount, framedByteCount): (UInt64, UInt64, UInt64) = (0, 0, 0)
        try StoredReferences.forEach(in: snapshot) { body in
            count += 1
            contentByteCount += body.length
            framedByteCount += BackupFormat.framedByteCount(ofBody: body.length)
            return true
        }
        (bodies, bodyBytes, framedBodyByteCount) = (count, contentByteCount, framedByteCount)
    }
}

extension BackupError {
    static func reading<Result>(
        _ snapshot: RocksDBSnapshot, _ body: (MetadataReader<RocksDBSnapshot>) throws(MetadataReadError) -> Result
    ) throws(BackupError) -> Result {
        do throws(MetadataReadError) { return try body(MetadataReader(snapshot, tier: .all)) } catch {
            throw .state(.damaged(RecordDamage("store", "\(error)")))
        }
    }
}
