import BodyIdentity
import Crypto
import MetadataState

/// What S3 says happens, with dictionaries and arrays: the measure of `MetadataStateMachine`. A value, so that a batch can be taken back.
struct MetadataModel: Equatable {
    struct Version: Equatable {
        var id: ObjectVersionID
        var isDeleteMarker: Bool
        var etag: EntityTag
        var size: UInt64
        var modified: UInt64
        var contentType: String?
        var tags: [ResourceTag] = []
        var owner: String
        var accessControlList: String
        var bodies: [BodyID]
        /// For a multipart object: the upload, and its parts as the client named them.
        var upload: UploadID?
        var parts: [CompletedPart]
        var token: IdempotencyToken?
    }

    struct Part: Equatable {
        var etag: EntityTag
        var size: UInt64
        var body: BodyID?
    }

    struct Upload: Equatable {
        var key: ObjectKey
        var contentType: String?
        var tags: [ResourceTag]
        var owner: String
        var accessControlList: String
        var parts: [UInt16: Part] = [:]
    }

    struct Bucket: Equatable {
        var owner: String
        var versioning = BucketVersioning.unversioned
        var tags: [ResourceTag] = []
        var documents = BucketDocuments()
        /// Where they were changed last.
        var documented: CommitPosition?
        /// Newest first.
        var versions: [ObjectKey: [Version]] = [:]
        var uploads: [UploadID: Upload] = [:]
    }

    var buckets: [String: Bucket] = [:]
    var access: [String: [UInt8]] = [:]
    /// Where the access records were changed last.
    var accessVersion: CommitPosition?
    var cursors: [String: CommitPosition] = [:]
    /// Released by the changes so far, in order.
    var released: [BodyID] = []
    var abandoned: Set<BodyID> = []
    /// What the change feed has, in order.
    var changes: [Change] = []
    var changesStart = CommitPosition(index: 1, offset: 0)

    struct Change: Equatable {
        var position: CommitPosition
        var kind: ChangeRecord.Kind
        var bucket: String
        var key: [UInt8]
    }

    var bodiesInUse: Set<BodyID> {
        var bodies: Set<BodyID> = []
        for bucket in buckets.values {
            for version in bucket.versions.values.joined() { bodies.formUnion(version.bodies) }
            for upload in bucket.uploads.values { bodies.formUnion(upload.parts.values.compactMap(\.body)) }
        }
        return bodies
    }

    // MARK: Changes

    /// All or none.
    mutating func makeAll(
        _ changes: [MetadataChange], at index: UInt64, timestamp: UInt64
    ) -> [Result<MetadataReply, EngineError>] {
        let before = self
        var results: [Result<MetadataReply, EngineError>] = []
        for (offset, (change, position)) in zip(changes, Self.positions(of: changes, at: index)).enumerated() {
            let result = make(change, at: position, timestamp: timestamp)
            results.append(result)
            guard case .failure = result else { continue }
            self = before
            for change in changes { releaseBody(ofRefused: change) }
            return changes.indices.map { $0 == offset ? result : .failure(EngineError(.rolledBack)) }
        }
        return results
    }

    static func positions(of changes: [MetadataChange], at index: UInt64) -> [CommitPosition] {
        var offset: UInt32 = 0
        return changes.map { change in
            defer { offset += change.positionCount }
            return CommitPosition(index: index, offset: offset)
        }
    }

    mutating func make(
        _ change: MetadataChange, at position: CommitPosition, timestamp: UInt64
    ) -> Result<MetadataReply, EngineError> {
        let before = self
        let result = attempt(change, at: position, timestamp: timestamp)
        if case .renameObject(let request) = change {
            guard buckets != before.buckets, let bucket = buckets[request.bucket.name] else { return result }
            let removal: ChangeRecord.Kind = bucket.versioning == .unversioned ? .objectDeleted : .deleteMarkerCreated
            changes += [
                Change(position: position, kind: .objectCreated, bucket: request.bucket.name, key: request.destination.bytes),
                Change(position: position.next, kind: removal, bucket: request.bucket.name, key: request.source.bytes),
            ]
            return result
        }
        if case .success = result, let (kind, bucket, key) = kept(of: change, after: before) {
            changes.append(Change(position: position, kind: kind, bucket: bucket, key: key))
        }
        return result
    }

