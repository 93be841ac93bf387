import KeyValueStore
import NIOCore

extension MetadataReader {
    /// What one page of any listing holds at most, whatever was asked for.
    static var pageCountMax: Int { 1000 }

    /// A page of the objects of a bucket: keys whose newest version is not a delete marker, folded by the delimiter. Of a moment of the
    /// past, the newest version is the one that was it then.
    @specialized(where Reader == RocksDBSnapshot)
    package func listObjects(
        _ request: ListObjects, in bucket: BucketRecord
    ) throws(MetadataReadError) -> ListObjectsPage {
        var partial = PartialPage(ListObjectsPage.empty)
        while !partial.isComplete { try listObjects(request, in: bucket, into: &partial) }
        return partial.page
    }

    /// Goes on with such a page.
    ///
    /// Hidden keys do not shorten the page, and it is truncated exactly if something more follows: after the last item the
    /// scan goes on to the next one that would be shown. The cost of a page depends neither on how many keys a folder holds
    /// nor on how many old versions a key has.
    /// - Parameter isUpgraded: as in `findVersion`, like `present`.
    @specialized(where Reader == RocksDBSnapshot)
    package func listObjects(
        _ request: ListObjects, in bucket: BucketRecord, into partial: inout PartialPage<ListObjectsPage>,
        present: UInt64 = .max, isUpgraded: Bool = false
    ) throws(MetadataReadError) {
        try scanObjects(request, in: bucket, into: &partial, present: present, isUpgraded: isUpgraded)
        guard let moment = request.moment, partial.isComplete, request.maxKeys > 0 else { return }
        try addVanishedKeys(to: &partial.page, of: request, in: bucket, at: moment)
    }

    private func scanObjects(
        _ request: ListObjects, in bucket: BucketRecord, into partial: inout PartialPage<ListObjectsPage>, present: UInt64,
        isUpgraded: Bool
    ) throws(MetadataReadError) {
        let countMax = min(max(request.maxKeys, 0), Self.pageCountMax)
        var range = KeyRange(prefix: request.prefix, delimiter: request.delimiter, marker: request.startAfter)
        if !request.endBefore.isEmpty { range.end = request.endBefore }
        var lookingBack = request.moment.map { LookingBack($0, present: present, isUpgraded: isUpgraded) }
        var position: [UInt8]?
        if case .at(let key) = partial.place { position = key } else { try lookingBack?.check(bucket, self) }
        partial.place = .end
        guard countMax > 0,
            var scan = try KeyScan.begin(
                reader, family: KeySchema.objects, bucket: bucket.id, range: range, resumingAt: position, tier: tier)
        else { return }
        if request.delimiter.isEmpty { partial.page.objects.reserveCapacity(countMax) }
        var hiddenCount = 0
        var texts = ListedTexts()
        var separateBytes = InlineScan(self, bucket: bucket.id)
        // The key of the last item, or its common prefix. Nil: it is the last object of the page, or there is none.
        var last = partial.page.nextStartAfter
        defer { partial.page.nextStartAfter = scan.isValid ? last ?? partial.page.objects.last?.key.bytes : nil }
        while scan.isValid {
            guard hiddenCount < partial.hiddenCountMax else {
                partial.place = .at(scan.cursor.copiedKey)
                return
            }
            // The first entry of a key is its newest version.
            let head = try scan.cursor.decodeValue(VersionRecordHead.decode)
            switch try lookingBack?.look(at: head, &scan, bucket, self) {
            case nil, .there?: break
            case .later?:
                hiddenCount += 1
                continue
            case .unknown?:
                guard partial.page.count < countMax else { return }
                let key = try scan.objectKey()
                last = key
                partial.page.unknownKeys.append(ObjectKey(validated: key))
                try scan.skipKey()
                continue
            }
            if head.isDeleteMarker {
                try scan.skipKey()
                hiddenCount += 1
                continue
            }
            // Something follows the last item, which the page names.
            guard partial.page.count < countMax, partial.page.contentByteCount < 1 << 20 else { return }
            if last != nil { last = nil }
            if !range.delimiter.isEmpty { last = try scan.withObjectKey { range.commonPrefix(of: $0) } }
            if let folder = last {
                partial.page.commonPrefixes.append(folder)
                try scan.skip(folder: folder)
            } else {
                if try scan.cursor.decodeValue({ bytes throws(RecordDamage) in try texts.read(head, in: bytes) }) {
                    partial.page.objects.use(ListedObjects.Texts(owner: texts.owner, storageClass: texts.storageClass))
                }
                let fields = ListedObjects.Fields(
                    etag: head.etag, size: head.size, lastModifiedMilliseconds: head.modifiedMilliseconds,
                    checksumAlgorithm: head.checksumAlgorithm, checksumKind: head.checksumKind)
                try scan.withObjectKey { partial.page.objects.append(key: $0, fields) }
                if request.detail != .none {
                    var stamp = scan.cursor.stamp(head)
                    if request.moment != nil { stamp.lease = 0 }
                    partial.page.stamps.append(stamp)
                    if request.detail == .infos {
                        let version = try scan.cursor.version(isLatest: request.moment == nil, withBytes: false)
                        let found = info(version, manifest: nil, in: bucket)
                        partial.page.infos.append(found)
                        partial.page.contentByteCount += found.fieldOverheadByteCount
                        partial.page.contentByteCount += scan.cursor.withValue { EmbeddedBytes.fieldByteCount(of: $0) }
                    }
                }
                if request.detail == .bodies, head.flags.isDisjoint(with: [.hasManifest, .hasProtection]) {
                    try partial.page.appendBody(head, at: scan.cursor, &separateBytes)
                } else if request.detail == .bodies || request.detail == .contents {
                    let object = try smallObject(scan.cursor.version(isLatest: request.moment == nil), in: bucket)
                    partial.page.append(object, recordByteCount: scan.cursor.withValue { EmbeddedBytes.fieldByteCount(of: $0) })
                }
                try bucket.versioning == .unversioned ? scan.next() : scan.skipKey()
            }
        }
    }
}

