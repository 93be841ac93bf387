package import BodyIdentity
package import FileAccess
package import Logging
package import NIOPosix
import Synchronization

/// Keeps the bodies of large objects, each in a file of checksummed blocks.
///
/// A body is either whole and durable or not there: it is written under a temporary name and takes its own when every byte is
/// on the disk. Its content never changes after that, and its id is never used for another one, so readers need no locks and a deletion
/// cannot hit another body. What rots is put right from another node's copy: a block in place, the file by replacing it. All file work runs on the thread pool; calls may come from any executor and suspend.
package final class ObjectDataStore: Sendable {
    let layout: StoreLayout
    let fileSystem: any FileSystem
    let logger: Logger
    private let counter: StartCounter
    /// Stays open until `release`, so that a copy of the file cannot pass for it.
    private let counterFile: Mutex<(any File)?>
    /// The origin of every body that this start of the store writes.
    package let origin: UInt64
    package let threads: NIOThreadPool
    package let failedReads = FailedReads()
    package let probe = DiskProbe()
    let heldOrphans = Atomic<Int>(0)
    /// Writers that a task owns.
    let writingTaskCount = Atomic<Int>(0)
    /// Their jobs on the pool, and those of all other writers.
    let writeJobCount = Atomic<Int>(0)

    private let nextSequence = Atomic<UInt64>(0)
    private let nextWriter = Atomic<UInt64>(0)
    private let isClosed = Atomic<Bool>(false)
    var isOpen: Bool { !isClosed.load(ordering: .relaxed) }
    /// Directories whose own names are known to be durable.
    private let durableDirectories = Mutex<Set<Directory>>([])
    private let publications = Publications()
    /// Separate from the publications' turns, so that no writer waits for a large file to be deleted.
    private let deletions = BodyTurns()
    private let isNeeded = Mutex<(@Sendable (BodyID) -> Bool)?>(nil)

    /// Opens the store, creates it if `root` is missing or empty, and counts this start durably. Blocks: not for event loops.
    ///
    /// - Parameters:
    ///   - root: an absolute path, this store's alone. The caller holds the data directory's lock.
    ///   - node: becomes part of each id, so that ids of different nodes differ.
    ///   - threads: running, and running until after `close`. The store does not stop it.
    ///   - beginning: the upper 32 of the 48 bits that tell starts apart; tests give it, so that ids repeat.
    /// - Throws: `.damaged` if the start counter is unreadable (going on could use ids twice), `.noSpace`, `.failed`.
    package init(
        root: String, fileSystem: any FileSystem, node: UInt16, threads: NIOThreadPool, logger: Logger,
        beginning: UInt32 = .random(in: .min ... .max)
    ) throws(ObjectDataStoreError) {
        layout = StoreLayout(root: root)
        self.fileSystem = fileSystem
        self.threads = threads
        self.logger = logger
        counter = StartCounter(layout: layout, fileSystem: fileSystem, beginning: beginning)
        origin = try UInt64(node) << 48 | counter.countStart()
        let file: any File
        do { file = try fileSystem.open(layout.start, .read) } catch { throw ObjectDataStoreError(error) }
        counterFile = Mutex(file)
    }

    /// Lets the store at `root` open although its start counter is missing or damaged. Blocks.
    package static func resetLostCounter(in root: String, fileSystem: any FileSystem) throws(FileSystemError) {
        try StartCounter(layout: StoreLayout(root: root), fileSystem: fileSystem, beginning: 0).resetIfLost()
    }

    /// An id that no body has had.
    package func makeID() -> BodyID { BodyID(origin: origin, sequence: nextSequence.add(1, ordering: .relaxed).oldValue) }

    /// A writer of a new body. - Throws: `.noSpace`, `.tooManyOpenFiles`, `.failed`, `.closed`.
    package func makeWriter() async throws(ObjectDataStoreError) -> ObjectDataWriter {
        try await makeWriter(for: makeID())
    }

    /// A writer of a body that another node has named: one that is received, or put in the place of a damaged one. Several may write
    /// one body at the same time; each replaces what there is when it finishes. The caller knows that all of them write the same.
    /// - Throws: `.noSpace`, `.tooManyOpenFiles`, `.failed`, `.closed`.
    package func makeWriter(for id: BodyID, lackOfSpace: ObjectDataWriter.SpaceCheck? = nil) async throws(ObjectDataStoreError)
        -> ObjectDataWriter
    {
        let writer = makeLazyWriter(for: id, lackOfSpace: lackOfSpace)
        try await perform { () throws(ObjectDataStoreError) in _ = try writer.openFile() }
        return writer
    }

    /// As `makeWriter`, but the file is created with the first batch, which then fails in its place.
    /// - Parameter observer: is called on the pool.
    package func makeLazyWriter(
        for id: BodyID, lackOfSpace: ObjectDataWriter.SpaceCheck?, observer: (@Sendable (ObjectDataWriter.Event) -> Void)? = nil
    ) -> ObjectDataWriter {
        let writer = BodyID(origin: origin, sequence: nextWriter.add(1, ordering: .relaxed).oldValue)
        return ObjectDataWriter(
            TemporaryName(body: id, writer: writer), store: self, lackOfSpace: lackOfSpace, observer: observer)
    }

    /// A reader of a body, which holds the file: the bytes stay readable whatever is deleted meanwhile.
    /// - Throws: `.missing`, `.damaged` if the file's frame is wrong or of another length, `.tooManyOpenFiles`, `.failed`, `.closed`.
    package func openReader(_ body: StoredBody) async throws(ObjectDataStoreError) -> ObjectDataReader {
        try await perform { () throws(ObjectDataStoreError) in
            try ObjectDataReader(body.id, length: body.length, store: self)
        }
    }

    /// As above, for who does not know the length: the file says it, and the reader's `body` has it.
    /// - Throws: `.missing`, `.damaged` if the file's frame is wrong, `.tooManyOpenFiles`, `.failed`, `.closed`.
    package func openReader(id: BodyID) async throws(ObjectDataStoreError) -> ObjectDataReader {
        try await perform { () throws(ObjectDataStoreError) in
            try ObjectDataReader(id, length: nil, store: self)
        }
    }

    /// Deletes bodies that nothing refers to, and nothing that is being written. Does not wait for the disk: what a crash brings back, the next sweep deletes.
    /// Failures are logged; a body that is not there is none.
    package func delete(_ bodies: [BodyID]) async {
        let outcome = await attempt { [self] () throws(ObjectDataStoreError) in
            try ObjectDataStoreError.files { () throws(FileSystemError) in
                _ = try linkAsideIfKeeping(bodies)
                for id in bodies { try unlessNeeded(id) { removeLogged(layout.body(id)) } }
            }
        }
        if case .failure(let error) = outcome {
            logger.warning("failed to delete bodies", metadata: ["error": "\(error)", "count": "\(bodies.count)"])
        }
    }

    /// Sets the check that comes just before a body's file is deleted. It may block. A body can move back from an outside store
    /// after its deletion was decided.
    package func keepFiles(where check: @escaping @Sendable (BodyID) -> Bool) { isNeeded.withLock { $0 = check } }

    /// Whether each body has a durable file that no deletion in progress will remove. The caller must know that the check of
    /// `keepFiles` already protects them. - Throws: `.failed`, `.closed`.
    package func keeps(_ ids: [BodyID]) async throws(ObjectDataStoreError) -> [Bool] {
        try await perform { [self] () throws(ObjectDataStoreError) in
            for id in ids { deletions.withTurn(of: id) {} }
        }
        let answers = try await contains(ids)
        // An earlier process may have been killed between a rename and its sync.
        let directories = Set(zip(ids, answers).filter { $0.1 }.map { Directory(of: $0.0) })
        try await perform { [self] () throws(ObjectDataStoreError) in
            try ObjectDataStoreError.files { () throws(FileSystemError) in
                for directory in directories { try fileSystem.synchronizeDirectory(layout.directory(directory)) }
            }
        }
        return answers
    }

    /// Refuses further work. What has begun goes on.
    package func close() {
        isClosed.store(true, ordering: .relaxed)
    }

    /// Whether the root has lost its start counter, or is no longer the directory that was opened. Neither an error nor one wrong
    /// answer counts. Blocks.
    package var isSwapped: Bool { (0..<2).allSatisfy { _ in (try? isInPlace()) == false } }

    /// Closes the store's last file, once its threads have stopped. Blocks.
    /// - Returns: `isSwapped`, which cannot be asked afterwards.
    package func release() -> Bool {
        defer { counterFile.withLock { $0 = nil } }
        return isSwapped
    }

    // MARK: For the writer, the reader and the sweep

    /// Runs blocking work on the pool.
    func perform<Value: Sendable>(
        _ work: @escaping @Sendable () throws(ObjectDataStoreError) -> Value
    ) async throws(ObjectDataStoreError) -> Value {
        guard isOpen else { throw .closed }
        return try await attempt(work).get()
    }

    /// As `perform`, also when the store is closed: for cleaning up.
    func attempt<Value: Sendable>(
        _ work: @escaping @Sendable () throws(ObjectDataStoreError) -> Value
    ) async -> Result<Value, ObjectDataStoreError> {
        await withCheckedContinuation { continuation in
            submit { isActive in
                guard isActive else { return continuation.resume(returning: .failure(.closed)) }
                do throws(ObjectDataStoreError) {
                    continuation.resume(returning: .success(try work()))
                } catch {
                    continuation.resume(returning: .failure(error))
                }
            }
        }
    }

    /// Queues work; it is told if the pool has stopped and it may not block.
    func submit(_ work: @escaping @Sendable (_ isActive: Bool) -> Void) {
        threads.submit { state in
            switch state {
            case .active: work(true)
            case .cancelled: work(false)
            }
        }
    }

    /// Opens a body's file. - Throws: `.missing`, `.tooManyOpenFiles`, `.failed`.
    func openBody(_ id: BodyID, _ mode: OpenMode) throws(ObjectDataStoreError) -> any File {
        do throws(FileSystemError) {
            return try fileSystem.open(layout.body(id), mode)
        } catch {
            throw error.code == .notFound ? .missing(id) : ObjectDataStoreError(error)
        }
    }

    /// The directory is empty most of the time, so a program that cleans up may have removed it.
    func createTemporaryFile(_ path: String) throws(FileSystemError) -> any File {
        do throws(FileSystemError) {
            return try fileSystem.open(path, .createNew)
        } catch {
            guard error.code == .notFound else { throw error }
        }
        try ensureNotSwapped()
        try makeIfMissing(layout.temporaryDirectory)
        logger.warning("recreated the directory for uploads", metadata: ["path": "\(layout.temporaryDirectory)"])
        return try fileSystem.open(path, .createNew)
    }

    /// Whether the root still has the counter that this start wrote.
    func isInPlace() throws(FileSystemError) -> Bool {
        guard let file = counterFile.withLock({ $0 }), !file.isLost(byteCountMin: StartCounter.byteCount) else { return false }
        // `cp` overwrites a file without replacing it, so the content counts too.
        return try counter.isOf(origin)
    }

    /// Throws if another store has been mounted or moved over this one. Its owner would delete new bodies as orphans, and may need
    /// those that this node is done with: a restored cluster has the same ids.
    func ensureNotSwapped() throws(FileSystemError) {
        guard try isInPlace() else {
            throw FileSystemError(
                number: FileSystemError.Code.other.number, operation: "START is lost, or another store has replaced",
                path: layout.root)
        }
    }

    /// Gives a whole, durable file its name, durably.
    func publish(_ temporary: String, as id: BodyID) throws(FileSystemError) {
        try ensureNotSwapped()
        let directory = Directory(of: id)
        try makeDirectory(directory)
        try publications.turns.withTurn(of: id) { () throws(FileSystemError) in
            let folder = layout.directory(directory)
            let path = layout.body(id, in: folder)
            let isReplacement = try fileSystem.exists(path)
            if !isReplacement { publications.begin(id) }
            defer { publications.end(id) }
            do throws(FileSystemError) {
                try fileSystem.rename(temporary, to: path)
                try fileSystem.synchronizeDirectory(folder)
                probe.writeCount.wrappingAdd(1, ordering: .relaxed)
            } catch {
                // It may have its name already, though not durably: no reader may find a body whose writer was told that it failed. One
                // that was there before was found already, and may be what another writer has promised: whichever of the two the
                // name leads to after a crash, it is whole.
                if !isReplacement { removeLogged(path) }
                throw error
            }
        }
    }

    /// Whether a name that was found just now is no promise yet.
    func isBeingPublished(_ id: BodyID) -> Bool { publications.isUnderWay(id) }

    /// Every deletion of a published body goes through here. Blocks.
    func unlessNeeded(_ id: BodyID, remove: () -> Void) throws(FileSystemError) {
        let check = isNeeded.withLock { $0 }
        try deletions.withTurn(of: id) { () throws(FileSystemError) in
            if check?(id) == true { return }
            // A lack of descriptors fails many uploads, which must still clean up. The file's identity was checked without one.
            do throws(FileSystemError) { try ensureNotSwapped() } catch {
                if error.code != .tooManyOpenFiles { throw error }
            }
            remove()
        }
    }

    /// Removes a file; true if it was there and is gone.
    @discardableResult
    func removeLogged(_ path: String) -> Bool {
        do {
            try fileSystem.unlink(path)
            return true
        } catch {
            if error.code != .notFound {
                logger.warning("failed to delete a file", metadata: ["error": "\(error)"])
            }
            return false
        }
    }

    /// Both levels, and their names durable. That a directory exists does not say so: another thread may have made it just now.
    private func makeDirectory(_ directory: Directory) throws(FileSystemError) {
        if durableDirectories.withLock({ $0.contains(directory) }) { return }
        let parent = "\(layout.root)/\(directory.parent)"
        try makeIfMissing(parent)
        try fileSystem.synchronizeDirectory(layout.root)
        try makeIfMissing(layout.directory(directory))
        try fileSystem.synchronizeDirectory(parent)
        durableDirectories.withLock { _ = $0.insert(directory) }
    }

    private func makeIfMissing(_ path: String) throws(FileSystemError) {
        do {
            try fileSystem.makeDirectory(path)
        } catch {
            if error.code != .exists { throw error }
        }
    }
}
