package import BodyIdentity
import Checksum
import KeyValueStore

/// Whether the server's keys open a wrapped data key.
package enum KeyVerdict: Hashable, Sendable {
    case opens
    case fails(reason: String)
    /// The library has no keys, and no server has a client's.
    case untried

    /// Whether a restore takes the running state's wrapping of a data key in place of the saved one. It does even if both work,
    /// because an operator who has rewrapped is about to retire the old key.
    package static func prefers(running: KeyVerdict, to saved: KeyVerdict) -> Bool { running == .opens || saved != .opens }
}

/// What a restore has to do so that the node's master keys open the saved state.
package struct MasterKeyFinding: Sendable {
    /// Of the saved state.
    package var changes: [AccessChange] = []
    /// The master keys that a new data directory must get.
    package var recovered: [String] = []
    /// Why the users' access keys would not work, in whole sentences.
    package var problem: String?

    package init() {}
}

/// Tries the server's keys for one restore.
package protocol KeyProbe: Sendable {
    /// Comes before the verdicts.
    ///
    /// - Parameter carried: the sealed master key in the file.
    func unlock(_ saved: AccessRecords, replacing running: AccessRecords?, carried: [UInt8]?) async -> MasterKeyFinding
    /// - Parameter records: those of the restored state, which hold the built-in keys. They are the same in every call.
    func verdict(on key: WrappedKey, with records: AccessRecords) async -> KeyVerdict
}

/// An encrypted version or upload.
package struct EncryptedContent: Sendable {
    /// Equal only for the same ciphertext, and so for the same data key, under any name and in any state.
    package enum Identity: Hashable, Sendable {
        /// See `MetadataReader.original`.
        case body(BodyID)
        case inline(hash: UInt64, EntityTag)
        case upload(key: [UInt8], initiatedMilliseconds: UInt64)
    }

    /// An upload also has that of its first stored part, which it passes on to its version.
    package var identities: Set<Identity>
    package var key: WrappedKey
    /// For reports. Part 0 stands for a whole upload.
    package var object: LostObject
}

extension MetadataReader {
    /// What this state has in the place of a finding, which may come from another state.
    package func encryptedContent(at place: RewrapKey) throws(MetadataReadError) -> EncryptedContent? {
        guard let bucket = try bucket(named: place.bucket.name) else { return nil }
        if place.isUpload { return try encryptedUpload(at: place, in: bucket.id) }
        let key = KeySchema.version(bucket.id, place.key.bytes, place.position)
        guard let version = try record(key, in: KeySchema.objects, VersionRecord.decode),
            let encryption = version.protection?.encryption
        else { return nil }
        var body = version.bodyID
        if version.flags.contains(.hasManifest) {
            body = try manifest(at: key)?.parts.compactMap(\.record.storedBodyID)
                .first
        }
        var identity = EncryptedContent.Identity.inline(hash: version.bodyHash, version.etag)
        if let body { identity = .body(try original(of: body)) }
        let object = LostObject(
            bucket: place.bucket.name, key: place.key, kind: .version(version.flags.versionID(at: place.position)),
            size: version.size, modifiedMilliseconds: version.modifiedMilliseconds)
        return EncryptedContent(identities: [identity], key: encryption.key, object: object)
    }

    private func encryptedUpload(at place: RewrapKey, in bucket: BucketID) throws(MetadataReadError) -> EncryptedContent? {
        let id = UploadID(position: place.position)
        let key = KeySchema.upload(bucket, place.key.bytes, id)
        guard let upload = try record(key, in: KeySchema.uploads, UploadRecord.decode),
            let encryption = upload.protection?.encryption
        else { return nil }
        var identities: Set<EncryptedContent.Identity> = [
            .upload(key: key, initiatedMilliseconds: upload.initiatedMilliseconds)
        ]
        var parts = try cursor(in: KeySchema.parts, from: KeySchema.part(id, 0), to: KeySchema.part(id, .max))
        while parts.isValid, identities.count == 1 {
            if let body = try parts.decodeValue(PartRecord.decode).storedBodyID {
                identities.insert(.body(try original(of: body)))
            }
            try parts.step()
        }
        let object = LostObject(
            bucket: place.bucket.name, key: place.key, kind: .part(id, number: 0), size: 0,
            modifiedMilliseconds: upload.initiatedMilliseconds)
        return EncryptedContent(identities: identities, key: encryption.key, object: object)
    }

    /// This state's access records, plus the sealing keys of the running state as retired keys. The master key that opens this
    /// state's own may be gone, and a rewrapped data key may need a newer one.
    package func accessRecords(
        keepingKeysOf running: AccessRecords?
    ) throws(MetadataReadError) -> (records: AccessRecords, added: [AccessChange]) {
        var records = try AccessRecords(self)
        guard let running, let versions = running.versions else { return (records, []) }
        let added: [AccessChange] = running.sealedKeys.subtracting(records.sealedKeys).map { value in
            let name = RecordHash.contribution(KeySchema.system, KeySchema.accessState, value).low.hexadecimal
            return AccessChange(key: AccessRecords.retiredKeyPrefix + name, value: value)
        }
        records.apply(AccessUpdate(versions: versions, changes: added))
        return (records, added)
    }
}

extension AccessRecords {
    package static let sealingKeyName = "sealing-key"
    package static let retiredKeyPrefix = "retired-sealing-key/"

    /// The current sealing key and the retired ones.
    package var sealingRecords: [(name: String, value: [UInt8])] {
        var records = self[Self.sealingKeyName].map { [(name: Self.sealingKeyName, value: $0)] } ?? []
        forEach(withPrefix: Self.retiredKeyPrefix) { records.append(($0, $1)) }
        return records
    }

    package var accessKeyIDs: [String] {
        var ids: [String] = []
        forEach(withPrefix: "key/") { name, _ in ids.append(String(name.drop { $0 != "/" }.dropFirst())) }
        return ids
    }

    fileprivate var sealedKeys: Set<[UInt8]> { Set(sealingRecords.map { $0.value }) }
}