extension ListObjectsPage {
    package static let empty = ListObjectsPage(objects: [], commonPrefixes: [], nextStartAfter: nil)

    /// Of what counts for the limit.
    fileprivate var count: Int { objects.count + commonPrefixes.count + unknownKeys.count }
}

/// The texts of the entry read last: most entries of a page have the same, which then are shared and not built anew.
package struct ListedTexts {
    package private(set) var owner = Owner(canonicalID: "", displayName: "")
    package private(set) var storageClass: String?
    /// Nil: none were read yet.
    private var lengths: (UInt16, UInt16, UInt16)?
    private var bytes: [UInt8] = []

    package init() {}

    /// Takes the texts of the record whose front is `head`.
    /// - Returns: whether they are the first, or others than before.
    @discardableResult
    package mutating func read(_ head: VersionRecordHead, in record: RawSpan) throws(RecordDamage) -> Bool {
        if let lengths, head.textLengths == lengths, record.extracting(head.textsRange).starts(with: bytes.span) {
            return false
        }
        (owner, storageClass) = (try head.owner(in: record), try head.storageClass(in: record))
        (lengths, bytes) = (head.textLengths, record.copy(head.textsRange))
        return true
    }
}

extension KeyValueCursor {
    /// What a listing shows of the version under the cursor, whose front is `head`.
    func listed(
        _ head: VersionRecordHead, key: [UInt8], texts: inout ListedTexts
    ) throws(MetadataReadError) -> ListedObject {
        _ = try decodeValue { bytes throws(RecordDamage) in try texts.read(head, in: bytes) }
        return ListedObject(
            key: ObjectKey(validated: key), etag: head.etag, size: head.size,
            lastModifiedMilliseconds: head.modifiedMilliseconds, storageClass: texts.storageClass,
            owner: texts.owner, checksumAlgorithm: head.checksumAlgorithm,
            checksumKind: head.checksumKind)
    }
}

extension ObjectInfo {
    /// What its user metadata takes in memory and in a reply, beyond the texts. It outweighs them if the fields are tiny.
    var fieldOverheadByteCount: Int { 32 * attributes.userMetadata.count }
}
