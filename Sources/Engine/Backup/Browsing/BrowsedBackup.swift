package import BodyIdentity
import Engines
package import KeyValueStore
package import MetadataState

/// A backup whose records and single objects can be read. It fetches the metadata, and of the bodies only those that are asked for.
package actor BrowsedBackup {
    /// Reads verified bytes of a body that the backup has left in an outside store.
    package typealias OutsideReading = @Sendable (OutsideCopy, StoredBody, Range<UInt64>) async throws -> [UInt8]

    enum Place: Sendable {
        /// Where the body's section begins.
        case file(RangedBackup, offset: UInt64)
        case outside(OutsideCopy)
        case nowhere(reason: String)
    }

    private typealias Index = Task<(store: UnpackedStore, offsets: BodyOffsets), any Error>

    private let store: UnpackedStore
    private let base: RangedBackup?
    private let directories: [String]
    /// They are made when the first body is needed.
    private var index: Index?
    private var baseIndex: Index?

    package nonisolated var header: BackupHeader { store.file.header }

    /// Removes what it has unpacked when `body` returns.
    ///
    /// - Parameters:
    ///   - base: without it, a differential backup lacks the bodies that are only there.
    ///   - directories: the metadata is unpacked in the first of them that is writable and has the space.
    package static func browse<Value>(
        _ file: RangedBackup, base: RangedBackup?, unpackingIn directories: [String],
        _ body: (BrowsedBackup) async throws -> Value
    ) async throws -> Value {
        if let base { try file.opened.requirePair(with: base.opened) }
        let backup = BrowsedBackup(try await UnpackedStore(file, in: directories), base: base, directories: directories)
        do {
            let value = try await body(backup)
            await backup.remove()
            return value
        } catch {
            await backup.remove()
            throw error
        }
    }

    private init(_ store: UnpackedStore, base: RangedBackup?, directories: [String]) {
        (self.store, self.base, self.directories) = (store, base, directories)
    }

    private func remove() async {
        baseIndex?.cancel()
        try? await baseIndex?.value.store.remove()
        await store.remove()
    }

    /// Runs `body` on a thread, perhaps more than once.
    package nonisolated func read<Value: Sendable>(
        _ body: @escaping @Sendable (MetadataReader<RocksDBSnapshot>) throws -> Value
    ) async throws(BackupError) -> Value { try await store.read(body) }

    /// Why the content cannot be read, as far as the metadata tells.
    package func obstacle(to content: ObjectContent) async throws -> String? {
        for segment in content.segments {
            if case .stored(let body) = segment.place, case .nowhere(let reason) = try await place(of: body) { return reason }
        }
        return nil
    }

    func place(of body: StoredBody) async throws -> Place {
        let own = index ?? Task { [store] in try await Self.index(store) }
        index = own
        if let place = try await Self.place(of: body, in: own) { return place }
        var inBase = BodyInventory.Cursor(header.base?.inventory)
        if let base, inBase.contains(body.id) {
            let theirs =
                baseIndex ?? Task { [directories] in try await Self.index(UnpackedStore(base, in: directories), isOwn: true) }
            baseIndex = theirs
            if let place = try await Self.place(of: body, in: theirs) { return place }
        }
        if let needed = header.base, base == nil, inBase.contains(body.id) {
            return .nowhere(reason: "its content is in \(needed.summary). Pass that file with --base")
        }
        if let copy = try await read({ try $0.bodyReference(body.id)?.copy }) { return .outside(copy) }
        return .nowhere(reason: header.hasBodies ? "the backup lacks its content" : "the backup was made without data")
    }

    /// - Parameter isOwn: nobody else removes the store if this fails.
    private static func index(_ store: UnpackedStore, isOwn: Bool = false) async throws -> (
        store: UnpackedStore, offsets: BodyOffsets
    ) {
        do { return (store, try await store.read { try BodyOffsets(of: store.file.opened, $0.reader) }) } catch {
            if isOwn { await store.remove() }
            throw error
        }
    }

    private static func place(of body: StoredBody, in index: Index) async throws -> Place? {
        let (store, offsets) = try await withTaskCancellationHandler {
            try await index.value
        } onCancel: {
            index.cancel()
        }
        return try await store.read { try offsets.offset(of: body, $0.reader) }.map { .file(store.file, offset: $0) }
    }
}
