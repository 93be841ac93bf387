import MetadataState
import Migration
import S3Requests
import Synchronization

/// What the target lacks of one key.
struct KeyPlan {
    enum Step {
        case copy(ObjectVersionID)
        case delete
        /// - Parameter copy: the target's id of the version; nil: its object.
        case tag(ObjectVersionID, copy: String?)
    }

    var steps: [Step] = []
    /// The ETag of the target's object; nil: there is none, or nobody has asked.
    var newest: EntityTag?
    /// Why something of the key cannot be copied.
    var obstacle: String?
    /// The target keeps an object that is newer than ours.
    var isHeld = false
    /// Only the bytes show that the two differ.
    var hidesHold = false
    /// The lowest of the versions that the steps are about.
    var revision = UInt64.max
    /// How the two sides differ, if there are steps.
    var difference = MirrorDifference.Kind.missing
}

extension MirroredKey {
    /// For a smaller object, asking whether the target has it costs about as much as sending it.
    private static let unaskedByteCountMax: UInt64 = 1 << 20
    /// Of the target's versions, the newest so many are looked at.
    private static let copyCountMax = 100

    private static let hiding = "MinIO hides its copy from listings, because a folder above it is an object too"

    private var mayBeHidden: Bool { target.isMinIO && key.bytes.dropLast().contains(UInt8(ascii: "/")) }

    /// Decides by the present state of both sides, so it can be repeated at any time.
    func plan(for cause: KeyCause) async throws -> KeyPlan {
        var (plan, history) = (KeyPlan(), try await history())
        let current = history.last
        (history, plan.obstacle) = try await copyable(history)
        plan.revision = current?.revision ?? .max
        let isNew = cause.showsNewWrite(current)
        let isGone = current.map { $0.content == nil } ?? cause.showsDeletion
        let deletes = isGone && mirror.settings.copiesDeletions ? try await target.obstacle(to: key) == nil : false
        let wanted = history.last.flatMap { $0.id == current?.id && $0.content != nil ? $0 : nil }

        if copiesVersions {
            try await addVersions(of: history, to: &plan, for: cause)
            if plan.steps.contains(where: \.isCopy) {
                if deletes { plan.steps.append(.delete) }
                return plan
            }
        }
        // A repeated write changes nothing at a target without versions, so it need not be asked first.
        if !target.hasVersions, cause.comparison == nil, isNew {
            if case .deleted = cause, deletes { return KeyPlan(steps: [.delete]) }
            if case .created = cause, let wanted, wanted.content?.size ?? 0 <= Self.unaskedByteCountMax, !target.isOurs {
                plan.steps = [.copy(wanted.id)]
                return plan
            }
        }
        guard wanted != nil || deletes else { return plan }
        let needsSecondAnswer = cause.comparison?.isListed ?? (target.hasVersions || !isNew)
        guard let copy = needsSecondAnswer ? try await confirmed({ try await copyHead() }) : try await copyHead() else {
            if let wanted { plan.steps.append(.copy(wanted.id)) }
            return plan
        }
        plan.newest = copy.etag
        if cause.comparison?.isListed == false, mayBeHidden, try await !target.client.lists(key, in: target.bucket) {
            plan.obstacle = Self.hiding
        }
        guard let wanted else {
            if !isNew, try await !isDeleted(copy, by: current, for: cause) { return plan }
            (plan.steps, plan.difference) = (plan.steps + [.delete], .deleted)
            return plan
        }
        guard let (step, difference) = try await update(of: copy, from: wanted, for: cause) else { return plan }
        if difference == .content, !isNew, mayBeNewer(copy, than: wanted) {
            plan.obstacle = "the target has a newer object, which is kept: fetch it, or delete it there"
            (plan.isHeld, plan.hidesHold) = (true, wanted.content?.size == copy.size && !wanted.isComparable(with: copy))
        } else {
            (plan.steps, plan.difference) = (plan.steps + [step], difference)
        }
        return plan
    }

    /// The copy's time has whole seconds.
    private func mayBeNewer(_ copy: SourceHead, than version: OwnVersion) -> Bool {
        copy.modifiedMilliseconds + 1000 + target.clockLagMilliseconds > version.writtenMilliseconds
    }

