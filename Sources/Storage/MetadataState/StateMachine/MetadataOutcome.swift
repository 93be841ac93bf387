package import BodyIdentity

/// What an applied operation answers its caller. A refusal (a failed precondition, a missing bucket) is an answer, not a failure:
/// it is the same on each replica, and it left no writes.
package enum MetadataOutcome: Sendable, Equatable {
    case change(Result<MetadataReply, EngineError>)
    /// One answer for each change of a `batchOps`, in their order.
    case batch([Result<MetadataReply, EngineError>])

    package var results: [Result<MetadataReply, EngineError>] {
        switch self {
        case .change(let result): [result]
        case .batch(let results): results
        }
    }
}

/// The answer to one change that was made.
package enum MetadataReply: Sendable, Hashable {
    /// Buckets created, deleted or changed; parts put; uploads aborted.
    case done
    /// An object put, completed or updated.
    case put(PutObjectResult)
    case deleted(DeleteObjectResult)
    case uploadCreated(UploadID)
    /// An id or a count.
    case number(UInt64)
    indirect case read(ReadResult?)
}

package struct PutObjectResult: Hashable, Sendable {
    package var versionID: ObjectVersionID
    package var etag: EntityTag
    package var size: UInt64
    package var lastModifiedMilliseconds: UInt64
    package var checksum: ObjectChecksum?
    package var bucketVersioning: BucketVersioning
    /// The write was acknowledged at the eventual level. Never stored.
    package var isEventual = false
    /// 0 below cluster version 11, and for an eventual write.
    package var revision: UInt64

    package init(
        versionID: ObjectVersionID, etag: EntityTag, size: UInt64, lastModifiedMilliseconds: UInt64, checksum: ObjectChecksum?,
        bucketVersioning: BucketVersioning, revision: UInt64 = 0
    ) {
        self.versionID = versionID
        self.etag = etag
        self.size = size
        self.lastModifiedMilliseconds = lastModifiedMilliseconds
        self.checksum = checksum
        self.bucketVersioning = bucketVersioning
        self.revision = revision
    }
}

/// Deleting what is not there succeeds, as S3 says.
package struct DeleteObjectResult: Hashable, Sendable {
    /// The version removed, or the delete marker made; `nil` in a bucket that was never versioned.
    package var versionID: ObjectVersionID?
    /// A delete marker was made, or the version removed was one.
    package var isDeleteMarker: Bool
    /// The write was acknowledged at the eventual level. Never stored.
    package var isEventual = false
    /// That of the deletion itself. 0 if nothing changed.
    package var revision: UInt64

    package init(versionID: ObjectVersionID?, isDeleteMarker: Bool, revision: UInt64 = 0) {
        self.versionID = versionID
        self.isDeleteMarker = isDeleteMarker
        self.revision = revision
    }
}

package enum TransactionOutcome: Sendable, Equatable {
    /// One reply for each change.
    case committed([MetadataReply])
    /// Nothing was changed, because this change was refused.
    case refused(at: Int, EngineError)
}

/// What must happen outside the store once the batch is committed, and only then.
package struct ApplyEffects: Sendable, Equatable {
    /// Files that nothing needs any more: those of deleted versions and parts, of refused changes, and of bodies that moved out.
    /// If they are not deleted (a crash), the sweep at the next start finds them: `bodies` does not name them.
    package var releasedBodies: [BodyID] = []
    /// Files that something has begun to need.
    package var referencedBodies: [StoredBody] = []
    /// Buckets made, deleted or changed: what a cache outside has of them is stale.
    package var changedBuckets: [String] = []
    /// Nil: the access records are as before.
    package var changedAccess: AccessUpdate?
    /// As the last operation left it. Nil: there was no operation, or there is no outside store.
    package var outside: OutsideState?
    /// A body has become local again. If a crash undid this batch, replaying the body's earlier move would delete its file.
    package var needsSync = false

    package init() {}

    package var isEmpty: Bool {
        releasedBodies.isEmpty && referencedBodies.isEmpty && changedBuckets.isEmpty && changedAccess == nil
    }
}

/// Why the making of a change stopped. Handlers throw it; `apply` turns a refusal into an outcome and a failure into its own error.
enum ApplyStop: Error {
    /// Decided before the first write of the change.
    case refused(EngineError)
    case failed(MetadataStoreFailure)

    static func refused(_ code: EngineError.Code, _ detail: String = "") -> ApplyStop {
        .refused(EngineError(code, detail))
    }

    static func damaged(_ record: String, _ reason: String) -> ApplyStop {
        .failed(.damaged(RecordDamage(record, reason)))
    }
}
