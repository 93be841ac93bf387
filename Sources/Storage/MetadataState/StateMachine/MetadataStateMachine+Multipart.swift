import BodyIdentity
import KeyValueStore
import NIOCore

/// A part of an upload, as it stands in `parts`.
struct LoadedPart {
    let key: [UInt8]
    let number: UInt16
    let record: PartRecord
    let contribution: StateDigest
}

/// An upload in progress and all its parts, to be removed.
struct LoadedUpload {
    let key: [UInt8]
    let id: UploadID
    let contribution: StateDigest
    let parts: [LoadedPart]
}

extension MetadataStateMachine {
    /// Parts of one upload (S3's limit).
    package static let partCountMax: UInt16 = 10_000

    // MARK: Finding

    private mutating func upload(
        _ reference: MultipartUploadReference, _ bucket: BucketView,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (key: [UInt8], stored: Stored<UploadRecord>)? {
        let key = KeySchema.upload(bucket.id, reference.key.bytes, reference.uploadID)
        guard let stored = try writer.read(key, in: KeySchema.uploads, UploadRecord.decode) else { return nil }
        return (key, stored)
    }

    /// The parts of an upload, by number. At most `partCountMax`.
    func loadParts(
        of upload: UploadID, from first: UInt16 = 0, countMax: Int = .max,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> [LoadedPart] {
        var parts: [LoadedPart] = []
        try writer.scan(
            KeySchema.parts, from: KeySchema.part(upload, first), to: KeySchema.part(upload, .max), PartRecord.decode
        ) { (key, stored) throws(ApplyStop) in
            guard let number = unsafe KeySchema.part(in: key.span.bytes)?.number else {
                throw .damaged("PartRecord", "its key is malformed")
            }
            parts.append(
                LoadedPart(key: key, number: number, record: stored.record, contribution: stored.contribution))
            return parts.count < countMax
        }
        return parts
    }

    // MARK: Changes

    mutating func createMultipartUpload(
        _ request: CreateMultipartUpload, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.attributes))
        try refuse(RecordLimits.violation(request.owner))
        if let algorithm = request.checksumAlgorithm, let kind = request.checksumKind {
            guard algorithm.supports(kind) else {
                throw .refused(.invalidArgument, "the checksum algorithm does not go with the checksum type")
            }
        } else if request.checksumKind != nil {
            throw .refused(.invalidArgument, "a checksum type needs an algorithm")
        }
        if let protection = request.protection { try check(protection, in: bucket) }
        try requireRoom(in: bucket, bytes: 0, objects: 1, writer)

        let id = UploadID(position: context.position)
        let record = UploadRecord(
            initiatedMilliseconds: try time(in: bucket, context, writer), owner: request.owner, attributes: request.attributes,
            checksumAlgorithm: request.checksumAlgorithm, checksumKind: request.checksumKind, protection: request.protection)
        try charge(bucket, bytes: 0, objects: 1, &writer)
        writer.put(
            record.encode(), for: KeySchema.upload(bucket.id, request.key.bytes, id), in: KeySchema.uploads,
            replacing: nil)
        return .uploadCreated(id)
    }

    /// - Parameter source: the version that has the body already. Nil: the body is new.
    mutating func putPart(
        _ request: PutPart, sharing source: SharedSource? = nil, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.upload.bucket, writer)
        try refuse(RecordLimits.violation(request.checksum))
        let upload = try upload(request.upload, bucket, writer)
        var isEncrypted = upload?.stored.record.protection?.isEncrypted ?? false
        // The bytes of an external body are not ours to encrypt.
        if case .external = request.body { isEncrypted = false }
        try refuse(RecordLimits.violation(request.body, isEncrypted: isEncrypted))
        if case .external = request.body, coordination == nil { throw .refused(.invalidArgument, "a part cannot be elsewhere") }
        guard (1...Self.partCountMax).contains(request.number), request.etag.partCount == 0 else {
            throw .refused(.invalidArgument, "a part's number is not between 1 and 10,000, or its tag not an MD5")
        }
        guard let upload else { throw .refused(.noSuchUpload) }
        if let checksum = request.checksum, let algorithm = upload.stored.record.checksumAlgorithm {
            guard checksum.algorithm == algorithm else {
                throw .refused(.invalidArgument, "the part's checksum is not of the upload's algorithm")
            }
        }
        if let source {
            try requireSharable(request.body, of: source, for: bucket, isEncrypted: isEncrypted, writer)
        } else {
            try requireUnreferenced(request.body, writer)
        }
        let key = KeySchema.part(request.upload.uploadID, request.number)
        let old = try writer.read(key, in: KeySchema.parts, PartRecord.decode)
        let size = isEncrypted ? try plaintextSize(of: request.body) : request.body.byteCount
        let oldSize = old?.record.size ?? 0
        try requireRoom(in: bucket, bytes: Int(size) - Int(oldSize), objects: 0, writer)

