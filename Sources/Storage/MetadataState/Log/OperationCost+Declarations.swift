// What each operation costs on its worst state. `OperationCostTests` holds the state machine to these figures, and
// docs/internals/apply-cost.md explains them.

extension OperationCost {
    /// An object's key in the store, where each zero byte takes two.
    private static let keyByteCount = 2100
    private static let recordByteCount =
        keyByteCount + RecordLimits.attributesByteCountMax + ObjectEncryption.byteCountMax + 3 * RecordLimits.nameByteCountMax
        + EmbeddedBytes.byteCountMax
    private static let partCount = Int(MetadataStateMachine.partCountMax)

    /// What the changes of an entry share: the parts that it handles at once, and the record of its request id or session.
    package static let entry: Self =
        part * PartLimits.entryCountMax + Self(reads: 8, writes: 4, bytes: 3 * ReadResult.byteCountMax) + sessions
    /// Loads the pages of sessions, and gives each call of the oldest page a record of its own.
    private static let sessions: Self =
        Self(
            reads: 2, steps: RecentCalls.pageCountMax, writes: 2,
            bytes: 2 * SessionPage.fullByteCount * RecentCalls.pageCountMax)
        + update * (3 * SessionPage.fullByteCount / 50)

    /// Reads a record without a user's data, and writes it.
    fileprivate static let update = Self(reads: 1, writes: 1, bytes: 4096)
    /// Finds a bucket, and keeps its counters, its quotas and the change feed.
    fileprivate static let bucket = Self(reads: 16, writes: 8, bytes: 16 << 10)
    fileprivate static let documents = Self(reads: 6, writes: 5, bytes: 8 << 20)
    fileprivate static let lookup = Self(reads: 5, bytes: 3 * recordByteCount)
    fileprivate static let rewrite: Self = bucket + lookup + Self(writes: 1, bytes: 2 * recordByteCount)
    /// Changes a version's record, which an allowance weighs before and after with its description.
    fileprivate static let edit: Self = rewrite + Self(bytes: recordByteCount + 2 * VersionBody.externalByteCountMax)
    /// Takes or releases a stored body, in files or in an outside store.
    fileprivate static let body = Self(reads: 8, writes: 6, bytes: 8 << 10)
    fileprivate static let part: Self = body + Self(steps: 1, writes: 2)
    /// Adds a version, removes one, or both. Its parts count for the entry, or wait for `TidyParts`.
    fileprivate static let version: Self = rewrite + body * 2 + Self(writes: 6, bytes: 5 * VersionBody.externalByteCountMax)
    fileprivate static let inlineBody = Self(reads: 1, writes: 1, bytes: 2 * (VersionBody.inlineByteCountMax + 4096))
    fileprivate static let partScan = Self(reads: 1, steps: partCount, bytes: 140 * partCount)
    fileprivate static let partList = Self(reads: 3, writes: 3, bytes: 128 * partCount + ExternalParts.byteCountMax)
    fileprivate static let lease: Self = update * 4 + (version + Self(steps: 1)) * Int(LeaseLimits.objectCountMax)
    /// For the operations that read the record of every bucket, in a cluster that has 10,000.
    fileprivate static let bucketScan = Self(reads: 1, steps: 10_000, bytes: 4 << 20)
}

// MARK: Objects

extension PutObject { var cost: OperationCost { .version + .inlineBody } }
extension DeleteObject { var cost: OperationCost { .version } }

extension RenameObject {
    var cost: OperationCost {
        let search = OperationCost(reads: 1, bytes: OperationCost.lookup.byteCount / 3)
        let keyCount = emptiedPrefix.isEmpty ? 0 : MetadataStateMachine.emptiedKeyCountMax
        return .version * 2 + .inlineBody + search * keyCount
    }
}

extension UpdateObjectMetadata { var cost: OperationCost { .edit } }
extension SetObjectAttributes { var cost: OperationCost { .version + .lookup + .inlineBody } }

extension ShareObject {
    var cost: OperationCost {
        let whole: OperationCost = .version * 2 + .inlineBody * 2
        return whole + OperationCost.part * Int(partCount)
    }
}

extension ReplaceBody {
    var cost: OperationCost {
        let manifest: OperationCost = .partList * 2
        return manifest + .version
    }
}

extension SetObjectTagging { var cost: OperationCost { .edit } }
extension SetObjectACL { var cost: OperationCost { .edit } }
extension SetObjectLock { var cost: OperationCost { .edit } }
extension RewrapKey { var cost: OperationCost { .rewrite } }
extension CheckObject { var cost: OperationCost { .bucket + .lookup } }
extension ReadObject { var cost: OperationCost { .bucket + .lookup + (withBody ? .partList : OperationCost()) } }

extension CheckEmpty {
    var cost: OperationCost { .bucket + .lookup + OperationCost(reads: 1, bytes: 4300) * Self.hiddenKeyCountMax }
}