    /// What the feed says of a change that succeeded; nil: it did nothing that anybody sees.
    private func kept(
        of change: MetadataChange, after before: MetadataModel
    ) -> (ChangeRecord.Kind, bucket: String, key: [UInt8])? {
        let name = change.bucket?.name ?? ""
        let (old, new) = (before.buckets[name], buckets[name])
        switch change {
        case .createBucket(let request): return (.bucketCreated, request.name, [])
        case .deleteBucket: return (.bucketDeleted, name, [])
        case .setBucketVersioning: return old?.versioning == new?.versioning ? nil : (.bucketChanged, name, [])
        case .setBucketTagging: return (.bucketChanged, name, [])
        case .setBucketDocument: return old?.documents == new?.documents ? nil : (.bucketChanged, name, [])
        case .putObject(let request): return (.objectCreated, name, request.key.bytes)
        case .completeMultipartUpload(let request):
            return old?.uploads.count == new?.uploads.count ? nil : (.objectCreated, name, request.upload.key.bytes)
        case .deleteObject(let request):
            let (old, new) = (old?.versions[request.key] ?? [], new?.versions[request.key] ?? [])
            if request.versionID == nil, new.first?.isDeleteMarker == true {
                return (.deleteMarkerCreated, name, request.key.bytes)
            }
            return old.count == new.count ? nil : (.objectDeleted, name, request.key.bytes)
        case .updateMetadata(let request): return (.metadataChanged, name, request.key.bytes)
        case .setAttributes(let request):
            let isInPlace = old?.versioning != .enabled && old?.versions[request.key]?.first?.id == .null
            return (isInPlace ? .metadataChanged : .objectCreated, name, request.key.bytes)
        case .setObjectTagging(let request): return (.tagsChanged, name, request.key.bytes)
        case .setObjectACL(let request): return (.accessControlListChanged, name, request.key.bytes)
        case .createMultipartUpload, .putPart, .abortMultipartUpload, .changeAccess, .checkObject, .trimChanges, .setCursor,
            .abandonBodies, .renameObject, .setBucketLock, .setObjectLock, .setQuota, .countMetadata, .expireObjects,
            .pauseLifecycle,
            .noteBackup, .checkEmpty, .shareObject, .sharePart, .replaceBody,
            .markTime, .rewrapKey, .readObject, .grantLease, .revokeLease, .claimLeases, .keepLeases, .acknowledgeReleased,
            .countExternalBodies, .fenceRequest, .forgetRequests, .outside, .tidyParts, .recoverBodies:
            return nil
        }
    }