    /// Whether the target's object is the one that we have lost, or an older one, and not one that we never had back.
    private func isDeleted(_ copy: SourceHead, by marker: OwnVersion?, for cause: KeyCause) async throws -> Bool {
        if marker != nil, let hidden = try await history(countMax: Self.copyCountMax).last(where: { $0.content != nil }) {
            guard mayBeNewer(copy, than: hidden) else { return true }
            var md5: EntityTag?
            return try await hasBytes(of: hidden, copy, version: nil, md5: &md5, for: .amended(nil))
        }
        if case .expired(let historyStart) = cause {
            // Nothing is left to compare it with.
            return mirror.state.withLock { $0.isHeld(key) }.map(!) ?? (copy.modifiedMilliseconds + 1000 > historyStart)
        }
        return marker.map { !mayBeNewer(copy, than: $0) } ?? false
    }

    /// One answer that something is absent is not enough.
    private func confirmed(_ ask: () async throws -> SourceHead?) async throws -> SourceHead? {
        if let head = try await ask() { return head }
        return try await ask()
    }

    /// - Returns: the versions that can be copied, and why something cannot.
    func copyable(_ history: [OwnVersion]) async throws -> ([OwnVersion], obstacle: String?) {
        var (kept, found) = ([OwnVersion](), String?.none)
        if history.count > OwnListing.versionCountMax {
            found = "only its newest \(OwnListing.versionCountMax) versions are copied"
        }
        for version in history {
            if version.content != nil, let obstacle = try await obstacle(to: version) {
                found = obstacle
                continue
            }
            if version.hasTags, !target.hasTags {
                found = found ?? "it is copied without its tags, which the target does not support"
            }
            kept.append(version)
        }
        return (kept, found)
    }

    private func addVersions(of history: [OwnVersion], to plan: inout KeyPlan, for cause: KeyCause) async throws {
        let versions = history.filter { $0.content != nil }
        if versions.isEmpty { return }
        let listed = try await target.client.history(of: key, in: target.bucket, countMax: Self.copyCountMax)
        if listed.isEmpty, mayBeHidden, try await copyHead() != nil, try await !target.client.lists(key, in: target.bucket) {
            plan.obstacle = Self.hiding
            return
        }
        plan.newest = listed.last?.liveETag
        let copies = listed.filter { !$0.isDeleteMarker }
        let (ours, theirs) = (versions.compactMap(\.content), copies.map { VersionContent(etag: $0.etag, size: $0.size) })
        var missing = history[...]
        // After so many copies whose originals are gone, the older versions are there too.
        let isCut = listed.count == Self.copyCountMax
        if isCut { missing = history.drop { $0.id != versions.last?.id } }
        // Only then can a copy have another ETag than its original.
        var mayDiffer = true
        for place in copies.indices.reversed() {
            // An older version with the same bytes may have the ETag that an opaque one has at the target.
            let isOpaque = versions.contains { $0.hasOpaqueETag && $0.content?.size == copies[place].size }
            var match = isOpaque ? nil : VersionMatch.ranked(ours: ours, theirs: theirs[...place], isCut: isCut).first
            if match == nil, mayDiffer, ours.contains(where: { $0.size == copies[place].size }),
                let head = try await confirmed({ try await copyHead(version: copies[place].id) })
            {
                let bySize = VersionMatch.ranked(
                    ours: ours.map(\.size), theirs: theirs[...place].map(\.size)[...], isCut: isCut)
                var md5: EntityTag?
                for candidate in bySize.prefix(Self.copyCountMax) where match == nil {
                    if try await hasBytes(of: versions[candidate.last], head, version: copies[place].id, md5: &md5, for: cause)
                    {
                        match = VersionMatch(last: candidate.last, count: 1)
                    }
                }
                mayDiffer = versions.contains { !$0.isComparable(with: head) }
            }
            guard let match else { continue }
            missing = history.drop { $0.id != versions[match.last].id }.dropFirst()
            if case .amended(let id?) = cause, id != history.last?.id, target.hasTags,
                let distance = (0..<match.count).first(where: { versions[match.last - $0].id == id })
            {
                plan.steps.append(.tag(id, copy: copies[place - distance].id))
            }
            break
        }
        var hasObject = plan.newest != nil
        for version in missing {
            if let content = version.content {
                // A migration has brought it from there.
                if copies.contains(where: { $0.modifiedMilliseconds == version.modifiedMilliseconds && $0.etag == content.etag }
                ),
                    version.modifiedMilliseconds + 1000 < version.revision / 1000
                {
                    continue
                }
                plan.steps.append(.copy(version.id))
                (plan.revision, hasObject) = (min(plan.revision, version.revision), true)
            } else if mirror.settings.copiesDeletions, hasObject {
                plan.steps.append(.delete)
                hasObject = false
            }
        }
        // An overloaded MinIO answers a listing with nothing, which would have the whole history copied again.
        if plan.steps.count(where: \.isCopy) > 1,
            try await target.client.history(of: key, in: target.bucket, countMax: Self.copyCountMax) != listed
        {
            throw MigrationError("two listings of a key's versions differ", kind: .unreachable)
        }
        // Markers at the end are the caller's.
        while case .delete? = plan.steps.last { plan.steps.removeLast() }
        if !copies.isEmpty { plan.difference = .versions }
    }

