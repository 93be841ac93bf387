import BodyIdentity
import KeyValueStore
import NIOCore

extension StateChecker {
    /// The versions of one key as they pass by, newest first, and the bucket's figures so far.
    private struct Walk {
        var bucket: BucketID?
        var counters = BucketCounters()
        var objectKey: [UInt8] = []
        var isFirstVersion = true
        var nullPosition: CommitPosition?
        var newestIsNull = false
    }

    private typealias InlineBytes = (byteCount: Int, hash: UInt64)

    /// In `inline`, the bytes of parts follow those of all versions.
    private static var inlinePartPrefix: [UInt8] { [UInt8](repeating: 0xFF, count: KeySchema.bucketIDByteCount) }

    /// Every version in the range has its content and agrees with the null index. Inline bytes have the same keys as their versions, so
    /// the two families are read side by side, and a small object needs no point read.
    ///
    /// - Precondition: no bound falls between two versions of one key.
    mutating func checkVersions(from start: [UInt8], to end: [UInt8]?) throws(MetadataStoreFailure) {
        var walk = Walk()
        var inline = try makeCursor(in: KeySchema.inline, from: start, to: end ?? Self.inlinePartPrefix)
        try forEach(in: KeySchema.objects, from: start, to: end, VersionRecord.decode) {
            (checker, key, record) throws(MetadataStoreFailure) in
            checker.report.versionCount += 1
            guard let bucket = unsafe KeySchema.bucketID(in: key.span.bytes),
                let objectKey = unsafe KeySchema.objectKey(in: key.span.bytes),
                let position = unsafe KeySchema.versionPosition(in: key.span.bytes)
            else { return checker.report.add("objects \(Self.hex(key)): its key is malformed") }
            if bucket != walk.bucket || objectKey != walk.objectKey {
                try checker.finishKey(walk)
                if bucket != walk.bucket { checker.finishBucket(walk) }
                walk = Walk(
                    bucket: bucket, counters: bucket == walk.bucket ? walk.counters : BucketCounters(), objectKey: objectKey)
            }
            try checker.checkCoordination(ofVersion: key, record, isNewest: walk.isFirstVersion)
            if walk.isFirstVersion {
                walk.isFirstVersion = false
                walk.newestIsNull = record.flags.contains(.isNull)
                if !record.flags.contains(.isDeleteMarker) { walk.counters.objects += 1 }
            }
            walk.counters.versions += 1
            walk.counters.bytes &+= record.size
            if record.flags.contains(.isNull) {
                if walk.nullPosition != nil { checker.report.add("objects \(Self.hex(key)): a second null version") }
                walk.nullPosition = position
            }
            let bytes = try checker.advance(&inline, past: key)
            try checker.checkContent(key, record, inline: bytes)
        }
        try finishKey(walk)
        finishBucket(walk)
        _ = try advance(&inline, past: nil)
    }

    /// Returns the inline bytes of a version, and reports those that it passes on the way. Without a version, it goes to the end.
    private mutating func advance(
        _ inline: inout Reader.Cursor, past version: [UInt8]?
    ) throws(MetadataStoreFailure) -> InlineBytes? {
        while inline.isValid {
            let key = inline.copiedKey
            if key == version {
                let found: InlineBytes = inline.withValue { bytes in
                    unsafe bytes.withUnsafeBytes { unsafe (byteCount: $0.count, hash: BodyHash.hash($0)) }
                }
                try step(&inline)
                return found
            }
            if version?.lexicographicallyPrecedes(key) == true { break }
            report.add("inline \(Self.hex(key)): the bytes belong to no record")
            try step(&inline)
        }
        return nil
    }

