package import BodyIdentity
import KeyValueStore

/// Stored content that is about to take the place of a key's content without being read.
package struct Replacement: Hashable, Sendable {
    package enum Source: Hashable, Sendable {
        /// The current version of another key, or of the same one if it gets new attributes.
        case object(ObjectKey)
        /// A version in any bucket, whose bodies a copy shares.
        case copy(SharedSource)
        /// A body that a part of the key's upload shares.
        case copiedPart(StoredBody)
        case upload(UploadID, parts: [UInt16])
        /// A version of the same key, behind which older ones expire.
        case successor(CommitPosition)
    }

    /// What must exist outside the state for the source to be readable.
    package struct Needs: Hashable, Sendable {
        package var bodies: [StoredBody] = []
        package var key: WrappedKey?

        package init(bodies: [StoredBody] = [], key: WrappedKey? = nil) { (self.bodies, self.key) = (bodies, key) }
    }

    package let bucket: BucketReference
    package let key: ObjectKey
    package let source: Source
    /// The key may have an object that is not in this state, as in a bucket that is read through.
    package var mayHideRemoteObject = false

    package init(in bucket: BucketReference, of key: ObjectKey, by source: Source) {
        (self.bucket, self.key, self.source) = (bucket, key, source)
    }

    /// Nil if the change brings its own bytes, or can replace nothing.
    package init?(_ change: MetadataChange) {
        switch change {
        case .renameObject(let rename):
            self.init(in: rename.bucket, of: rename.destination, by: .object(rename.source))
        case .setAttributes(let update): self.init(in: update.bucket, of: update.key, by: .object(update.key))
        case .shareObject(let copy): self.init(in: copy.bucket, of: copy.key, by: .copy(copy.source))
        case .sharePart(let copy): self.init(in: copy.upload.bucket, of: copy.upload.key, by: .copiedPart(copy.body))
        case .completeMultipartUpload(let completion):
            let upload = completion.upload
            self.init(in: upload.bucket, of: upload.key, by: .upload(upload.uploadID, parts: completion.parts.map(\.number)))
        default: return nil
        }
    }
}

extension ObjectProtection {
    /// The data key, unless only the client can unwrap it.
    package var serverKey: WrappedKey? { encryption?.kind == .customer ? nil : encryption?.key }
}

extension MetadataReader {
    /// Nothing if there is nothing to replace, or if the source is gone, which the state machine reports.
    package func needs(of replacement: Replacement, in bucket: BucketRecord) throws(MetadataReadError) -> Replacement.Needs {
        let key = replacement.key
        switch replacement.source {
        case .successor(let position): return try needs(of: version(of: key, storedAt: position, in: bucket, isLatest: false))
        case .object(let source) where source == key:
            // Other content is lost only if a noncurrent null version is replaced.
            guard bucket.versioning == .suspended, let current = try newest(of: key, in: bucket),
                !current.record.flags.contains(.isNull),
                try nullVersion(of: key, in: bucket)?.record.flags.contains(.isDeleteMarker) == false
            else { return Replacement.Needs() }
            return try needs(of: current)
        case .object(let source):
            return try needs(of: hasContent(replacement, in: bucket) ? newest(of: source, in: bucket) : nil)
        case .copy(let source):
            guard let origin = try self.bucket(named: source.bucket), let found = try version(source, in: origin) else {
                return Replacement.Needs()
            }
            return try needs(of: hasContent(replacement, in: bucket, otherThan: found) ? found : nil)
        case .copiedPart(let body): return try Replacement.Needs(bodies: hasContent(replacement, in: bucket) ? [body] : [])
        case .upload(let id, let numbers):
            guard try hasContent(replacement, in: bucket),
                let upload = try record(KeySchema.upload(bucket.id, key.bytes, id), in: KeySchema.uploads, UploadRecord.decode)
            else { return Replacement.Needs() }
            var needs = Replacement.Needs(key: upload.protection?.serverKey)
            for number in numbers {
                let part = try record(KeySchema.part(id, number), in: KeySchema.parts, PartRecord.decode)
                if let body = part?.storedBody { needs.bodies.append(body) }
            }
            return needs
        }
    }

    private func needs(of version: FoundVersion?) throws(MetadataReadError) -> Replacement.Needs {
        guard let version else { return Replacement.Needs() }
        var bodies = try manifest(of: version)?.parts.compactMap(\.record.storedBody) ?? []
        if let id = version.record.bodyID { bodies.append(StoredBody(id: id, length: version.record.storedSize)) }
        return Replacement.Needs(bodies: bodies, key: version.record.protection?.serverKey)
    }

    /// Whether a new version would hide or remove one that is no delete marker, and not its own source.
    private func hasContent(_ replacement: Replacement, in bucket: BucketRecord, otherThan source: FoundVersion? = nil)
        throws(MetadataReadError) -> Bool
    {
        if replacement.mayHideRemoteObject { return true }
        let key = replacement.key
        let replaced = try [
            newest(of: key, in: bucket), bucket.versioning == .suspended ? nullVersion(of: key, in: bucket) : nil,
        ]
        return replaced.contains { $0?.record.flags.contains(.isDeleteMarker) == false && $0?.storeKey != source?.storeKey }
    }
}

extension PartRecord {
    var storedBody: StoredBody? { storedBodyID.map { StoredBody(id: $0, length: storedSize) } }
}
