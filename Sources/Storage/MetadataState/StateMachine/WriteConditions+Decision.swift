extension WriteConditions {
    /// Why the conditions forbid the write; `nil`: they hold.
    ///
    /// - Parameter newest: the version that they are about, with its position; a delete marker counts as no object.
    func refusal(_ newest: (head: VersionRecordHead, position: CommitPosition)?) -> EngineError? {
        guard let newest, !newest.head.isDeleteMarker else {
            guard !ifMatch.isEmpty || ifMatchLastModifiedMilliseconds != nil || ifMatchSize != nil else { return nil }
            guard let newest else { return EngineError(.noSuchKey) }
            return EngineError(
                .noSuchKey, deleteMarker: newest.head.flags.versionID(at: newest.position),
                lastModifiedMilliseconds: newest.head.modifiedMilliseconds)
        }
        let object = newest.head
        if !ifMatch.isEmpty, !ifMatch.contains(where: { $0.matches(object.etag) }) {
            return EngineError(.preconditionFailed, "If-Match")
        }
        if ifNoneMatch.contains(where: { $0.matches(object.etag) || object.etag.isLong && $0.matches(object.etag.fingerprint) })
        {
            return EngineError(.preconditionFailed, "If-None-Match")
        }
        // HTTP dates have whole seconds.
        if let expected = ifMatchLastModifiedMilliseconds, expected / 1000 != object.modifiedMilliseconds / 1000 {
            return EngineError(.preconditionFailed, "x-amz-if-match-last-modified-time")
        }
        if let expected = ifMatchSize, expected != object.size {
            return EngineError(.preconditionFailed, "x-amz-if-match-size")
        }
        return nil
    }

    func refusal(_ version: StoredVersion?) -> EngineError? {
        if isEmpty { return nil }
        let object = version?.head.isDeleteMarker == false ? version : nil
        if let ifRevision, ifRevision != object?.revision ?? 0 {
            return EngineError(.preconditionFailed, EngineError.revisionCondition).about(object)
        }
        return refusal(version.map { ($0.head, $0.position) })?.about(object)
    }
}

extension EngineError {
    /// With the revision of the object that a condition has failed on.
    func about(_ object: StoredVersion?) -> EngineError {
        var error = self
        error.revision = object?.revision ?? 0
        return error
    }
}

extension ETagMatch {
    /// Whether an existing object with this tag fulfils the condition.
    func matches(_ etag: EntityTag) -> Bool {
        switch self {
        case .any: true
        case .tag(let tag): tag == etag
        case .foreign: false
        }
    }
}

extension EntityTag {
    /// A short tag that stands for this long one. No upload has so many parts. Release 1.0.0 logged it in place of a long tag in
    /// `If-None-Match` while its cluster was being upgraded.
    fileprivate var fingerprint: EntityTag {
        EntityTag(high: high &+ tailHigh, low: low &+ tailLow &+ UInt64(partCount), partCount: .max)
    }
}
