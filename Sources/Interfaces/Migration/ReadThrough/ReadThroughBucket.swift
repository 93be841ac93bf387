import Encryption
import Engines
import Logging
import MetadataState
import NIOCore
import S3Requests

/// A bucket whose objects are partly at the source, as one request sees it. docs/decisions/0021-migration.md has the reasons.
struct ReadThroughBucket<Engine: CoordinatedEngine>: Sendable {
    private static var spareNoteCountMin: UInt64 { 1000 }
    /// With the longest key.
    private static var noteByteCount: UInt64 { 1280 }

    let engine: Engine
    let source: S3Client
    let keys: (any KeyService)?
    let logger: Logger
    /// From a linearizable read, after which the reads of this node need not wait again.
    let info: BucketInfo

    /// For what the service does itself.
    var reference: BucketReference { BucketReference(name: info.name, changedBy: .readThrough) }
    var notes: BucketReference {
        var notes = BucketReference(
            name: KeyNote.bucketPrefix(for: info.name) + "\(info.id.value)", requiredOwner: info.owner.canonicalID)
        notes.cause = ChangeCause.readThrough
        return notes
    }

    /// Makes the bucket of notes, and before that marks the copy as unfinished. Notes without a mark mean that it has ended.
    func begin() async throws(EngineError) {
        do throws(EngineError) {
            _ = try await engine.getBucket(BucketReference(name: notes.name, requiredOwner: nil), read: .eventual)
            return
        } catch {
            guard error.code == .noSuchBucket else { throw error }
        }
        do throws(EngineError) { try await markUnfinished() } catch {
            // The worker makes up for it once all members are upgraded.
            guard error == .olderMembers else { throw error }
        }
        var creation = CreateBucket(name: notes.name, owner: info.owner, location: info.location)
        creation.cause = ChangeCause.readThrough
        do { try await engine.write(creation) } catch {
            guard error.code == .bucketAlreadyOwnedByYou else { throw error }
        }
    }

    /// Marks a bucket that has notes without a mark, as earlier releases leave it, if the source has a key that is not copied.
    func markIfUnfinished() async throws {
        guard try await engine.getBucketDocuments(reference, read: .eventual)[.readThrough].isEmpty else { return }
        var listing = SourceListing(source, bucket: info.name, withVersions: info.versioning == .enabled)
        while let page = try await listing.nextPage() {
            for version in page.versions {
                if try await !counts(version.key) { return try await markUnfinished() }
            }
        }
    }

    /// Nodes that do not read the bucket through refuse it from then on.
    private func markUnfinished() async throws(EngineError) {
        try await engine.write(SetBucketDocument(bucket: reference, kind: .readThrough, bytes: Array("unfinished".utf8)))
    }

    func note(_ key: ObjectKey, read: ReadOptions = .eventual) async throws(EngineError) -> KeyNote {
        do { return try KeyNote(await engine.headObject(GetObject(bucket: notes, key: key, read: read))) } catch {
            guard error.code == .noSuchKey || error.code == .noSuchBucket else { throw error }
            return .untouched
        }
    }

    /// Whether the key has an object or a delete marker here.
    func isHere(_ key: ObjectKey) async throws(EngineError) -> Bool {
        do { _ = try await engine.headObject(GetObject(bucket: reference, key: key, read: .eventual)) } catch {
            guard error.code == .noSuchKey else { throw error }
            return error.deleteMarker != nil
        }
        return true
    }

    /// Whether what is here counts. Once that is so, it stays so: nothing is removed from a key that is not settled.
    func counts(_ key: ObjectKey) async throws(EngineError) -> Bool {
        // In this order: if there is no note afterwards, there was none when the key was looked at.
        let isHere = try await isHere(key)
        let note = try await note(key)
        return note == .settled || note == .untouched && isHere
    }

    /// Makes the changes and moves the note in one transaction.
    /// - Throws: `.preconditionFailed` if somebody else has moved it.
    func commit(_ changes: [MetadataChange], moving key: ObjectKey, from old: KeyNote, to new: KeyNote)
        async throws(EngineError)
    {
        let note = PutObject(
            bucket: notes, key: key, body: .inline(ByteBuffer()), etag: new.etag, attributes: new.attributes, owner: info.owner,
            conditions: old == .untouched ? WriteConditions(ifNoneMatch: [.any]) : WriteConditions(ifMatch: [.tag(old.etag)]))
        if case .refused(_, let error) = try await engine.commit([.putObject(note)] + changes) {
            throw error
        }
    }

    /// For a key that `settle` has not found, before a write hides the source's object for good.
    func confirmAbsence(of key: ObjectKey) async throws {
        // With versioning, `settle` has listed it already.
        guard info.versioning != .enabled, try await source.lists(key, in: info.name) else { return }
        throw MigrationError("it lists a key, but does not serve it", kind: .unreachable)
    }

