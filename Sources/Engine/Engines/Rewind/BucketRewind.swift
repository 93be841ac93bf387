package import MetadataState

/// Makes a bucket again what it was at a moment, page by page.
///
/// Nothing goes for good: old versions come back as new ones, and what was not there gets a delete marker. So a rewind can be rewound. What
/// is as it was is left alone, so that a page can be asked for again, and a rewind that was broken off begins anew.
package struct BucketRewind<Engine: ObjectEngine>: Sendable {
    package enum Outcome: Hashable, Sendable {
        /// It was there, and is deleted.
        case bringBack
        /// It is another one than it was.
        case replace
        /// It was not there.
        case remove
        /// Somebody has written it since the rewind began: it stays as it is.
        case writtenMeanwhile
        /// Nobody can tell what it was: it stays as it is.
        case unknown
    }

    package struct Key: Sendable {
        package var key: ObjectKey
        package var outcome: Outcome
        /// Of the object that was there, or else of the one that is removed.
        package var size: UInt64

        fileprivate init(_ candidate: Candidate, _ outcome: Outcome) {
            key = candidate.key
            self.outcome = outcome
            size = (candidate.then ?? candidate.now)?.size ?? 0
        }
    }

    package struct Page: Sendable {
        /// In their order, without those that are as they were.
        package var keys: [Key] = []
        /// More follow this key; `nil`: this was the last page.
        package var next: [UInt8]?
        /// Keys may have been there whose versions and names are all gone.
        package var mayLackKeys = false
    }

    let engine: Engine
    let bucket: BucketReference
    private let prefix: [UInt8]
    let moment: Moment
    /// The state that is compared with the past, so that all pages compare the same one.
    package let start: UInt64
    private let checkKey: KeyCheck
    private let clock = ContinuousClock()

    /// So many keys are written at the same time: they share entries of the log.
    private static var parallelCount: Int { 32 }
    /// A page ends when it has taken so long, so that whoever asks for it hears something.
    private static var pageDuration: Duration { .seconds(5) }

    /// - Parameter start: where the log was when the rewind began (`ObjectEngine.index`).
    package init(
        engine: Engine, bucket: BucketReference, prefix: [UInt8], to moment: Moment, start: UInt64,
        checkKey: @escaping KeyCheck = { _ in nil }
    ) {
        self.engine = engine
        self.bucket = bucket
        self.prefix = prefix
        self.moment = moment
        self.start = start
        self.checkKey = checkKey
    }

    /// - Parameter isTrial: nothing is written, and the outcomes are those that there would be.
    /// - Throws: `.pastUnknown` also where versioning is suspended, as writes replace versions then.
    package func page(after marker: [UInt8], isTrial: Bool) async throws(EngineError) -> Page {
        // From here on the node has all that was written before the rewind began, and other reads need not ask for that.
        guard try await engine.getBucket(bucket, read: .linearizable).versioning == .enabled else {
            throw EngineError(
                .pastUnknown, "Versioning is not enabled on the bucket, and a rewind requires it.")
        }
        var page = Page()
        var (candidates, next) = try await differences(after: marker, mayLackKeys: &page.mayLackKeys)
        let end = clock.now + Self.pageDuration
        while !candidates.isEmpty {
            let some = candidates.prefix(Self.parallelCount)
            candidates = Array(candidates.dropFirst(some.count))
            page.keys += try await settle(Array(some), isTrial: isTrial)
            guard clock.now < end || candidates.isEmpty else {
                next = some.last?.key.bytes
                break
            }
        }
        page.next = next
        return page
    }

    // MARK: Comparing

    fileprivate struct Candidate: Sendable {
        var key: ObjectKey
        var then: ListedObject?
        var now: ListedObject?
        var isUnknown = false

        /// What is left to do as far as the two listings tell.
        var outcome: Outcome { isUnknown ? .unknown : then == nil ? .remove : now == nil ? .bringBack : .replace }
    }

    /// Keys whose newest version may be another one than at the moment, in their order.
    private func differences(after marker: [UInt8], mayLackKeys: inout Bool) async throws(EngineError) -> (
        [Candidate], next: [UInt8]?
    ) {
        let then = try await list(moment, after: marker)
        mayLackKeys = then.mayLackKeys
        let now = try await list(.index(start), after: marker)
        // So far both are known.
        let end = [then.nextStartAfter, now.nextStartAfter].compactMap { $0 }.min { $0.lexicographicallyPrecedes($1) }
        var found: [ObjectKey: Candidate] = [:]
        for object in then.objects { found[object.key] = Candidate(key: object.key, then: object) }
        for object in now.objects { found[object.key, default: Candidate(key: object.key)].now = object }
        for key in then.unknownKeys + now.unknownKeys { found[key, default: Candidate(key: key)].isUnknown = true }
        // Two versions can agree in all that a listing shows, since a client may supply the time.
        let revisions = [then, now].map {
            Dictionary(zip($0.objects.map(\.key), $0.stamps.map(\.revision))) { first, _ in first }
        }
        let candidates = found.values.filter { candidate in
            if let end, end.lexicographicallyPrecedes(candidate.key.bytes) { return false }
            return candidate.isUnknown || revisions[0][candidate.key] != revisions[1][candidate.key]
        }
        return (candidates.sorted { $0.key < $1.key }, end)
    }

    private func list(_ moment: Moment, after marker: [UInt8]) async throws(EngineError) -> ListObjectsPage {
        var request = ListObjects(bucket: bucket, prefix: prefix, startAfter: marker, moment: moment, read: .eventual)
        request.detail = .stamps
        return try await engine.listObjects(request)
    }

    /// The object of a moment; `nil`: there was none, or it has just been deleted for good.
    private func object(_ key: ObjectKey, at moment: Moment) async throws(EngineError) -> ObjectInfo? {
        do throws(EngineError) {
            let id = try await engine.findVersion(FindVersion(bucket: bucket, key: key, moment: moment, read: .eventual))
            return try await engine.headObject(
                GetObject(bucket: bucket, key: key, versionID: id, moment: moment, read: .eventual))
        } catch {
            guard error.code == .noSuchKey || error.code == .noSuchVersion else { throw error }
            return nil
        }
    }

    // MARK: Changing

    private func settle(_ candidates: [Candidate], isTrial: Bool) async throws(EngineError) -> [Key] {
        let settled = await withTaskGroup(of: Result<Key?, EngineError>.self) { group in
            for candidate in candidates {
                group.addTask {
                    do throws(EngineError) {
                        let outcome = try await settle(candidate, isTrial: isTrial)
                        return .success(outcome.map { Key(candidate, $0) })
                    } catch { return error.code == .pastUnknown ? .success(Key(candidate, .unknown)) : .failure(error) }
                }
            }
            var results: [Result<Key?, EngineError>] = []
            for await result in group { results.append(result) }
            return results
        }
        var keys: [Key] = []
        for result in settled { if let key = try result.get() { keys.append(key) } }
        return keys.sorted { $0.key < $1.key }
    }

    /// - Returns: `nil`: the object is as it was, or belongs to a lease.
    private func settle(_ candidate: Candidate, isTrial: Bool) async throws(EngineError) -> Outcome? {
        let (key, outcome) = (candidate.key, candidate.outcome)
        if outcome == .unknown { return outcome }
        // Also if the listing lacks it: that may be because its name was not kept, and this throws then.
        let old = try await object(key, at: moment)
        let current = candidate.now == nil ? nil : try await object(key, at: .index(start))
        // A copy would outlive the lease, and hiding an object could take a lock from its holder.
        if old?.wasLeased == true || current?.wasLeased == true { return nil }
        // A copy of what was there is no other object.
        if let old, current?.isSame(as: old) == true { return nil }
        // Copying proves that the bytes are there, but not that they can be decrypted.
        if outcome == .replace, let wrapped = old?.protection?.serverKey, let reason = await checkKey(wrapped) {
            throw EngineError(
                .invalidBucketState, "The rewind stopped at '\(key)', whose earlier version cannot be decrypted. \(reason)")
        }
        if isTrial { return outcome }
        let newest = try await newest(of: key)
        guard let id = newest.id else { return .writtenMeanwhile }
        if case .version(let position) = id, position.index > start {
            // This page may have been asked for before, and the answer been lost.
            let isDone = old.map { newest.object?.isSame(as: $0) ?? false } ?? (newest.object == nil)
            return isDone ? outcome : .writtenMeanwhile
        }
        // Whoever writes it from here on is not overwritten.
        let check = MetadataChange.checkObject(CheckObject(bucket: bucket, key: key, versionID: id))
        let isDone =
            if candidate.then == nil { try await hide(key, after: check) } else { try await bringBack(key, after: check) }
        return isDone ? outcome : .writtenMeanwhile
    }

    private func newest(of key: ObjectKey) async throws(EngineError) -> (id: ObjectVersionID?, object: ObjectInfo?) {
        do throws(EngineError) {
            let info = try await engine.headObject(GetObject(bucket: bucket, key: key, read: .eventual))
            return (info.versionID, info)
        } catch {
            guard error.code == .noSuchKey else { throw error }
            return (error.deleteMarker, nil)
        }
    }

    private func hide(_ key: ObjectKey, after check: MetadataChange) async throws(EngineError) -> Bool {
        let owner = try await engine.getBucket(bucket, read: .eventual).owner
        return try await commit([check], .deleteObject(DeleteObject(bucket: bucket, key: key, owner: owner)))
    }

    /// - Returns: whether the change was made; if not, the object is another one by now, or the old version is gone.
    func commit(_ checks: [MetadataChange], _ change: MetadataChange) async throws(EngineError) -> Bool {
        switch try await engine.commit(checks + [change]) {
        case .committed: return true
        case .refused(at: 0, let error) where error.code == .preconditionFailed: return false
        case .refused(_, let error) where error.code == .noSuchVersion: return false
        case .refused(_, let error): throw error
        }
    }
}

extension ObjectInfo {
    /// Whether a client sees a difference, but in time and version.
    fileprivate func isSame(as other: ObjectInfo) -> Bool {
        etag == other.etag && size == other.size && checksum == other.checksum && attributes == other.attributes
            && owner == other.owner && descriptionHash == other.descriptionHash
            && protection?.encryption?.kind == other.protection?.encryption?.kind
            && protection?.encryption?.keyID == other.protection?.encryption?.keyID
    }
}
