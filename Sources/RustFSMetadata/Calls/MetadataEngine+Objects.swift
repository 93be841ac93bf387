import Metadata

extension MetadataEngine {
    // MARK: Reading

    /// What is said of an object, without its bytes.
    ///
    /// - Parameters:
    ///   - key: of the object.
    ///   - bucket: is there.
    ///   - versionID: `nil`: the newest version.
    ///   - consistency: how new the state has to be.
    /// - Throws: ``MetadataError/Code/noSuchKey``, ``MetadataError/Code/noSuchVersion``, ``MetadataError/Code/noSuchBucket``.
    public func headObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> Object {
        try await core.reading { () async throws(Metadata.MetadataError) in
            let request = GetObject(
                bucket: BucketReference(bucket), key: try ObjectKey(key), versionID: versionID?.value,
                read: ReadOptions(consistency))
            return Object(key, try await engine.headObject(request))
        }
    }

    /// An object with its bytes, or with the description of bytes that are elsewhere.
    ///
    /// - Parameters:
    ///   - key: of the object.
    ///   - bucket: is there.
    ///   - versionID: `nil`: the newest version.
    ///   - consistency: how new the state has to be.
    ///   - byteCountMax: a larger object is refused with ``MetadataError/Code/limitExceeded``: read it with
    ///     ``getObjectReader(_:in:versionID:consistency:)``.
    /// - Throws: as ``headObject(_:in:versionID:consistency:)``; ``MetadataError/Code/corruption`` if the bytes are damaged: never wrong
    ///   bytes.
    public func getObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable,
        byteCountMax: Int = 64 << 20
    ) async throws(MetadataError) -> (object: Object, body: ObjectBody) {
        let reader = try await getObjectReader(key, in: bucket, versionID: versionID, consistency: consistency)
        return (reader.object, try await reader.readAll(byteCountMax: byteCountMax))
    }

    /// An object whose bytes are read piece by piece. They stay readable as long as the reader is there, whatever happens to the object
    /// meanwhile.
    public func getObjectReader(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> ObjectReader {
        try await core.reading { () async throws(Metadata.MetadataError) in
            let request = GetObject(
                bucket: BucketReference(bucket), key: try ObjectKey(key), versionID: versionID?.value,
                read: ReadOptions(consistency))
            let found = try await engine.getObjectReader(request)
            return ObjectReader(key, found.info, found.body)
        }
    }

    // MARK: Writing

    /// Writes an object, or a new version of it.
    ///
    /// - Parameters:
    ///   - key: 1 to 1,024 bytes.
    ///   - bucket: is there.
    ///   - body: the object's bytes, or where they are.
    ///   - attributes: what else is said of the object. Nothing is taken over from the version before.
    ///   - condition: what has to be so of the object that is there. `nil`: nothing.
    /// - Returns: what names the new version.
    /// - Throws: what the condition says; ``MetadataError/Code/noSuchBucket``, ``MetadataError/Code/limitExceeded``,
    ///   ``MetadataError/Code/invalidArgument``.
    @discardableResult
    public func putObject(
        _ key: String, in bucket: String, _ body: ObjectBody, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil
    ) async throws(MetadataError) -> WrittenVersion {
        guard case .bytes(let bytes) = body, bytes.count > Metadata.ObjectBody.inlineByteCountMax else {
            let content = try StoredContent(body)
            return try await put(key, bucket, content, attributes, condition)
        }
        var upload = Upload(to: engine)
        do throws(MetadataError) {
            try await upload.write(bytes)
            return try await put(key, bucket, try await upload.finish(), attributes, condition)
        } catch {
            await upload.abort()
            throw error
        }
    }

    /// Writes an object of any size, whose bytes come piece by piece. No more than a few pieces are in memory.
    ///
    /// - Parameters:
    ///   - key: 1 to 1,024 bytes.
    ///   - bucket: is there.
    ///   - pieces: of any size. If it throws, nothing is written.
    ///   - attributes: what else is said of the object.
    ///   - condition: what has to be so of the object that is there. `nil`: nothing.
    /// - Throws: as ``putObject(_:in:_:attributes:if:)``, a ``MetadataError``; and whatever `pieces` throws.
    @discardableResult
    public func putObject<Pieces: AsyncSequence>(
        _ key: String, in bucket: String, pieces: Pieces, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil
    ) async throws -> WrittenVersion where Pieces.Element == [UInt8] {
        var upload = Upload(to: engine)
        do {
            for try await piece in pieces { try await upload.write(piece) }
            return try await put(key, bucket, try await upload.finish(), attributes, condition)
        } catch {
            await upload.abort()
            throw error
        }
    }

    private func put(
        _ key: String, _ bucket: String, _ content: StoredContent, _ attributes: ObjectAttributes, _ condition: WriteCondition?
    ) async throws(MetadataError) -> WrittenVersion {
        try await core.writing { () async throws(Metadata.MetadataError) in
            let request = try PutObject(key, in: bucket, content, attributes, condition, owner: core.owner)
            return WrittenVersion(try await engine.putObject(request))
        }
    }

    /// Deletes an object, or hides it in a bucket with versioning. What is not there is deleted already: that is no error.
    ///
    /// - Parameters:
    ///   - key: of the object.
    ///   - bucket: is there.
    ///   - versionID: this version alone goes, and for good. `nil`: the object.
    ///   - condition: what has to be so of the object that is there. `nil`: nothing.
    @discardableResult
    public func deleteObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, if condition: WriteCondition? = nil
    ) async throws(MetadataError) -> DeletedVersion {
        try await core.writing { () async throws(Metadata.MetadataError) in
            let request = DeleteObject(
                bucket: BucketReference(bucket), key: try ObjectKey(key), versionID: versionID?.value, owner: core.owner,
                conditions: WriteConditions(condition))
            return DeletedVersion(try await engine.deleteObject(request))
        }
    }

    /// Replaces the tags of an object's newest version. Nothing else of it changes.
    public func setObjectTags(
        _ tags: [String: String], of key: String, in bucket: String
    ) async throws(MetadataError) {
        try await core.writing { () async throws(Metadata.MetadataError) in
            _ = try await engine.setObjectTagging(
                SetObjectTagging(bucket: BucketReference(bucket), key: try ObjectKey(key), tags: ResourceTag.sorted(tags)))
        }
    }
}