    private mutating func attempt(
        _ change: MetadataChange, at position: CommitPosition, timestamp: UInt64
    ) -> Result<MetadataReply, EngineError> {
        let before = self
        do throws(EngineError) {
            switch change {
            case .createBucket(let request): return .success(try createBucket(request, position))
            case .deleteBucket(let request): return .success(try deleteBucket(request))
            case .setBucketVersioning(let request):
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in
                    if request.versioning == .unversioned { throw EngineError(.invalidArgument) }
                    bucket.versioning = request.versioning
                }
                return .success(.done)
            case .putObject(let request): return .success(try put(request, position, timestamp))
            case .deleteObject(let request): return .success(try delete(request, position, timestamp))
            case .renameObject(let request): return .success(try rename(request, position, timestamp))
            case .updateMetadata(let request): return .success(try update(request, timestamp))
            case .createMultipartUpload(let request):
                let id = UploadID(position: position)
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in
                    bucket.uploads[id] = Upload(
                        key: request.key, contentType: request.attributes.contentType, tags: request.attributes.tags,
                        owner: request.owner.canonicalID, accessControlList: request.attributes.accessControlList)
                }
                return .success(.uploadCreated(id))
            case .putPart(let request): return .success(try putPart(request))
            case .completeMultipartUpload(let request): return .success(try complete(request, position, timestamp))
            case .abortMultipartUpload(let request): return .success(try abort(request))
            case .setObjectTagging(let request):
                return .success(
                    try describe(request.bucket, request.key, request.versionID) { version in version.tags = request.tags })
            case .setObjectACL(let request):
                return .success(
                    try describe(request.bucket, request.key, request.versionID) { version throws(EngineError) in
                        guard version.owner == request.expectedOwner, version.accessControlList == request.expected else {
                            throw EngineError(.accessChanged)
                        }
                        version.accessControlList = request.accessControlList
                    })
            case .setBucketTagging(let request):
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in bucket.tags = request.tags }
                return .success(.done)
            case .setBucketDocument(let request):
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in
                    guard bucket.documents[request.kind] != request.bytes else { return }
                    bucket.documents[request.kind] = request.bytes
                    bucket.documented = bucket.documents.isEmpty ? nil : position
                }
                return .success(.done)
            case .changeAccess(let request):
                guard request.expected == accessVersion else { throw EngineError(.accessChanged) }
                guard Set(request.changes.map(\.key)).count == request.changes.count else {
                    throw EngineError(.invalidArgument)
                }
                for change in request.changes { access[change.key] = change.value }
                accessVersion = position
                return .success(.done)
            case .checkObject(let request):
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in
                    let newest = bucket.versions[request.key]?.first
                    try Self.require(request.conditions, newest)
                    if let id = request.versionID, newest?.id != id { throw EngineError(.preconditionFailed) }
                    if request.tags.isEmpty, request.mayHaveMoreTags { return }
                    guard let newest, !newest.isDeleteMarker else {
                        throw EngineError(.noSuchKey, deleteMarker: newest?.id)
                    }
                    guard request.tags.allSatisfy(newest.tags.contains),
                        request.mayHaveMoreTags || newest.tags.count == request.tags.count
                    else { throw EngineError(.preconditionFailed) }
                }
                return .success(.done)
            case .setAttributes(let request): return .success(try setAttributes(request, position, timestamp))
            case .checkEmpty(let request):
                try self.change(request.bucket) { (bucket, _) throws(EngineError) in
                    for (key, versions) in bucket.versions where key.bytes.starts(with: request.prefix) {
                        if versions.first?.isDeleteMarker == false { throw EngineError(.preconditionFailed) }
                    }
                }
                return .success(.done)
            case .trimChanges(let end):
                guard end > changesStart else { return .success(.done) }
                guard end <= position else { throw EngineError(.invalidArgument) }
                changesStart = end
                changes.removeAll { $0.position < end }
                return .success(.done)
            case .setCursor(let request):
                guard !request.name.isEmpty else { throw EngineError(.invalidArgument) }
                cursors[request.name] = request.position
                return .success(.done)
            case .setBucketLock, .setObjectLock, .setQuota, .countMetadata, .expireObjects, .pauseLifecycle, .markTime,
                .noteBackup, .shareObject, .sharePart, .replaceBody,
                .rewrapKey, .readObject,
                .grantLease, .revokeLease, .claimLeases, .keepLeases, .acknowledgeReleased, .countExternalBodies, .fenceRequest,
                .forgetRequests, .outside, .tidyParts, .recoverBodies:
                throw EngineError(.invalidArgument, "the model has no controls")
            case .abandonBodies(let ids):
                let unneeded = ids.filter { !bodiesInUse.contains($0) }
                abandoned.formUnion(unneeded)
                released += unneeded
                return .success(.done)
            }
        } catch {
            self = before
            releaseBody(ofRefused: change)
            return .failure(error)
        }
    }

    private mutating func releaseBody(ofRefused change: MetadataChange) {
        let body: VersionBody
        switch change {
        case .putObject(let request): body = request.body
        case .putPart(let request): body = request.body
        default: return
        }
        if case .stored(let stored, _) = body, !bodiesInUse.contains(stored.id) { released.append(stored.id) }
    }

    private mutating func change<Value>(
        _ reference: BucketReference,
        _ body: (inout Bucket, inout [BodyID]) throws(EngineError) -> Value
    ) throws(EngineError) -> Value {
        guard var bucket = buckets[reference.name] else { throw EngineError(.noSuchBucket) }
        if let access = reference.access, access != accessVersion { throw EngineError(.accessChanged) }
        if let documents = reference.documents {
            if documents != bucket.documented { throw EngineError(.accessChanged) }
        } else if let owner = reference.requiredOwner {
            if bucket.documented != nil { throw EngineError(.accessChanged) }
            if owner != bucket.owner { throw EngineError(.accessDenied) }
        }
        let value = try body(&bucket, &released)
        buckets[reference.name] = bucket
        return value
    }

    // MARK: Buckets

    private mutating func createBucket(
        _ request: CreateBucket, _ position: CommitPosition
    ) throws(EngineError) -> MetadataReply {
        if let existing = buckets[request.name] {
            throw EngineError(existing.owner == request.owner.canonicalID ? .bucketAlreadyOwnedByYou : .bucketAlreadyExists)
        }
        buckets[request.name] = Bucket(
            owner: request.owner.canonicalID, documents: request.documents,
            documented: request.documents.isEmpty ? nil : position)
        return .done
    }

    private mutating func deleteBucket(_ request: DeleteBucket) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, released) throws(EngineError) in
            guard bucket.versions.values.allSatisfy(\.isEmpty) else { throw EngineError(.bucketNotEmpty) }
            for upload in bucket.uploads.values { released += upload.parts.values.compactMap(\.body) }
        }
        buckets[request.bucket.name] = nil
        return .done
    }

    // MARK: Objects

    private static func require(_ conditions: WriteConditions, _ version: Version?) throws(EngineError) {
        let mustExist =
            !conditions.ifMatch.isEmpty || conditions.ifMatchSize != nil || conditions.ifMatchLastModifiedMilliseconds != nil
        guard let version, !version.isDeleteMarker else {
            if mustExist { throw EngineError(.noSuchKey, deleteMarker: version?.id) }
            return
        }
        func holds(_ match: ETagMatch) -> Bool { match == .any || match == .tag(version.etag) }
        let isMatch = conditions.ifMatch.isEmpty || conditions.ifMatch.contains(where: holds)
        let isNoneMatch = !conditions.ifNoneMatch.contains(where: holds)
        let isSize = conditions.ifMatchSize.map { $0 == version.size } ?? true
        let isTime = conditions.ifMatchLastModifiedMilliseconds.map { $0 / 1000 == version.modified / 1000 } ?? true
        guard isMatch, isNoneMatch, isSize, isTime else { throw EngineError(.preconditionFailed) }
    }

    /// Puts a version on top, and takes away the null version where it becomes that.
    private static func place(
        _ version: Version, _ key: ObjectKey, _ position: CommitPosition, _ bucket: inout Bucket, _ released: inout [BodyID]
    ) -> Version {
        var version = version
        var versions = bucket.versions[key] ?? []
        if bucket.versioning == .enabled {
            version.id = .version(position)
        } else {
            version.id = .null
            versions.removeAll { $0.id == .null }
        }
        let replaced = version.id == .null ? bucket.versions[key]?.first { $0.id == .null } : nil
        versions.insert(version, at: 0)
        bucket.versions[key] = versions
        release(replaced, from: bucket, &released)
        return version
    }

    /// Of a version that is gone; others may need its bodies, too.
    private static func release(_ version: Version?, from bucket: Bucket, _ released: inout [BodyID]) {
        let needed = Set(bucket.versions.values.joined().flatMap(\.bodies))
        released += (version?.bodies ?? []).filter { !needed.contains($0) }
    }

    private static func reply(_ version: Version, _ bucket: Bucket) -> MetadataReply {
        .put(
            PutObjectResult(
                versionID: version.id, etag: version.etag, size: version.size, lastModifiedMilliseconds: version.modified,
                checksum: nil, bucketVersioning: bucket.versioning))
    }

    private mutating func put(
        _ request: PutObject, _ position: CommitPosition, _ timestamp: UInt64
    ) throws(EngineError) -> MetadataReply {
        let (inUse, abandoned) = (bodiesInUse, abandoned)
        return try change(request.bucket) { (bucket, released) throws(EngineError) in
            try Self.require(request.conditions, bucket.versions[request.key]?.first)
            var bodies: [BodyID] = []
            if case .stored(let stored, _) = request.body {
                if inUse.contains(stored.id) { throw EngineError(.invalidArgument) }
                if abandoned.contains(stored.id) { throw EngineError(.unavailable) }
                bodies = [stored.id]
            }
            let version = Version(
                id: .null, isDeleteMarker: false, etag: request.etag, size: request.body.byteCount, modified: timestamp,
                contentType: request.attributes.contentType, tags: request.attributes.tags,
                owner: request.owner.canonicalID, accessControlList: request.attributes.accessControlList, bodies: bodies,
                upload: nil, parts: [])
            return Self.reply(Self.place(version, request.key, position, &bucket, &released), bucket)
        }
    }

    private mutating func delete(
        _ request: DeleteObject, _ position: CommitPosition, _ timestamp: UInt64
    ) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, released) throws(EngineError) in
            let versions = bucket.versions[request.key] ?? []
            if request.versionID != nil || bucket.versioning == .unversioned {
                let named = versions.first { $0.id == request.versionID ?? .null }
                try Self.require(request.conditions, named)
                bucket.versions[request.key] = versions.filter { $0.id != named?.id }
                Self.release(named, from: bucket, &released)
                return .deleted(
                    DeleteObjectResult(
                        versionID: bucket.versioning == .unversioned ? nil : request.versionID,
                        isDeleteMarker: named?.isDeleteMarker ?? false))
            }
            try Self.require(request.conditions, versions.first)
            let placed = Self.place(Self.marker(of: request.owner, timestamp), request.key, position, &bucket, &released)
            return .deleted(DeleteObjectResult(versionID: placed.id, isDeleteMarker: true))
        }
    }

    private static func marker(of owner: Owner, _ timestamp: UInt64) -> Version {
        Version(
            id: .null, isDeleteMarker: true, etag: EntityTag(high: 0, low: 0), size: 0, modified: timestamp, contentType: nil,
            owner: owner.canonicalID, accessControlList: "", bodies: [], upload: nil, parts: [])
    }

    private mutating func rename(
        _ request: RenameObject, _ position: CommitPosition, _ timestamp: UInt64
    ) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, released) throws(EngineError) in
            let replaced = bucket.versions[request.destination]?.first
            if let token = request.token, let replaced, let earlier = replaced.token, earlier.low == token.low {
                guard earlier == token else { throw EngineError(.idempotencyMismatch) }
                return Self.reply(replaced, bucket)
            }
            guard request.source != request.destination else { throw EngineError(.invalidArgument) }
            let newest = bucket.versions[request.source]?.first
            guard var version = newest, !version.isDeleteMarker else {
                throw EngineError(.noSuchKey, deleteMarker: newest?.id)
            }
            try Self.require(request.sourceConditions, version)
            do throws(EngineError) { try Self.require(request.conditions, replaced) } catch {
                throw EngineError(.preconditionFailed)
            }
            let hasOthers = bucket.versions.contains { key, versions in
                key != request.source && key.bytes.starts(with: request.emptiedPrefix)
                    && versions.first?.isDeleteMarker == false
            }
            if hasOthers, !request.emptiedPrefix.isEmpty { throw EngineError(.preconditionFailed) }

            version.token = request.token
            version.upload = version.upload.map { _ in UploadID(position: position) }
            if bucket.versioning != .unversioned { version.modified = timestamp }
            let placed = Self.place(version, request.destination, position, &bucket, &released)
            if bucket.versioning == .unversioned {
                bucket.versions[request.source] = []
            } else {
                _ = Self.place(
                    Self.marker(of: request.owner, timestamp), request.source, position.next, &bucket, &released)
            }
            return Self.reply(placed, bucket)
        }
    }

    private mutating func update(_ request: UpdateObjectMetadata, _ timestamp: UInt64) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, _) throws(EngineError) in
            if bucket.versioning == .enabled { throw EngineError(.invalidArgument) }
            let newest = bucket.versions[request.key]?.first
            try Self.require(request.conditions, newest)
            guard var version = newest, !version.isDeleteMarker else {
                throw EngineError(.noSuchKey, deleteMarker: newest?.id)
            }
            if version.id != .null { throw EngineError(.invalidArgument) }
            if version.etag != request.expectedETag { throw EngineError(.preconditionFailed) }
            version.contentType = request.attributes.contentType
            version.accessControlList = request.attributes.accessControlList
            if !request.keepsTags { version.tags = request.attributes.tags }
            version.modified = timestamp
            bucket.versions[request.key]?[0] = version
            return Self.reply(version, bucket)
        }
    }

    private mutating func setAttributes(
        _ request: SetObjectAttributes, _ position: CommitPosition, _ timestamp: UInt64
    ) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, released) throws(EngineError) in
            let newest = bucket.versions[request.key]?.first
            try Self.require(request.conditions, newest)
            guard var version = newest, !version.isDeleteMarker else { throw EngineError(.noSuchKey, deleteMarker: newest?.id) }
            try Self.require(WriteConditions(ifMatch: [request.expected]), version)
            (version.contentType, version.modified) = (request.attributes.contentType, timestamp)
            version.accessControlList = request.attributes.accessControlList
            if !request.keepsTags { version.tags = request.attributes.tags }
            if bucket.versioning != .enabled, version.id == .null {
                bucket.versions[request.key]?[0] = version
            } else {
                version.token = nil
                version.upload = version.upload.map { _ in UploadID(position: position) }
                version = Self.place(version, request.key, position, &bucket, &released)
            }
            return Self.reply(version, bucket)
        }
    }

    private mutating func describe(
        _ reference: BucketReference, _ key: ObjectKey, _ versionID: ObjectVersionID?,
        _ body: (inout Version) throws(EngineError) -> Void
    ) throws(EngineError) -> MetadataReply {
        try change(reference) { (bucket, _) throws(EngineError) in
            let versions = bucket.versions[key] ?? []
            let position = versionID.map { id in versions.firstIndex { $0.id == id } } ?? versions.indices.first
            guard let position else { throw EngineError(versionID == nil ? .noSuchKey : .noSuchVersion) }
            var version = versions[position]
            if version.isDeleteMarker {
                throw EngineError(versionID == nil ? .noSuchKey : .deleteMarker, deleteMarker: version.id)
            }
            try body(&version)
            bucket.versions[key]?[position] = version
            return Self.reply(version, bucket)
        }
    }

    // MARK: Multipart

    private mutating func putPart(_ request: PutPart) throws(EngineError) -> MetadataReply {
        let (inUse, abandoned) = (bodiesInUse, abandoned)
        return try change(request.upload.bucket) { (bucket, released) throws(EngineError) in
            guard (1...10_000).contains(request.number) else { throw EngineError(.invalidArgument) }
            guard var upload = bucket.uploads[request.upload.uploadID], upload.key == request.upload.key else {
                throw EngineError(.noSuchUpload)
            }
            var body: BodyID?
            if case .stored(let stored, _) = request.body { body = stored.id }
            if let body, inUse.contains(body) { throw EngineError(.invalidArgument) }
            if let body, abandoned.contains(body) { throw EngineError(.unavailable) }
            if let old = upload.parts[request.number]?.body { released.append(old) }
            upload.parts[request.number] = Part(etag: request.etag, size: request.body.byteCount, body: body)
            bucket.uploads[request.upload.uploadID] = upload
            return .done
        }
    }

    private mutating func abort(_ request: MultipartUploadReference) throws(EngineError) -> MetadataReply {
        try change(request.bucket) { (bucket, released) throws(EngineError) in
            guard let upload = bucket.uploads[request.uploadID], upload.key == request.key else {
                throw EngineError(.noSuchUpload)
            }
            bucket.uploads[request.uploadID] = nil
            released += upload.parts.values.compactMap(\.body)
            return .done
        }
    }

    private mutating func complete(
        _ request: CompleteMultipartUpload, _ position: CommitPosition, _ timestamp: UInt64
    ) throws(EngineError) -> MetadataReply {
        try change(request.upload.bucket) { (bucket, released) throws(EngineError) in
            let numbers = request.parts.map(\.number)
            if numbers.isEmpty { throw EngineError(.invalidArgument) }
            if numbers != Set(numbers).sorted() { throw EngineError(.invalidPartOrder) }
            guard let upload = bucket.uploads[request.upload.uploadID], upload.key == request.upload.key else {
                let made = bucket.versions[request.upload.key]?.first { $0.upload == request.upload.uploadID }
                guard let made, made.parts == request.parts else { throw EngineError(.noSuchUpload) }
                return Self.reply(made, bucket)
            }
            var parts: [Part] = []
            for named in request.parts {
                guard let part = upload.parts[named.number], named.etag == .tag(part.etag) else {
                    throw EngineError(.invalidPart)
                }
                parts.append(part)
            }
            if parts.dropLast().contains(where: { $0.size < 5 * 1024 * 1024 }) { throw EngineError(.entityTooSmall) }
            let size = parts.reduce(0) { $0 + $1.size }
            if let expected = request.expectedSize, expected != size { throw EngineError(.invalidArgument) }
            try Self.require(request.conditions, bucket.versions[request.upload.key]?.first)
            bucket.uploads[request.upload.uploadID] = nil
            released += upload.parts.filter { !numbers.contains($0.key) }.values.compactMap(\.body)
            let version = Version(
                id: .null, isDeleteMarker: false, etag: Self.etag(parts), size: size, modified: timestamp,
                contentType: upload.contentType, tags: upload.tags, owner: upload.owner,
                accessControlList: upload.accessControlList, bodies: parts.compactMap(\.body), upload: request.upload.uploadID,
                parts: request.parts)
            return Self.reply(Self.place(version, request.upload.key, position, &bucket, &released), bucket)
        }
    }

    private static func etag(_ parts: [Part]) -> EntityTag {
        var hash = Insecure.MD5()
        for part in parts {
            for word in [part.etag.high, part.etag.low] {
                unsafe withUnsafeBytes(of: word.bigEndian) { unsafe hash.update(bufferPointer: $0) }
            }
        }
        return EntityTag(md5: Array(hash.finalize()), partCount: UInt16(parts.count))
    }
}

extension CommitPosition {
    fileprivate var next: CommitPosition { CommitPosition(index: index, offset: offset + 1) }
}
