import Engines
import MetadataState

extension MetadataEngine {
    // MARK: Reading

    /// Returns an object's metadata without its content.
    ///
    /// - Parameters:
    ///   - key: The object's key.
    ///   - bucket: An existing bucket.
    ///   - versionID: The version to read, or `nil` for the newest.
    ///   - consistency: How recent the state must be.
    /// - Throws: ``MetadataError/Code/noSuchKey``, ``MetadataError/Code/noSuchVersion``, ``MetadataError/Code/noSuchBucket``.
    public func headObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> Object {
        try await core.reading { () async throws(EngineError) in
            let request = GetObject(
                bucket: core.reference(to: bucket), key: try ObjectKey(key), versionID: versionID?.value,
                read: ReadOptions(consistency))
            return Object(key, try await engine.headObject(request))
        }
    }

    /// Returns an object with its content, or with the description of its external content.
    ///
    /// - Parameters:
    ///   - key: The object's key.
    ///   - bucket: An existing bucket.
    ///   - versionID: The version to read, or `nil` for the newest.
    ///   - consistency: How recent the state must be.
    ///   - byteCountMax: The size limit. A larger object fails with ``MetadataError/Code/limitExceeded``; read it with
    ///     ``getObjectReader(_:in:versionID:consistency:)`` instead.
    /// - Throws: The errors of ``headObject(_:in:versionID:consistency:)``, or ``MetadataError/Code/corruption`` if the content
    ///   is damaged. Damaged bytes are never returned. An object with ``ObjectReader/externalParts`` has no single
    ///   description, and throws ``MetadataError/Code/invalidArgument``.
    public func getObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable,
        byteCountMax: Int = 64 << 20
    ) async throws(MetadataError) -> (object: Object, body: ObjectBody) {
        let reader = try await getObjectReader(key, in: bucket, versionID: versionID, consistency: consistency)
        return (reader.object, try await reader.readAll(byteCountMax: byteCountMax))
    }

    /// Opens an object for reading in pieces. The reader keeps working even if the object is replaced or deleted.
    public func getObjectReader(
        _ key: String, in bucket: String, versionID: VersionID? = nil, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> ObjectReader {
        try await core.reading { () async throws(EngineError) in
            let request = GetObject(
                bucket: core.reference(to: bucket), key: try ObjectKey(key), versionID: versionID?.value,
                read: ReadOptions(consistency))
            let found = try await engine.getObjectReader(request)
            return try ObjectReader(key, found.info, found.body)
        }
    }

    // MARK: Writing

    // A new parameter changes a method's name and type, which breaks programs that refer to it. So it comes as an overload, which
    // is disfavored to keep those references unambiguous.

    /// Writes an object, or a new version of it.
    ///
    /// - Parameters:
    ///   - key: The object's key, 1 to 1,024 bytes.
    ///   - bucket: An existing bucket.
    ///   - body: The object's content, or a reference to it.
    ///   - attributes: The object's attributes. Nothing is inherited from the previous version.
    ///   - condition: A condition that the current object must meet, or `nil` to write unconditionally.
    /// - Returns: The identity of the new version.
    /// - Throws: The condition's error, ``MetadataError/Code/noSuchBucket``, ``MetadataError/Code/limitExceeded`` or
    ///   ``MetadataError/Code/invalidArgument``.
    @discardableResult
    public func putObject(
        _ key: String, in bucket: String, _ body: ObjectBody, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil
    ) async throws(MetadataError) -> WrittenVersion {
        try await putObject(key, in: bucket, body, attributes: attributes, if: condition, ifRevision: nil)
    }

    /// Writes an object with a revision condition, a lease or a modification time.
    ///
    /// - Parameters:
    ///   - key: The object's key, 1 to 1,024 bytes.
    ///   - bucket: An existing bucket.
    ///   - body: The object's content, or a reference to it.
    ///   - attributes: The object's attributes.
    ///   - condition: A condition that the current object must meet.
    ///   - revision: The ``Object/revision`` that the current object must have. 0 requires that it does not exist.
    ///   - lease: The lease whose end deletes the object. A later put without a lease detaches the object.
    ///   - modifiedMilliseconds: The modification time to record instead of the present. It must not be in the future.
    /// - Throws: The errors of ``putObject(_:in:_:attributes:if:)``, ``MetadataError/Code/noSuchLease``, or
    ///   ``MetadataError/Code/preconditionFailed`` with ``MetadataError/currentRevision``.
    @discardableResult @_disfavoredOverload
    public func putObject(
        _ key: String, in bucket: String, _ body: ObjectBody, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil, ifRevision revision: UInt64? = nil, lease: LeaseID? = nil,
        modifiedMilliseconds: UInt64? = nil
    ) async throws(MetadataError) -> WrittenVersion {
        let options = PutOptions(
            attributes: attributes, condition: condition, revision: revision, lease: lease,
            modifiedMilliseconds: modifiedMilliseconds)
        if case .bytes = body { try await refuseIfEncrypting(bucket) }
        guard case .bytes(let bytes) = body, bytes.count > VersionBody.inlineByteCountMax else {
            let content = try StoredContent(body)
            return try await put(key, bucket, content, options)
        }
        try checkPut(key, bucket, options)
        var upload = Upload(to: engine, bucket: bucket)
        do throws(MetadataError) {
            try await upload.write(bytes)
            return try await put(key, bucket, try await upload.finish(), options)
        } catch {
            await upload.abort()
            throw error
        }
    }

    /// Writes an object of any size from a sequence of pieces. Only a few pieces are in memory at a time.
    ///
    /// - Parameters:
    ///   - key: The object's key, 1 to 1,024 bytes.
    ///   - bucket: An existing bucket.
    ///   - pieces: The content, in pieces of any size. If the sequence throws, nothing is written.
    ///   - attributes: The object's attributes.
    ///   - condition: A condition that the current object must meet, or `nil` to write unconditionally.
    /// - Throws: A ``MetadataError``, as ``putObject(_:in:_:attributes:if:)`` does, or any error that `pieces` throws.
    @discardableResult
    public func putObject<Pieces: AsyncSequence>(
        _ key: String, in bucket: String, pieces: Pieces, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil
    ) async throws -> WrittenVersion where Pieces.Element == [UInt8] {
        try await putObject(key, in: bucket, pieces: pieces, attributes: attributes, if: condition, ifRevision: nil)
    }

    /// Writes an object from pieces, with a revision condition, a lease or a modification time.
    ///
    /// See ``putObject(_:in:_:attributes:if:ifRevision:lease:modifiedMilliseconds:)`` for these parameters.
    @discardableResult @_disfavoredOverload
    public func putObject<Pieces: AsyncSequence>(
        _ key: String, in bucket: String, pieces: Pieces, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil, ifRevision revision: UInt64? = nil, lease: LeaseID? = nil,
        modifiedMilliseconds: UInt64? = nil
    ) async throws -> WrittenVersion where Pieces.Element == [UInt8] {
        let options = PutOptions(
            attributes: attributes, condition: condition, revision: revision, lease: lease,
            modifiedMilliseconds: modifiedMilliseconds)
        try await refuseIfEncrypting(bucket)
        try checkPut(key, bucket, options)
        var upload = Upload(to: engine, bucket: bucket)
        do {
            for try await piece in pieces { try await upload.write(piece) }
            return try await put(key, bucket, try await upload.finish(), options)
        } catch {
            await upload.abort()
            throw error
        }
    }

    /// The library has no keys, and must not store plaintext where the owner expects none.
    func refuseIfEncrypting(_ bucket: String) async throws(MetadataError) {
        let known = engine.bucketAtHand(bucket)
        if let known, known.documents == nil { return }
        let settings = try await answering { () async throws(EngineError) -> BucketEncryption? in
            do throws(EngineError) {
                return try BucketEncryption(
                    document: try await engine.getBucketDocuments(
                        core.reference(to: bucket), read: known == nil ? .linearizable : .eventual)[.encryption])
            } catch {
                // The write reports that.
                guard error.code == .noSuchBucket else { throw error }
                return nil
            }
        }
        if settings?.byDefault != nil {
            throw MetadataError(.encrypted, "the bucket encrypts new objects, and only the server has the keys")
        }
    }

    /// Rejects bad arguments before an upload, which would otherwise leave a finished body that no write refers to.
    private func checkPut(_ key: String, _ bucket: String, _ options: PutOptions) throws(MetadataError) {
        let empty = try StoredContent(.bytes([]))
        do throws(EngineError) { _ = try core.putRequest(key, in: core.reference(to: bucket), empty, options) } catch {
            throw MetadataError(error)
        }
    }

    private func put(
        _ key: String, _ bucket: String, _ content: StoredContent, _ options: PutOptions
    ) async throws(MetadataError) -> WrittenVersion {
        try await core.writing { () async throws(EngineError) in
            let request = try core.putRequest(key, in: core.reference(to: bucket), content, options)
            return WrittenVersion(try await engine.write(request))
        }
    }

    /// Deletes an object, or hides it if the bucket is versioned. Deleting an object that does not exist is not an error.
    ///
    /// - Parameters:
    ///   - key: The object's key.
    ///   - bucket: An existing bucket.
    ///   - versionID: A single version to delete permanently, or `nil` to delete the object.
    ///   - condition: A condition that the current object must meet, or `nil` to delete unconditionally.
    @discardableResult
    public func deleteObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, if condition: WriteCondition? = nil
    ) async throws(MetadataError) -> DeletedVersion {
        try await deleteObject(key, in: bucket, versionID: versionID, if: condition, ifRevision: nil)
    }

    /// Deletes an object or a version only if it has the given ``Object/revision``.
    ///
    /// - Throws: ``MetadataError/Code/preconditionFailed`` with ``MetadataError/currentRevision``.
    @discardableResult @_disfavoredOverload
    public func deleteObject(
        _ key: String, in bucket: String, versionID: VersionID? = nil, if condition: WriteCondition? = nil,
        ifRevision revision: UInt64?
    ) async throws(MetadataError) -> DeletedVersion {
        try await core.writing { () async throws(EngineError) in
            let request = DeleteObject(
                bucket: core.reference(to: bucket), key: try ObjectKey(key), versionID: versionID?.value, owner: core.owner,
                conditions: WriteConditions(condition, revision: revision))
            return DeletedVersion(try await engine.write(request))
        }
    }

    /// Replaces the tags of an object's newest version, and leaves the rest of it unchanged.
    public func setObjectTags(
        _ tags: [String: String], of key: String, in bucket: String
    ) async throws(MetadataError) {
        try await core.writing { () async throws(EngineError) in
            _ = try await engine.write(
                SetObjectTagging(bucket: core.reference(to: bucket), key: try ObjectKey(key), tags: ResourceTag.sorted(tags)))
        }
    }
}