        // This comes first, because the old part may be the last user of the same body.
        if source != nil, case .stored(let stored, _) = request.body { try share(stored.id, asCopy: true, &writer) }
        if let old {
            let part = LoadedPart(key: key, number: request.number, record: old.record, contribution: old.contribution)
            try releaseContent(of: part, request.upload.uploadID, upload.key, in: bucket, context, &writer, &effects)
        }
        var record = PartRecord(
            modifiedMilliseconds: context.timestamp, size: size, etag: request.etag,
            checksum: request.checksum, crc64: request.crc64, location: .empty, isEncrypted: isEncrypted)
        switch request.body {
        case .inline(let bytes):
            if bytes.readableBytes > 0 {
                let inlineKey = KeySchema.inlinePart(request.upload.uploadID, request.number)
                unsafe bytes.withUnsafeReadableBytes {
                    record.location = unsafe .inline(hash: BodyHash.hash($0))
                    unsafe writer.putInline($0, for: inlineKey)
                }
            }
        case .external(let description, _):
            unsafe description.withUnsafeReadableBytes {
                record.location = unsafe .external(hash: BodyHash.hash($0))
                unsafe writer.putInline($0, for: KeySchema.inlinePart(request.upload.uploadID, request.number))
            }
            try refer(to: Array(description.readableBytesView), account: bucket.owner, &writer)
        case .stored(let stored, _):
            record.location = .stored(stored.id)
            if source == nil { try addReference(to: stored, from: .part(key: key), &writer, &effects) }
        }
        try charge(bucket, bytes: size &- oldSize, objects: 0, weight: record.weight - (old?.record.weight ?? 0), &writer)
        writer.put(record.encode(), for: key, in: KeySchema.parts, replacing: old?.contribution)
        return .done
    }

    mutating func abortMultipartUpload(
        _ request: MultipartUploadReference, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard let upload = try upload(request, bucket, writer) else { throw .refused(.noSuchUpload) }
        let parts = try loadParts(of: request.uploadID, writer)

        let loaded = LoadedUpload(
            key: upload.key, id: request.uploadID, contribution: upload.stored.contribution, parts: parts)
        try remove(loaded, from: bucket, context, &writer, &effects)
        return .done
    }

    // MARK: Removing

    /// - Parameter kept: the parts whose content has passed to a list.
    mutating func remove(
        _ upload: LoadedUpload, keeping kept: PartNumbers = PartNumbers(), from bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        try charge(bucket, bytes: 0 &- upload.parts.byteCount, objects: -1, weight: -upload.parts.weight, &writer)
        if kept.bits.isEmpty, takeParts(upload.parts.count) {
            for part in upload.parts {
                try releaseContent(of: part, upload.id, upload.key, in: bucket, context, &writer, &effects)
                writer.delete(part.key, in: KeySchema.parts, removing: part.contribution)
            }
        } else {
            var task = PartTask(PartTask.ID(.clearUpload, upload.id), key: upload.key, in: bucket)
            task.kept = kept
            try start(task, partCount: upload.parts.count, context, &writer, &effects)
        }
        writer.delete(upload.key, in: KeySchema.uploads, removing: upload.contribution)
    }

    mutating func releaseContent(
        of part: LoadedPart, _ upload: UploadID, _ uploadKey: [UInt8], in bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        let inlineKey = KeySchema.inlinePart(upload, part.number)
        switch part.record.location {
        case .empty: break
        case .inline: writer.deleteInline(inlineKey)
        case .stored(let id):
            try removeReference(to: id, from: .part(upload, number: part.number), &writer, &effects)
        case .external:
            guard let description = try writer.readInline(inlineKey),
                let key = unsafe KeySchema.objectKey(in: uploadKey.span.bytes)
            else { throw .damaged("PartRecord", "its description is missing") }
            try release((description, part.record.size), of: key, in: bucket, context, &writer)
            writer.deleteInline(inlineKey)
        }
    }
}
