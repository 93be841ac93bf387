import BodyIdentity
import MetadataState

/// The bytes as an operation in the log, as each record of the store, and as each key. What decodes survives being written again.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzState(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: data, count: count))
    if let operation = try? MetadataOperation(decoding: input.span) {
        let written = operation.encoded
        precondition((try? MetadataOperation(decoding: written.span)) == operation, "an operation reads the same again")
    }
    for type in fieldRecords { check(input, as: type) }
    checkRecords(input)
    checkHead(input.span.bytes)
    checkKey(input.span.bytes)
    return 0
}

private let fieldRecords: [any FieldRecord.Type] = [
    BodyCount.self, BodyMove.self, BodyPlace.self, BucketControls.self, BucketEncryption.self, BucketPlacement.self,
    CollectionRecord.self, CoordinationState.self, CopyRecord.self, DefaultRetention.self, ExternalReference.self,
    KeySamples.self, LastBackup.self, LeaseAnswer.self, LeaseClock.self, LeaseQuestion.self, LeaseRecord.self,
    LeaseReference.self, LeaseTime.self, LeasedObject.self, LifecycleConfiguration.self, LifecycleFilter.self,
    LifecyclePlace.self, LifecycleProgress.self, LifecycleRule.self, LifecycleState.self, LifecycleTotals.self,
    LifecycleTransition.self, LineageChange.self, LockRelease.self, MetadataReply.self, MetadataUse.self, MoveJob.self,
    ObjectChecksum.self, ObjectEncryption.self, ObjectLock.self, ObjectProtection.self, ObjectVersionID.self, OtherLineage.self,
    OutsideClaim.self, OutsideCopy.self, OutsideID.self, OutsideLineages.self, OutsideState.self, OutsideStoreRecord.self,
    PartList.self, PartTask.self, Quota.self, QuotaRecord.self, ReadResult.self, ReleaseQueue.self, ReleasedBody.self,
    RequestAttempt.self, RequestRecord.self, RequestUse.self, ResourceTag.self, Retention.self, TimeMark.self, WrappedKey.self,
]

private func check<Record: FieldRecord>(_ input: [UInt8], as type: Record.Type) { check(input, Record.decode) { $0.encode() } }

private func check<Record: Equatable>(
    _ input: [UInt8], _ decode: (RawSpan) throws(RecordDamage) -> Record, _ encode: (Record) -> [UInt8]
) {
    guard let record = try? decode(input.span.bytes) else { return }
    let written = encode(record)
    precondition((try? decode(written.span.bytes)) == record, "\(Record.self) reads the same again")
}

private func checkRecords(_ input: [UInt8]) {
    check(input, AbandonedRecord.decode) { $0.encode() }
    check(input, AccessStateRecord.decode) { $0.encode() }
    check(input, AppliedRecord.decode) { $0.encode() }
    check(input, BodyReference.decode) { $0.encode() }
    check(input, BucketCounters.decode) { $0.encode() }
    check(input, BucketDocuments.decode) { $0.encode() }
    check(input, BucketRecord.decode) { $0.encode() }
    check(input, BucketTagsRecord.decode) { $0.encode() }
    check(input, ChangeHistory.decode) { $0.encode() }
    check(input, ChangeRecord.decode) { $0.encode() }
    _ = try? StoredChanges.decode(input.span.bytes, endingAt: CommitPosition(index: 1, offset: 0))
    check(input, CompletedRecord.decode) { $0.encode() }
    check(input, CursorRecord.decode) { $0.encode() }
    check(input, FormatRecord.decode) { $0.encode() }
    check(input, ManifestRecord.decode) { $0.encode() }
    check(input, NextBucketRecord.decode) { $0.encode() }
    check(input, NullIndexRecord.decode) { $0.encode() }
    check(input, PartRecord.decode) { $0.encode() }
    check(input, UploadRecord.decode) { $0.encode() }
    check(input, VersionRecord.decode) { $0.encode() }
    check(input, AccessRecord.decode, AccessRecord.encode)
    InternalRecords.check(input)
}

/// Listings read single fields of a version without decoding the rest.
private func checkHead(_ bytes: RawSpan) {
    guard let head = try? VersionRecordHead.decode(bytes) else { return }
    let (owner, body) = (try? head.owner(in: bytes), head.bodyID(in: bytes))
    _ = (try? head.storageClass(in: bytes), head.stamp(in: bytes), head.writtenMilliseconds(in: bytes))
    guard let record = try? VersionRecord.decode(bytes) else { return }
    precondition(record.owner == owner && record.bodyID == body, "the head agrees with the record")
}

private func checkKey(_ key: RawSpan) {
    _ = (KeySchema.bucketID(in: key), KeySchema.objectKey(in: key), KeySchema.versionPosition(in: key))
    _ = (KeySchema.uploadID(in: key), KeySchema.changePosition(in: key), KeySchema.part(in: key), KeySchema.bodyID(in: key))
}