    /// The null index names the null version exactly when that is not the newest. The ledger finds entries that should not exist.
    private mutating func finishKey(_ walk: Walk) throws(MetadataStoreFailure) {
        guard let bucket = walk.bucket, !walk.newestIsNull, let expected = walk.nullPosition else { return }
        let indexKey = KeySchema.nullIndex(bucket, walk.objectKey)
        ledger.found(.nullVersions, indexKey)
        let entry = try read(indexKey, in: KeySchema.system, NullIndexRecord.decode)
        if entry?.position != expected { report.add("system \(Self.hex(indexKey)): the null index is wrong") }
    }

    private mutating func finishBucket(_ walk: Walk) {
        if let bucket = walk.bucket { counted[bucket] = walk.counters }
    }

    mutating func checkCounters() throws(MetadataStoreFailure) {
        for (bucket, counters) in counted.sorted(by: { $0.key < $1.key }) {
            let key = KeySchema.counters(bucket)
            if try read(key, in: KeySchema.system, BucketCounters.decode) != counters {
                report.add("system \(Self.hex(key)): the counters do not match the versions")
            }
        }
    }

    private mutating func checkContent(
        _ key: [UInt8], _ record: VersionRecord, inline: InlineBytes?
    ) throws(MetadataStoreFailure) {
        func problem(_ text: String) { report.add("objects \(Self.hex(key)): \(text)") }
        let flags = record.flags
        if flags.contains(.isDeleteMarker), flags.subtracting([.isDeleteMarker, .isNull]) != [] || record.size != 0 {
            problem("a delete marker has content")
        }
        if flags.contains(.hasSingleBody), flags.contains(.hasInline) || flags.contains(.hasManifest) {
            problem("it has content twice")
        }
        let hasContent = !flags.isDisjoint(with: [.hasInline, .hasSingleBody, .hasManifest])
        if !hasContent, record.size != 0 { problem("its content is missing") }

        var (inline, manifest) = (inline, ManifestRecord?.none)
        if let embedded = record.embedded {
            if inline != nil { problem("it has content twice") }
            inline = unsafe embedded.withUnsafeReadableBytes { unsafe (byteCount: $0.count, hash: BodyHash.hash($0)) }
        }
        let stored = flags.contains(.hasManifest) ? try read(key, in: KeySchema.manifests, StoredManifest.decode) : nil
        if case .whole(let whole)? = stored { manifest = whole }
        if case .link(let link)? = stored {
            ledger.found(.partLists, KeySchema.partList(link.list))
            manifest = try read(KeySchema.manifest(ofList: link.list), in: KeySchema.manifests, ManifestRecord.decode)
            manifest?.upload = link.upload
            if flags.contains(.isExternal) {
                if inline != nil { problem("it has content twice") }
                inline = try read(KeySchema.descriptions(ofList: link.list), in: KeySchema.manifests) { bytes in
                    unsafe bytes.withUnsafeBytes { unsafe (byteCount: $0.count, hash: BodyHash.hash($0)) }
                }
            }
        }
        if (inline != nil) != flags.contains(.hasInline) { problem("inline bytes and its flag disagree") }
        if (inline?.hash ?? 0) != record.bodyHash { problem("its inline bytes do not match its hash") }
        if (manifest != nil) != flags.contains(.hasManifest) { problem("manifest and its flag disagree") }
        if let manifest {
            try checkManifest(manifest, key, record, inlineByteCount: inline?.byteCount ?? 0, isListed: stored?.list != nil)
        } else if flags.contains(.hasInline), !flags.contains(.isExternal), UInt64(inline?.byteCount ?? 0) != record.storedSize
        {
            problem("its size does not match its inline bytes")
        }
        if let body = record.bodyID {
            try expectReference(body, BodyReference(.version(key: key), length: record.storedSize))
        }
    }

