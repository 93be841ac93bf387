/// How much work on parts one log entry does, from cluster version 14 on. These are rules of the state machine, so another
/// value needs another cluster version.
package enum PartLimits {
    /// A version with more parts keeps them in a `PartList`. An entry may have to copy a thousand manifests of this size.
    package static let unlistedCountMax = 16
    /// The parts that a client's entry shares, releases or queues itself. It leaves the others to a `PartTask`.
    package static let entryCountMax = 64
    /// The parts of one `TidyParts`.
    package static let stepCountMax = 500
}

/// The value of "part-list/" + id. A part list is a manifest that is stored apart from its versions, so that renaming or deleting
/// one changes only this record. It holds one reference to each of its bodies, however many versions link to it.
package struct PartList: FieldRecord {
    /// 0: a `PartTask` is releasing the bodies.
    package var versionCount: UInt64
    package var partCount: UInt16
    /// The canonical id of the bucket's owner.
    package var account: String

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(versionCount)
        bytes.appendLittleEndian(partCount)
        bytes.appendField(account)
    }
}

extension PartList {
    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(
            versionCount: reader.readUInt64(bytes), partCount: reader.readUInt16(bytes), account: reader.readText(bytes))
    }
}

/// Takes the place of a version's manifest.
struct ManifestLink {
    static let layoutVersion: UInt8 = 2

    /// See `ManifestRecord.upload`.
    var upload: UploadID
    let list: UploadID

    func encode() -> [UInt8] {
        var bytes = [Self.layoutVersion]
        upload.position.append(to: &bytes)
        list.position.append(to: &bytes)
        return bytes
    }
}

/// What `manifests` has under a version's key.
enum StoredManifest {
    case whole(ManifestRecord)
    case link(ManifestLink)

    var list: UploadID? { if case .link(let link) = self { link.list } else { nil } }

    var upload: UploadID {
        switch self {
        case .whole(let manifest): manifest.upload
        case .link(let link): link.upload
        }
    }

    static func decode(_ bytes: RawSpan) throws(RecordDamage) -> StoredManifest {
        var reader = RecordReader("ManifestRecord")
        guard try reader.readUInt8(bytes) == ManifestLink.layoutVersion else { return .whole(try ManifestRecord.decode(bytes)) }
        let upload = UploadID(position: try CommitPosition(&reader, bytes))
        let list = UploadID(position: try CommitPosition(&reader, bytes))
        try reader.expectEnd(bytes)
        return .link(ManifestLink(upload: upload, list: list))
    }
}
