import BodyIdentity
import FileAccess
import Glibc
import KeyValueStore
import MetadataState

/// The checks that a restore makes beyond the checksums. Writing a file and inspecting one make them, too. All calls block.
extension OpenedBackup {
    /// Reads every record of the state that was unpacked from the file, and recomputes its digest.
    ///
    /// - Throws: `.damaged`: the state contradicts itself or the header.
    func check(_ snapshot: RocksDBSnapshot) throws(BackupError) {
        let report = try readingState { () throws(BackupError) in try snapshot.checkRecords() }
        if let problem = report.problems.first {
            throw .damaged(path: path, reason: "its state is inconsistent (\(problem))")
        }
        let machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        var contents = header.contents
        if contents != nil {
            contents = try BackupContents(of: snapshot, isSelfContained: header.isSelfContained, base: header.base)
        }
        guard report.appliedIndex == header.index, report.digest == header.digest,
            BackupOutside(of: machine.outside, claim: header.outside?.claim) == header.outside,
            try BackupFigures(of: snapshot) == header.figures, contents == header.contents
        else { throw .damaged(path: path, reason: "its state does not match its header") }
    }

    /// Damage in a store that was unpacked from the file is damage of the file, not of this machine.
    func readingState<Value>(_ read: () throws(BackupError) -> Value) throws(BackupError) -> Value {
        do throws(BackupError) { return try read() } catch {
            switch error {
            case .store(let cause) where cause.code == .corruption, .state(.store(let cause)) where cause.code == .corruption:
                throw .damaged(path: path, reason: "its state cannot be read (\(cause))")
            default: throw error
            }
        }
    }

    /// The file has as many bodies as the state names, each once. So none is missing if the state names each of them.
    ///
    /// - Throws: `.damaged` if the state does not name that body.
    func expect(_ body: StoredBody, in snapshot: RocksDBSnapshot) throws(BackupError) {
        guard try needs(body, in: snapshot) else {
            throw .damaged(path: path, reason: "its state does not refer to the body \(body.id)")
        }
    }

    /// Whether the body belongs in this file or in its base.
    func needs(_ body: StoredBody, in snapshot: RocksDBSnapshot) throws(BackupError) -> Bool {
        let reference = try BackupError.records { () throws(MetadataStoreFailure) in
            try StoredRecords.read(snapshot, KeySchema.body(body.id), in: KeySchema.bodies, BodyReference.decode)
        }
        return reference?.length == body.length && (reference?.copy == nil || header.isSelfContained)
    }

    /// Reads the whole file, and compares it with its checksums and its bodies with those that the state names.
    func verify(against snapshot: RocksDBSnapshot, isStopped: () -> Bool = { false }) throws(BackupError) {
        var sections = BackupSections(of: self)
        try sections.readToEnd(isStopped: isStopped) { body throws(BackupError) in try expect(body, in: snapshot) }
    }

    /// Makes every check of a restore, and keeps nothing. Each file is read once.
    ///
    /// - Parameter directories: the store is unpacked for the time being in the first of them that is writable and has the space.
    /// - Parameter read: is shown the state.
    func rehearseRestore(
        base: OpenedBackup?, in directories: [String], _ fileSystem: any FileSystem, read: BackupReport.StateReader
    ) throws(BackupError) {
        let scratch = try makeScratch(in: directories, for: header.storeByteCount, fileSystem)
        defer { try? fileSystem.removeAll(scratch) }
        var sections = BackupSections(of: self)
        let state = try ExportedState(of: self, reading: &sections, in: scratch, fileSystem: fileSystem)
        defer { state.remove() }
        try BackupError.reading(state.snapshot, read)
        try sections.readToEnd { body throws(BackupError) in try expect(body, in: state.snapshot) }

        guard let base else { return }
        var (inBase, count) = (BodyInventory.Cursor(header.base?.inventory), header.bodyCount)
        sections = BackupSections(of: base)
        try sections.readToEnd { body throws(BackupError) in
            if inBase.contains(body.id), try needs(body, in: state.snapshot) { count += 1 }
        }
        guard count == header.savedBodies.count else { throw .wrongBase(reason: "\(path) needs bodies that its base lacks") }
    }

    func makeScratch(in directories: [String], for byteCount: UInt64, _ fileSystem: any FileSystem) throws(BackupError)
        -> String
    {
        var reasons: [String] = []
        for directory in directories {
            do throws(FileSystemError) {
                let available = try fileSystem.availableByteCount(at: directory)
                guard byteCount <= available else {
                    reasons.append("\(directory) has \(available) bytes available")
                    continue
                }
                // Only its owner can enter a directory of mkdtemp: the store has users' data. The call keeps no pointer.
                var template = Array("\(directory)/rustfs-inspect-XXXXXX".utf8CString)
                guard unsafe mkdtemp(&template) != nil else {
                    throw FileSystemError(number: errno, operation: "mkdir", path: directory)
                }
                return String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            } catch { reasons.append("\(error)") }
        }
        throw .nowhereToUnpack(path: path, needed: byteCount, reasons: reasons)
    }
}

extension BackupSections {
    fileprivate mutating func readToEnd(
        isStopped: () -> Bool = { false }, visit: (StoredBody) throws(BackupError) -> Void
    ) throws(BackupError) {
        while let section = try next() {
            if case .body(let body) = section { try visit(body) }
            while try read() != nil {
                if isStopped() { throw .stopped }
            }
        }
    }
}
