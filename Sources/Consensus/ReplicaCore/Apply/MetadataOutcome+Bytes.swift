package import MetadataState

/// The bytes of an outcome within a result record (docs/formats/replicated-state.md).
package enum OutcomeCode {
    package static let change: UInt8 = 0
    package static let batch: UInt8 = 1

    package static let done: UInt8 = 0
    package static let put: UInt8 = 1
    package static let deleted: UInt8 = 2
    package static let uploadCreated: UInt8 = 3
    /// A revision follows, and then the put, the deletion or the refusal that it belongs to.
    package static let revised: UInt8 = 4
    package static let number: UInt8 = 5
    package static let read: UInt8 = 6
    /// A refusal, in place of a reply.
    package static let refused: UInt8 = 255

    package static let noVersion: UInt8 = 0
    package static let nullVersion: UInt8 = 1
    package static let numberedVersion: UInt8 = 2

    static let detailByteCountMax = 1 << 16
    static let digestByteCountMax = 64
    /// The revision, the code, the version, the fixed fields, the tail of a long tag, and a checksum without its digest.
    static let putByteCountMax: Int = 9 + 1 + 13 + 35 + 17 + 3

    /// Each error code with its number; a number is never used for another one.
    package static let errors: [(code: EngineError.Code, number: UInt8)] = [
        (.noSuchBucket, 1), (.bucketAlreadyExists, 2), (.bucketAlreadyOwnedByYou, 3), (.bucketNotEmpty, 4), (.noSuchKey, 5),
        (.noSuchVersion, 6), (.deleteMarker, 7), (.noSuchUpload, 8), (.accessDenied, 9), (.preconditionFailed, 10),
        (.invalidPart, 11), (.invalidPartOrder, 12), (.entityTooSmall, 13), (.checksumMismatch, 14), (.invalidArgument, 15),
        (.keyTooLong, 16), (.invalidKey, 17), (.limitExceeded, 18), (.corruption, 19), (.ioError, 20), (.noSpace, 21),
        (.unavailable, 22), (.unknownOutcome, 23), (.staleRead, 24), (.timeout, 25),
        (.accessChanged, 26), (.rolledBack, 27), (.idempotencyMismatch, 28), (.objectLocked, 29), (.lockNotEnabled, 30),
        (.invalidBucketState, 31), (.quotaExceeded, 32), (.noSuchLease, 33), (.repeatedRequest, 34),
    ]

    static func number(of code: EngineError.Code) -> UInt8 {
        guard let entry = errors.first(where: { $0.code == code }) else {
            preconditionFailure("an error code without a number")
        }
        return entry.number
    }
}

extension [UInt8] {
    mutating func append(_ outcome: MetadataOutcome) {
        switch outcome {
        case .change(let result):
            append(OutcomeCode.change)
            append(result)
        case .batch(let results):
            append(OutcomeCode.batch)
            appendLittleEndian(UInt32(results.count))
            for result in results { append(result) }
        }
    }

    private mutating func append(_ result: Result<MetadataReply, EngineError>) {
        switch result {
        case .success(.done): append(OutcomeCode.done)
        case .success(.put(let put)): append(put)
        case .success(.deleted(let deleted)):
            if deleted.revision != 0 { append(revision: deleted.revision) }
            append(OutcomeCode.deleted)
            append(deleted.versionID)
            append(deleted.isDeleteMarker ? 1 : 0)
        case .success(.uploadCreated(let upload)):
            append(OutcomeCode.uploadCreated)
            append(upload.position)
        case .success(.number(let number)):
            append(OutcomeCode.number)
            appendLittleEndian(number)
        case .success(.read(let read)):
            append(OutcomeCode.read)
            appendBlob(read?.encode() ?? [])
        case .failure(let error):
            if let revision = error.revision { append(revision: revision) }
            append(OutcomeCode.refused)
            append(error)
        }
    }

    private mutating func append(revision: UInt64) {
        append(addingCapacity: 9) { room in
            room.append(OutcomeCode.revised)
            room.appendLittleEndian(revision)
        }
    }

    private mutating func append(_ result: PutObjectResult) {
        append(addingCapacity: OutcomeCode.putByteCountMax + (result.checksum?.digest.count ?? 0)) { room in
            if result.revision != 0 {
                room.append(OutcomeCode.revised)
                room.appendLittleEndian(result.revision)
            }
            room.append(OutcomeCode.put)
            switch result.versionID {
            case .null: room.append(OutcomeCode.nullVersion)
            case .version(let position):
                room.append(OutcomeCode.numberedVersion)
                room.appendLittleEndian(position.index)
                room.appendLittleEndian(position.offset)
            }
            room.appendLittleEndian(result.etag.high)
            room.appendLittleEndian(result.etag.low)
            room.appendLittleEndian(result.etag.partCount)
            room.appendLittleEndian(result.size)
            room.appendLittleEndian(result.lastModifiedMilliseconds)
            room.append(result.bucketVersioning.rawValue)
            if result.etag.isLong {
                room.append(EntityTag.tailMark)
                room.appendLittleEndian(result.etag.tailHigh)
                room.appendLittleEndian(result.etag.tailLow)
            }
            room.append(result.checksum?.algorithm.rawValue ?? 0)
            if let checksum = result.checksum {
                room.append(checksum.kind.rawValue)
                room.append(UInt8(checksum.digest.count))
                room.append(copying: checksum.digest.span)
            }
        }
    }

    private mutating func append(_ error: EngineError) {
        append(OutcomeCode.number(of: error.code))
        appendBlob(Array(error.detail.utf8.prefix(OutcomeCode.detailByteCountMax)))
        append(error.deleteMarker)
        guard let milliseconds = error.lastModifiedMilliseconds else { return append(0) }
        append(1)
        appendLittleEndian(milliseconds)
    }

