import MetadataState
import Migration
import S3Requests

/// What the target lacks of one key.
struct KeyPlan {
    enum Step {
        case copy(ObjectVersionID)
        /// It has no effect where there is no object.
        case delete
        /// - Parameter copy: the target's id of the version; nil: its object.
        case tag(ObjectVersionID, copy: String?)
    }

    var steps: [Step] = []
    /// The ETag of the target's object; nil: there is none, or nobody has asked.
    var newest: EntityTag?
    /// Why something of the key cannot be copied.
    var obstacle: String?
    /// How the two sides differ, if there are steps.
    var difference = MirrorDifference.Kind.missing
}

/// Why a key is looked at.
enum KeyCause: Sendable {
    /// The feed says that the key has a new object.
    case created
    /// The feed says that the key has lost a version or its object.
    case deleted
    /// The feed says that the tags or the metadata of this version have changed.
    case amended(ObjectVersionID?)
    /// - Parameter isSettled: it has not changed since the mirror last had it whole.
    case comparison(isSettled: Bool)
}

extension MirroredKey {
    /// For a smaller object, asking whether the target has it costs about as much as sending it.
    private static let unaskedByteCountMax: UInt64 = 1 << 20
    /// Of the target's versions, the newest so many are looked at.
    private static let copyCountMax = 100

    /// Decides by the present state of both sides, so it can be repeated at any time.
    func plan(for cause: KeyCause) async throws -> KeyPlan {
        var (plan, history) = (KeyPlan(), try await history())
        let current = history.last
        (history, plan.obstacle) = try await copyable(history)
        // The absence of a key is no evidence, since a restore or a new cluster also lacks keys.
        var isDeleted = current != nil && current?.content == nil
        if case .deleted = cause, current == nil { isDeleted = true }
        let deletes = isDeleted && mirror.settings.copiesDeletions ? try await target.obstacle(to: key) == nil : false
        let wanted = history.last.flatMap { $0.id == current?.id && $0.content != nil ? $0 : nil }

        if copiesVersions {
            try await addVersions(of: history, to: &plan, for: cause)
        } else if case .created = cause, let wanted, wanted.content?.size ?? 0 <= Self.unaskedByteCountMax, !target.isOurs,
            !target.hasVersions
        {
            plan.steps = [.copy(wanted.id)]
        }
        if plan.steps.contains(where: \.isCopy) {
            if deletes { plan.steps.append(.delete) }
            return plan
        }
        guard wanted != nil || deletes, let copy = try await copyHead() else {
            if let wanted { plan.steps.append(.copy(wanted.id)) }
            return plan
        }
        plan.newest = copy.etag
        guard let wanted else {
            (plan.steps, plan.difference) = (plan.steps + [.delete], .deleted)
            return plan
        }
        if let (step, difference) = try await update(of: copy, from: wanted, for: cause) {
            (plan.steps, plan.difference) = (plan.steps + [step], difference)
        }
        return plan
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
        // MinIO does not list `a/b` if `a` is an object too.
        if listed.isEmpty, target.isMinIO, key.bytes.contains(UInt8(ascii: "/")), try await copyHead() != nil { return }
        plan.newest = listed.last?.liveETag
        let copies = listed.filter { !$0.isDeleteMarker }
        let (ours, theirs) = (versions.compactMap(\.content), copies.map { VersionContent(etag: $0.etag, size: $0.size) })
        var missing = history[...]
        for place in copies.indices.reversed() {
            var match = VersionMatch(ours: ours, theirs: theirs[...place], isCut: listed.count == Self.copyCountMax)
            if match == nil, let last = try await origin(of: copies[place], among: versions, for: cause) {
                match = VersionMatch(last: last, count: 1)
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
        for version in missing {
            if version.content != nil {
                plan.steps.append(.copy(version.id))
            } else if mirror.settings.copiesDeletions {
                plan.steps.append(.delete)
            }
        }
        // Markers at the end are the caller's.
        while case .delete? = plan.steps.last { plan.steps.removeLast() }
        if !copies.isEmpty { plan.difference = .versions }
    }

    /// The newest of our versions that has the bytes of the copy, although its ETag is another one.
    private func origin(of copy: SourceVersion, among versions: [OwnVersion], for cause: KeyCause) async throws -> Int? {
        let candidates = versions.indices.filter { versions[$0].content?.size == copy.size }.suffix(Self.copyCountMax)
        guard !candidates.isEmpty, let head = try await copyHead(version: copy.id) else { return nil }
        var md5: EntityTag?
        for index in candidates.reversed()
        where try await hasBytes(of: versions[index], head, version: copy.id, md5: &md5, for: cause) {
            return index
        }
        return nil
    }

    /// - Parameter md5: of the copy, once it has been read.
    private func hasBytes(
        of version: OwnVersion, _ copy: SourceHead, version id: String?, md5: inout EntityTag?, for cause: KeyCause
    ) async throws -> Bool {
        guard let content = version.content, content.size == copy.size else { return false }
        if content.etag == copy.etag { return true }
        if !version.hasOpaqueETag, copy.digest == .certain, content.etag.partCount == copy.etag.partCount { return false }
        // It was compared when it was new. Reading all such objects again in each pass would cost too much.
        if case .comparison(isSettled: true) = cause, copy.modifiedMilliseconds + 2000 >= version.modifiedMilliseconds {
            return true
        }
        // A new object is sent sooner than the old one is fetched.
        if case .created = cause, !copiesVersions { return false }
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