/// What a write has made.
public struct WrittenVersion: Sendable, Hashable {
    public var versionID: VersionID
    public var etag: ETag
    /// Milliseconds since 1970, UTC.
    public var modifiedMilliseconds: UInt64

    init(_ result: PutObjectResult) {
        versionID = VersionID(result.versionID)
        etag = ETag(result.etag)
        modifiedMilliseconds = result.lastModifiedMilliseconds
    }
}

/// What a deletion has done.
public struct DeletedVersion: Sendable, Hashable {
    /// The version that has gone, or the delete marker that was made. `nil` in a bucket that never had versioning.
    public var versionID: VersionID?
    /// A delete marker was made, or the version that has gone was one.
    public var isDeleteMarker: Bool

    init(_ result: DeleteObjectResult) {
        versionID = result.versionID.map { VersionID($0) }
        isDeleteMarker = result.isDeleteMarker
    }
}

extension ObjectKey {
    init(_ text: String) throws(Metadata.MetadataError) { try self.init(Array(text.utf8)) }
}

extension PutObject {
    convenience init(
        _ key: String, in bucket: String, _ content: StoredContent, _ attributes: ObjectAttributes,
        _ condition: WriteCondition?,
        owner: Owner
    ) throws(Metadata.MetadataError) {
        self.init(
            bucket: BucketReference(bucket), key: try ObjectKey(key), body: content.body, etag: content.etag,
            attributes: attributes.stored, owner: owner, conditions: WriteConditions(condition))
    }
}