extension ExpireObjects {
    var cost: OperationCost {
        let newer: Int = items.reduce(0) { $0 + Int($1.newerCount) + 1 }
        let search = OperationCost(steps: 1, bytes: OperationCost.lookup.byteCount / 3) * newer
        let removals: OperationCost = .version * (items.count + 1)
        return removals + search + .partScan * 2
    }
}

// MARK: Uploads

extension CreateMultipartUpload { var cost: OperationCost { .rewrite } }
extension PutPart { var cost: OperationCost { .version + .inlineBody } }
extension SharePart { var cost: OperationCost { .version + .lookup * 2 + .inlineBody } }

extension CompleteMultipartUpload {
    var cost: OperationCost {
        let named = OperationCost(reads: 1, bytes: 32) * parts.count
        let content: OperationCost = .partList * 2 + .inlineBody
        return named + content + .version + .partScan
    }
}

extension AbortMultipartUpload { var cost: OperationCost { .rewrite + .partScan } }

extension TidyParts {
    var cost: OperationCost {
        let tasks: OperationCost = .update * (6 * Self.taskCountMax)
        return tasks + .part * (PartLimits.stepCountMax + 1) + .partList * 3
    }
}

// MARK: Buckets

extension CreateBucket { var cost: OperationCost { .bucket + .documents } }

extension DeleteBucket {
    var cost: OperationCost {
        let uploads: OperationCost =
            (.rewrite + OperationCost(steps: 1)) * MetadataStateMachine.uploadsAbortedWithBucketCountMax
        let vanished: OperationCost = OperationCost(steps: 1, writes: 1, bytes: 3200) * Int(VanishedKeys.countMax + 1)
        return uploads + vanished + .documents + .partScan * 3
    }
}

extension SetBucketVersioning { var cost: OperationCost { .bucket } }
extension SetBucketLock { var cost: OperationCost { .bucket } }
extension SetBucketTagging { var cost: OperationCost { .rewrite } }
extension SetBucketDocument { var cost: OperationCost { .bucket + .documents } }

extension SetQuota {
    var cost: OperationCost {
        let records = OperationCost(reads: 1, steps: 1, bytes: 4096) * MetadataStateMachine.quotaRecordCountMax
        return records + .bucketScan + .bucket * OperationCost.bucketScan.stepCount
    }
}

// MARK: Coordination

extension GrantLease { var cost: OperationCost { .update * 8 } }
extension RevokeLease { var cost: OperationCost { .lease } }
extension ClaimLeases { var cost: OperationCost { .update * 2 } }

extension KeepLeases {
    var cost: OperationCost {
        let count: Int = 2 + confirmed.count + 8 * expired.count
        return .update * count + .lease * min(1, expired.count)
    }
}

extension AcknowledgeReleased {
    var cost: OperationCost {
        .rewrite + OperationCost(reads: 6, writes: 3, bytes: 2 * VersionBody.externalByteCountMax + 4096) * ids.count
    }
}

extension CountExternalBodies {
    var cost: OperationCost {
        let versions: OperationCost = (.lookup + OperationCost(steps: 1)) * 1000
        return versions + .bucketScan + .part * 11_000
    }
}

extension FenceRequest { var cost: OperationCost { .update * 7 + OperationCost(bytes: 4 * ReadResult.byteCountMax) } }
extension ForgetRequests {
    var cost: OperationCost {
        OperationCost(reads: 3, writes: 3, bytes: 2 * ReadResult.byteCountMax) * requests.count + .update
    }
}

// MARK: The cluster

extension ChangeAccess {
    var cost: OperationCost {
        OperationCost(reads: 3, writes: 3, bytes: 2 * AccessLimits.valueByteCountMax + 4096) * (changes.count + 1)
    }
}
extension TrimChanges { var cost: OperationCost { .update * 2 } }
extension SetCursor { var cost: OperationCost { .update * 2 + OperationCost(steps: 1, bytes: 256) * CursorLimits.countMax } }
extension PauseLifecycle { var cost: OperationCost { .update } }
extension CountMetadata { var cost: OperationCost { .update * 3 } }
extension NoteBackup { var cost: OperationCost { .update } }
extension MarkTime { var cost: OperationCost { .update } }
extension AbandonBodies { var cost: OperationCost { .update * (2 * ids.count) } }
extension RecoverBodies { var cost: OperationCost { .update * ids.count } }

extension OutsideChange {
    var cost: OperationCost {
        switch self {
        case .release(let copies), .expire(let copies, _), .forget(let copies, _): return .body * copies.count
        case .advanceJob:
            let page: OperationCost = (.part + .lookup) * MetadataStateMachine.jobPageCountMax
            return page + .partScan * 2
        case .register, .reserve, .renew, .discard, .placeDefault, .place, .finishMove, .beginReturn, .finishReturn, .lineage,
            .noteClaim, .amendPlace:
            return .body * 2
        }
    }
}