    private mutating func checkManifest(
        _ manifest: ManifestRecord, _ key: [UInt8], _ record: VersionRecord, inlineByteCount: Int, isListed: Bool
    ) throws(MetadataStoreFailure) {
        var size: UInt64 = 0
        var inlineSize: UInt64 = 0
        for part in manifest.parts {
            size &+= part.record.size
            if part.record.location.isExternal != record.flags.contains(.isExternal) {
                report.add("manifests \(Self.hex(key)): it mixes external and stored content")
            }
            switch part.record.location {
            case .empty: break
            case .external: inlineSize = UInt64(inlineByteCount)
            case .inline: inlineSize &+= part.record.storedSize
            case .stored where isListed: break
            case .stored(let id): try expectReference(id, BodyReference(.version(key: key), length: part.record.storedSize))
            }
        }
        if size != record.size || inlineSize != UInt64(inlineByteCount) || manifest.parts.count != Int(record.etag.partCount) {
            report.add("manifests \(Self.hex(key)): it does not add up to its version")
        }
        let completed = try read(KeySchema.completed(manifest.upload), in: KeySchema.system, CompletedRecord.decode)
        if completed?.versionKey != key { report.add("manifests \(Self.hex(key)): its upload's completion is not recorded") }
    }

    mutating func expectReference(_ id: BodyID, _ expected: BodyReference) throws(MetadataStoreFailure) {
        neededBodyCount += 1
        let reference = try read(KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)
        if reference.map({ BodyReference($0.owner, length: $0.length) }) != expected, reference?.isShared(as: expected) != true
        {
            report.add("bodies \(id): it does not point to the record that uses it")
        }
        if try read(KeySchema.abandoned(id), in: KeySchema.system, AbandonedRecord.decode) != nil {
            report.add("bodies \(id): it was abandoned, but is still in use")
        }
    }

    /// Every manifest belongs to a version (that version's check compares the two).
    mutating func checkManifests() throws(MetadataStoreFailure) {
        try checkListContent()
        try forEach(in: KeySchema.manifests, from: KeySchema.firstManifest, to: KeySchema.firstChange, StoredManifest.decode) {
            (checker, key, _) throws(MetadataStoreFailure) in
            if try checker.read(key, in: KeySchema.objects, VersionRecord.decode)?.flags.contains(.hasManifest) != true {
                checker.report.add("manifests \(Self.hex(key)): it belongs to no version")
            }
        }
    }

    /// Changes that are kept follow one another without gaps.
    mutating func checkChanges() throws(MetadataStoreFailure) {
        let history = try read(KeySchema.changeHistory, in: KeySchema.system, ChangeHistory.decode)
        var previous: (position: CommitPosition, end: UInt64)?
        let first = history.map { KeySchema.change($0.start) } ?? KeySchema.firstChange
        try forEach(in: KeySchema.changes, from: first, to: KeySchema.pastChanges, { $0.copy(0..<$0.byteCount) }) {
            (checker, key, value) throws(MetadataStoreFailure) in
            do throws(RecordDamage) {
                guard let last = KeySchema.changePosition(in: unsafe key.span.bytes) else { throw .malformedChangeKey }
                for change in try StoredChanges.decode(unsafe value.span.bytes, endingAt: last) {
                    if let previous, previous.position >= change.position {
                        checker.report.add("changes \(Self.hex(key)): it overlaps the page before it")
                    } else if history == nil || previous != nil && previous?.end != change.record.precedingByteCount {
                        checker.report.add("changes \(Self.hex(key)): an earlier change is missing")
                    }
                    previous = (change.position, change.record.precedingByteCount &+ UInt64(change.byteCount))
                }
            } catch { checker.report.add("changes \(Self.hex(key)): \(error)") }
        }
    }

    /// The inline bytes behind those of the versions belong to parts (whose check compares the bytes).
    mutating func checkInlineParts() throws(MetadataStoreFailure) {
        let prefix = Self.inlinePartPrefix
        try forEach(in: KeySchema.inline, from: prefix, { _ in () }) { (checker, key, _) throws(MetadataStoreFailure) in
            let isOwned = try checker.contains(Array(key.dropFirst(prefix.count)), in: KeySchema.parts)
            if !isOwned { checker.report.add("inline \(Self.hex(key)): the bytes belong to no record") }
        }
    }
}