    /// No quota counts notes, and a client can name any number of keys. So a bucket under a quota gets one for each version, and
    /// as many more as would fit into its allowance for metadata.
    private func hasSpareNotes() async throws(EngineError) -> Bool {
        guard info.controls.isUnderQuota, let noted = try? await engine.bucketUsage(notes, read: .eventual).versionCount,
            let allowance = try await engine.allowance(of: reference, read: .eventual)
        else { return true }
        let spareCount = max(Self.spareNoteCountMin, allowance / Self.noteByteCount)
        return try await noted < engine.bucketUsage(reference, read: .eventual).versionCount + spareCount
    }

    private func isAtSource(_ key: ObjectKey) async throws -> Bool {
        if try await SourceObject.find(source, bucket: info.name, key: key) != nil { return true }
        guard info.versioning == .enabled else { return try await source.lists(key, in: info.name) }
        // One listing that lacks the key may be wrong.
        for _ in 0..<2 where try await source.listsVersions(of: key, in: info.name) { return true }
        return false
    }

    /// The source may deny a key wrongly, so it is only asked when there are no notes to spare.
    private func needsNote(_ key: ObjectKey) async throws -> Bool {
        if try await hasSpareNotes() { return true }
        do { return try await isAtSource(key) } catch {
            // What is here can also be deleted while the source is down.
            guard try await isHere(key) else { throw error }
            return true
        }
    }

    /// Fails for a new key if deleting it would. Otherwise, writing and deleting keys would add notes throughout an outage.
    func admit(_ key: ObjectKey) async throws {
        guard try await !hasSpareNotes(), try await !counts(key) else { return }
        _ = try await isAtSource(key)
    }

    /// Gives up the source's object of a key that the caller deletes, in a bucket without versions.
    func forget(_ key: ObjectKey, by caller: BucketReference) async throws {
        guard try await note(key) == .untouched, try await needsNote(key) else { return }
        // The request id belongs to the deletion that follows.
        var caller = caller
        caller.cause?.request = nil
        do {
            try await commit([.checkObject(CheckObject(bucket: caller, key: key))], moving: key, from: .untouched, to: .settled)
        } catch {
            guard error.code == .preconditionFailed else { throw error }
        }
    }

    /// Copies what is missing of a key. Other nodes may do the same: each version is taken by the one that comes first.
    /// - Parameter unchecked: called for a version that has no checksum at the source.
    /// - Throws: `.noSuchKey` if neither side has it. That leaves no note: a reader could ask for any number of such keys.
    func settle(_ key: ObjectKey, unchecked: () -> Void) async throws {
        while case let note = try await note(key, read: .linearizable), note != .settled {
            do { return try await settle(key, from: note, unchecked) } catch let error as EngineError
                where error.code == .preconditionFailed
            {}
        }
    }

    private func settle(_ key: ObjectKey, from note: KeyNote, _ unchecked: () -> Void) async throws {
        var step = EngineTarget(bucket: self, key: key, old: note, new: .settled)
        if note == .untouched, try await isHere(key) {
            if try await needsNote(key) { try await step.commit([]) }
            return
        }
        if info.versioning == .enabled {
            var history = try await SourceHistory(source, bucket: info.name, key: key, after: note)
            if !history.isEmpty { return try await copy(&history, of: key, to: &step, unchecked) }
        }
        // Also with versioning: while MinIO has an object `a`, it serves `a/b` and does not list it.
        guard let object = try await SourceObject.find(source, bucket: info.name, key: key) else {
            if note == .untouched { throw EngineError(.noSuchKey) }
            // The source has lost the key halfway through the copy. An older version must not become the current one.
            return try await step.commit(info.versioning == .enabled ? [deleteMarker(for: key)] : [])
        }
        if info.versioning == .enabled, try await !source.mayHide(key, in: info.name) {
            throw MigrationError("it serves a key, but lists none of its versions", kind: .unreachable)
        }
        if try await !object.copy(to: step) { unchecked() }
    }

    private func deleteMarker(for key: ObjectKey) -> MetadataChange {
        .deleteObject(DeleteObject(bucket: reference, key: key, owner: info.owner))
    }

    private func copy(
        _ history: inout SourceHistory, of key: ObjectKey, to step: inout EngineTarget<Engine>,
        _ unchecked: () -> Void
    ) async throws {
        if history.start == history.count { return try await step.commit([]) }
        for index in history.start..<history.count {
            let version = try await history.version(at: index)
            step.new = index == history.count - 1 ? .settled : .partial(step.old.etag.low + 1, last: version.fingerprint)
            if version.isDeleteMarker {
                try await step.commit([deleteMarker(for: key)])
            } else if try await !SourceObject(source, bucket: info.name, listed: version).copy(to: step) {
                unchecked()
            }
            step.old = step.new
        }
    }
}
