import KeyValueStore
import MetadataState

/// Estimates how long an operation takes to apply, for `WorkGate`.
///
/// A declared cost is that of the worst state. Where the usual state is far cheaper, this looks at the present one. The state may
/// change before the entry is applied, so such operations still count for a sixteenth of their worst case.
struct WorkEstimate {
    private static let bytesPerMicrosecond = 256
    private static let discountMax = 16
    /// The caller may be an event loop.
    private static let lookupCountMax = 32
    /// The declared costs of single changes are for limits that few of them come near.
    private static let singleMicrosecondsMax = WorkGates.logMicroseconds / 8

    let publication: EnginePublication

    func microseconds(of payload: MetadataOperation.Payload) -> Int {
        var (cost, reads) = (OperationCost(), [ReadObject]())
        for change in payload.changes {
            if case .checkEmpty(let check) = change, isUnversioned(check.bucket) {
                cost = cost + OperationCost(reads: change.cost.readCount / Self.discountMax)
                continue
            }
            guard case .readObject(let read) = change else {
                cost = cost + change.cost
                continue
            }
            reads.append(read)
            cost = cost + ReadObject(bucket: read.bucket, key: read.key, withBody: false).change.cost
        }
        let declared: Int = (cost.readCount + cost.writeCount + cost.stepCount) / 2 + cost.byteCount / (16 << 10)
        let carried: Int = (payload.approximateByteCount + byteCount(of: reads, in: payload)) / Self.bytesPerMicrosecond
        guard case .change(let change) = payload else { return declared + carried }
        return microseconds(of: change, declared: declared) + carried
    }

    private func microseconds(of change: MetadataChange, declared: Int) -> Int {
        let worst = min(declared, Self.singleMicrosecondsMax)
        let least = worst / Self.discountMax
        switch change {
        case .revokeLease(let request):
            let count = look { reader throws(MetadataReadError) -> UInt64 in
                try reader.metadata.lease(request.lease.id)?.objectCount ?? 0
            }
            guard let count else { return worst }
            return max(least, declared * Int(count) / Int(LeaseLimits.objectCountMax))
        case .completeMultipartUpload(let request): return hasFewParts(request.upload.uploadID) ? least : worst
        case .abortMultipartUpload(let upload): return hasFewParts(upload.uploadID) ? least : worst
        // Every node also has to load all of the bucket's documents again.
        case .setBucketDocument: return Self.singleMicrosecondsMax
        default: return worst
        }
    }

    private func isUnversioned(_ bucket: BucketReference) -> Bool {
        let answer = look { reader throws(MetadataReadError) -> Bool in
            try reader.bucket(named: bucket.name)?.versioning == .unversioned
        }
        return answer == true
    }

    private func hasFewParts(_ upload: UploadID) -> Bool {
        let hasMore = look { reader throws(MetadataReadError) -> Bool in
            let cursor = try reader.metadata.cursor(
                in: KeySchema.parts, from: KeySchema.part(upload, 256), to: KeySchema.part(upload, .max))
            return cursor.isValid
        }
        return hasMore == false
    }

    private func byteCount(of reads: [ReadObject], in payload: MetadataOperation.Payload) -> Int {
        if reads.isEmpty { return 0 }
        // Results that go through the log are also stored for retries, by the node's session and by the request id.
        let copyCount = payload.onlyReads ? 1 : 3
        guard reads.count <= Self.lookupCountMax else { return copyCount * ReadResult.byteCountMax }
        // A transaction may read what it has just put.
        let ownByteCount = payload.changes.reduce(0) { max($0, $1.inlineByteCount) }
        var total = 0
        for read in reads { total += (4 << 10) + (read.withBody ? max(ownByteCount, bodyByteCount(of: read)) : 0) }
        return max(copyCount * min(total, ReadResult.byteCountMax), ReadResult.byteCountMax / Self.discountMax)
    }

    private func bodyByteCount(of read: ReadObject) -> Int {
        guard read.versionID == nil else { return VersionBody.inlineByteCountMax }
        let found = look { reader throws(MetadataReadError) -> Int in
            guard let bucket = try reader.bucket(named: read.bucket.name),
                let record = try reader.metadata.newest(of: read.key, in: bucket)?.record
            else { return 0 }
            guard record.flags.contains(.isExternal) else { return record.flags.contains(.hasInline) ? Int(record.size) : 0 }
            let partCount = record.flags.contains(.hasManifest) ? Int(record.etag.partCount) : 1
            return partCount * VersionBody.externalByteCountMax
        }
        // Reading from the disk takes about as long as copying the largest body.
        return found ?? VersionBody.inlineByteCountMax
    }

    /// - Returns: nil if the answer is not in memory.
    private func look<Value>(_ body: (EngineReader) throws(MetadataReadError) -> Value) -> Value? {
        try? publication.view().readFromMemory(body)
    }
}
