/// A reply in a `RequestRecord`.
extension MetadataReply: FieldRecord {
    private enum Code: UInt8 {
        case done, put, deleted, uploadCreated, number, read, putWithLongTag
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .done: bytes.append(Code.done.rawValue)
        case .put(let put):
            bytes.append((put.etag.isLong ? Code.putWithLongTag : Code.put).rawValue)
            put.versionID.append(to: &bytes)
            bytes.append(addingCapacity: 34) { room in
                room.appendLittleEndian(put.etag.high)
                room.appendLittleEndian(put.etag.low)
                room.appendLittleEndian(put.etag.partCount)
                room.appendLittleEndian(put.size)
                room.appendLittleEndian(put.lastModifiedMilliseconds)
            }
            bytes.appendOptional(put.checksum)
            bytes.append(put.bucketVersioning.rawValue)
            bytes.appendLittleEndian(put.revision)
            if put.etag.isLong { put.etag.appendTail(to: &bytes) }
        case .deleted(let deleted):
            bytes.append(Code.deleted.rawValue)
            bytes.appendOptional(deleted.versionID)
            bytes.appendFlag(deleted.isDeleteMarker)
            bytes.appendLittleEndian(deleted.revision)
        case .uploadCreated(let upload):
            bytes.append(Code.uploadCreated.rawValue)
            upload.position.append(to: &bytes)
        case .number(let number):
            bytes.append(Code.number.rawValue)
            bytes.appendLittleEndian(number)
        case .read(let result):
            bytes.append(Code.read.rawValue)
            bytes.appendOptional(result)
        }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        let code: Code = try reader.readCode(bytes)
        switch code {
        case .done: self = .done
        case .put, .putWithLongTag:
            var put = try PutObjectResult(
                versionID: ObjectVersionID(&reader, bytes),
                etag: EntityTag(
                    high: reader.readUInt64(bytes), low: reader.readUInt64(bytes), partCount: reader.readUInt16(bytes)),
                size: reader.readUInt64(bytes), lastModifiedMilliseconds: reader.readUInt64(bytes),
                checksum: reader.readOptional(bytes), bucketVersioning: reader.readCode(bytes),
                revision: reader.readUInt64(bytes))
            if code == .putWithLongTag { try put.etag.readTail(&reader, bytes) }
            self = .put(put)
        case .deleted:
            self = try .deleted(
                DeleteObjectResult(
                    versionID: reader.readOptional(bytes), isDeleteMarker: reader.readFlag(bytes),
                    revision: reader.readUInt64(bytes)))
        case .uploadCreated: self = .uploadCreated(UploadID(position: try CommitPosition(&reader, bytes)))
        case .number: self = .number(try reader.readUInt64(bytes))
        case .read: self = .read(try reader.readOptional(bytes))
        }
    }
}

extension CommitPosition: FieldRecord {
    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(index)
        bytes.appendLittleEndian(offset)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(index: reader.readUInt64(bytes), offset: reader.readUInt32(bytes))
    }
}

extension ObjectVersionID: FieldRecord {
    package func append(to bytes: inout [UInt8]) {
        if case .version(let position) = self { bytes.appendOptional(position) } else { bytes.append(0) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        self = try reader.readOptional(bytes).map(Self.version) ?? .null
    }
}