    /// - Parameter md5: of the copy, once it has been read.
    private func hasBytes(
        of version: OwnVersion, _ copy: SourceHead, version id: String?, md5: inout EntityTag?, for cause: KeyCause
    ) async throws -> Bool {
        guard let content = version.content, content.size == copy.size else { return false }
        if content.etag == copy.etag { return true }
        if version.isComparable(with: copy) { return false }
        // It was compared when it was new. Reading all such objects again in each pass would cost too much.
        if cause.comparison?.isSettled == true, copy.modifiedMilliseconds + 2000 >= version.modifiedMilliseconds {
            return true
        }
        // A new object is sent sooner than the old one is fetched.
        if case .created(let milliseconds) = cause, version.writtenMilliseconds >= milliseconds, !target.hasVersions {
            return false
        }
        if md5 == nil { md5 = try await SourceObject(target.client, bucket: target.bucket, key: key, version: id).md5() }
        return try await original(version.id)?.md5() == md5
    }

    /// Nil: the target's object is as it should be.
    private func update(of copy: SourceHead, from version: OwnVersion, for cause: KeyCause) async throws
        -> (KeyPlan.Step, MirrorDifference.Kind)?
    {
        var md5: EntityTag?
        guard try await hasBytes(of: version, copy, version: nil, md5: &md5, for: cause) else {
            return (.copy(version.id), .content)
        }
        guard let object = try await original(version.id) else { return nil }
        guard object.head.isKept(in: copy) else { return (.copy(version.id), .metadata) }
        guard target.hasTags else { return nil }
        let tags = try await target.client.tags(of: key, version: nil, in: target.bucket)
        return try Set(tags) == Set(object.attributes().tags) ? nil : (.tag(version.id, copy: nil), .tags)
    }
}

extension OwnVersion {
    /// Whether another ETag means other bytes. That of a multipart object also depends on where its parts end.
    fileprivate func isComparable(with copy: SourceHead) -> Bool {
        !hasOpaqueETag && copy.digest == .certain && content?.etag.partCount == 0 && copy.etag.partCount == 0
    }
}

extension KeyPlan.Step {
    var isCopy: Bool { if case .copy = self { true } else { false } }
}

extension SourceHead {
    /// Whether the copy has this metadata and is encrypted if this is, apart from what servers rewrite or do not store.
    fileprivate func isKept(in copy: SourceHead) -> Bool {
        var kept = copy.metadata
        // Ceph turns the underscores of a name into hyphens.
        for name in metadata.keys where kept[name] == nil {
            let renamed = String(name.map { $0 == "_" ? "-" : $0 })
            if metadata[renamed] == nil, let value = kept.removeValue(forKey: renamed) { kept[name] = value }
        }
        let names = Set(metadata.keys).union(kept.keys).subtracting(["expires", "x-amz-website-redirect-location"])
        func words(_ value: String?) -> [Substring] { value?.split(whereSeparator: \.isWhitespace) ?? [] }
        return (encryption == nil || copy.encryption != nil)
            && names.allSatisfy { name in
                // AWS returns such a value in the encoding of RFC 2047.
                let isEncoded = kept[name]?.hasPrefix("=?") == true && metadata[name]?.allSatisfy(\.isASCII) == false
                return isEncoded || words(metadata[name]) == words(kept[name])
            }
    }
}