    private mutating func append(_ version: ObjectVersionID?) {
        switch version {
        case nil: append(OutcomeCode.noVersion)
        case .null?: append(OutcomeCode.nullVersion)
        case .version(let position)?:
            append(OutcomeCode.numberedVersion)
            append(position)
        }
    }

    private mutating func append(_ position: CommitPosition) {
        appendLittleEndian(position.index)
        appendLittleEndian(position.offset)
    }
}

extension BytesReader {
    mutating func readOutcome() throws(DecodingFault) -> MetadataOutcome {
        switch try readUInt8() {
        case OutcomeCode.change: return .change(try readResult())
        case OutcomeCode.batch:
            let count = try readCount32("results", max: MetadataOperation.batchCountMax, elementByteCountMin: 1)
            var results: [Result<MetadataReply, EngineError>] = []
            results.reserveCapacity(count)
            for _ in 0..<count { results.append(try readResult()) }
            return .batch(results)
        case let code: throw .unknownCode(field: "outcome", code: UInt64(code))
        }
    }

    private mutating func readResult() throws(DecodingFault) -> Result<MetadataReply, EngineError> {
        let code = try readUInt8()
        guard code == OutcomeCode.revised else { return try readResult(code) }
        let revision = try readUInt64()
        switch try readResult(readUInt8()) {
        case .success(.put(var put)) where revision != 0:
            put.revision = revision
            return .success(.put(put))
        case .success(.deleted(var deleted)) where revision != 0:
            deleted.revision = revision
            return .success(.deleted(deleted))
        case .failure(var error):
            error.revision = revision
            return .failure(error)
        default: throw .invalid(field: "revision")
        }
    }

    private mutating func readResult(_ code: UInt8) throws(DecodingFault) -> Result<MetadataReply, EngineError> {
        switch code {
        case OutcomeCode.done: return .success(.done)
        case OutcomeCode.put: return .success(.put(try readPut()))
        case OutcomeCode.deleted:
            let version = try readVersionID()
            return .success(.deleted(DeleteObjectResult(versionID: version, isDeleteMarker: try readBool("delete marker"))))
        case OutcomeCode.uploadCreated: return .success(.uploadCreated(UploadID(position: try readPosition())))
        case OutcomeCode.number: return .success(.number(try readUInt64()))
        case OutcomeCode.read:
            let bytes = try readBlob("read", max: 2 * ReadResult.byteCountMax)
            do { return .success(.read(try ReadResult(document: bytes))) } catch { throw .invalid(field: "read") }
        case OutcomeCode.refused: return .failure(try readError())
        case let code: throw .unknownCode(field: "reply", code: UInt64(code))
        }
    }

    private mutating func readPut() throws(DecodingFault) -> PutObjectResult {
        guard let version = try readVersionID() else { throw .invalid(field: "version") }
        var etag = EntityTag(high: try readUInt64(), low: try readUInt64(), partCount: try readUInt16())
        let size = try readUInt64()
        let modified = try readUInt64()
        let versioningCode = try readUInt8()
        guard let versioning = BucketVersioning(rawValue: versioningCode) else {
            throw .unknownCode(field: "versioning", code: UInt64(versioningCode))
        }
        var code = try readUInt8()
        if code == EntityTag.tailMark {
            try etag.lengthen(readUInt64(), readUInt64())
            code = try readUInt8()
        }
        return PutObjectResult(
            versionID: version, etag: etag, size: size, lastModifiedMilliseconds: modified, checksum: try readChecksum(code),
            bucketVersioning: versioning)
    }

    private mutating func readChecksum(_ code: UInt8) throws(DecodingFault) -> ObjectChecksum? {
        guard code != 0 else { return nil }
        guard let algorithm = ChecksumAlgorithm(rawValue: code) else {
            throw .unknownCode(field: "checksum", code: UInt64(code))
        }
        let kindCode = try readUInt8()
        guard let kind = ObjectChecksum.Kind(rawValue: kindCode) else {
            throw .unknownCode(field: "checksum kind", code: UInt64(kindCode))
        }
        let count = Int(try readUInt8())
        guard count <= OutcomeCode.digestByteCountMax else { throw .tooMany(field: "checksum", count: count) }
        return ObjectChecksum(algorithm: algorithm, kind: kind, digest: try readBytes(count))
    }

    private mutating func readError() throws(DecodingFault) -> EngineError {
        let number = try readUInt8()
        guard let entry = OutcomeCode.errors.first(where: { $0.number == number }) else {
            throw .unknownCode(field: "error", code: UInt64(number))
        }
        let detail = try readBlob("detail", max: OutcomeCode.detailByteCountMax)
        let deleteMarker = try readVersionID()
        let hasTime = try readBool("last modified")
        return EngineError(
            entry.code, String(decoding: detail, as: UTF8.self), deleteMarker: deleteMarker,
            lastModifiedMilliseconds: hasTime ? try readUInt64() : nil)
    }

    private mutating func readVersionID() throws(DecodingFault) -> ObjectVersionID? {
        switch try readUInt8() {
        case OutcomeCode.noVersion: return nil
        case OutcomeCode.nullVersion: return .null
        case OutcomeCode.numberedVersion: return .version(try readPosition())
        case let code: throw .unknownCode(field: "version", code: UInt64(code))
        }
    }

    private mutating func readPosition() throws(DecodingFault) -> CommitPosition {
        CommitPosition(index: try readUInt64(), offset: try readUInt32())
    }
}