/// The version that a write created.
public struct WrittenVersion: Sendable, Hashable {
    public var versionID: VersionID
    public var etag: ETag
    /// The time of the write, in milliseconds since the Unix epoch.
    public var modifiedMilliseconds: UInt64
    /// The object's new ``Object/revision``. It is 0 while a cluster member runs a release without revisions.
    public var revision: UInt64

    init(_ result: PutObjectResult) {
        revision = result.revision
        versionID = VersionID(result.versionID)
        etag = ETag(result.etag)
        modifiedMilliseconds = result.lastModifiedMilliseconds
    }
}

/// The result of a deletion.
public struct DeletedVersion: Sendable, Hashable {
    /// The deleted version or the new delete marker. It is `nil` if the bucket has never had versioning enabled.
    public var versionID: VersionID?
    /// Whether the deletion created or removed a delete marker.
    public var isDeleteMarker: Bool
    /// The revision of the deletion itself, or 0 if nothing changed.
    public var revision: UInt64

    init(_ result: DeleteObjectResult) {
        revision = result.revision
        versionID = result.versionID.map { VersionID($0) }
        isDeleteMarker = result.isDeleteMarker
    }
}

extension ObjectKey {
    init(_ text: String) throws(EngineError) { try self.init(Array(text.utf8)) }
}

/// The optional arguments of a put.
struct PutOptions: Sendable {
    var attributes: ObjectAttributes
    var condition: WriteCondition?
    var revision: UInt64?
    var lease: LeaseID?
    var modifiedMilliseconds: UInt64?
}

extension EngineCore {
    /// A supplied time may come from a clock that is slightly ahead. The state machine then records the present.
    private static let clockLeadMillisecondsMax: UInt64 = 1000

    func putRequest(
        _ key: String, in bucket: BucketReference, _ content: StoredContent, _ options: PutOptions
    ) throws(EngineError) -> PutObject {
        if let modified = options.modifiedMilliseconds, modified > engine.time.now + Self.clockLeadMillisecondsMax {
            throw EngineError(.invalidArgument, "modifiedMilliseconds must not be in the future")
        }
        var conditions = WriteConditions(options.condition, revision: options.revision)
        conditions.lease = options.lease.map { reference(to: $0) }
        return PutObject(
            bucket: bucket, key: try ObjectKey(key), body: content.body, etag: content.etag,
            attributes: options.attributes.stored, owner: owner, conditions: conditions,
            protection: ObjectProtection(originalMilliseconds: options.modifiedMilliseconds))
    }
}
