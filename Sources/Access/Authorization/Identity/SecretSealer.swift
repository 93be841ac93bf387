package import Crypto
package import MetadataState
import Synchronization
import TextFormats

/// Encrypts the secret keys of users and the tokens of sessions.
///
/// They are sealed by a key that is in the replicated state itself, sealed by a master key, which is not: whoever gets a copy of the state
/// alone opens nothing, and a new master key changes one record.
package final class SecretSealer: Sendable {
    /// Of the access record that holds the state's key: a box for each master key that opens it, so that nodes of which some have only
    /// the new one and others only the old one go on together while it is changed.
    static let recordKey = AccessRecords.sealingKeyName
    /// Of records like it that hold earlier keys. They open no secrets of users, but encrypted objects may still depend on them.
    private static let retiredPrefix = AccessRecords.retiredKeyPrefix
    /// Nonce, key and tag.
    private static let boxByteCount = 12 + 32 + 16

    private let masterKeys: [SymmetricKey]
    private let opened = Mutex<(record: [UInt8], key: SymmetricKey)?>(nil)

    /// - Parameter secrets: from which master keys are derived; the first is the present one, the others are earlier ones.
    package init(masterSecrets secrets: [String]) {
        masterKeys = secrets.map { secret in
            HKDF<SHA256>.deriveKey(
                inputKeyMaterial: SymmetricKey(data: Array(secret.utf8)), info: Array("rustfs-metadata/master/1".utf8),
                outputByteCount: 32)
        }
    }

    var hasMasterKey: Bool { !masterKeys.isEmpty }

    /// The state's key; nil: it has none yet.
    /// - Throws: if no master key opens it.
    func key(in records: AccessRecords) throws(S3Error) -> SymmetricKey? {
        guard let record = records[Self.recordKey] else { return nil }
        if let key = opened.withLock({ $0?.record == record ? $0?.key : nil }) { return key }
        guard let bytes = boxes(of: record).lazy.compactMap({ $0.content }).first else { throw .masterKeyMissing }
        let key = SymmetricKey(data: bytes)
        opened.withLock { $0 = (record, key) }
        return key
    }

    /// The state's key, to seal something new by it.
    /// - Throws: `.masterKeyMissing` if this node has no master key, or none that opens the key that is there.
    func keyToSeal(in records: AccessRecords) throws(S3Error) -> SealingKey {
        guard let key = try key(in: records) else { return try newKey() }
        return isUpToDate(records[Self.recordKey] ?? []) ? SealingKey(key: key) : try sealed(key)
    }

    /// False if a node with another master key has sealed the state's key, or the state is from an older backup.
    func currentKeyOpens(_ records: AccessRecords) -> Bool {
        records[Self.recordKey].map { boxes(of: $0).contains { $0.keyIndex == 0 } } ?? true
    }

    /// Those that a master key of this node opens.
    func retiredKeys(in records: AccessRecords) -> [SealingKey] {
        var keys: [SealingKey] = []
        records.forEach(withPrefix: Self.retiredPrefix) { name, stored in
            guard let bytes = boxes(of: stored).compactMap({ $0.content }).first else { return }
            let key = SymmetricKey(data: bytes)
            keys.append(
                SealingKey(key: key, change: isUpToDate(stored) ? nil : AccessChange(key: name, value: record(of: key))))
        }
        return keys
    }

    /// The current and the retired keys that a master key of this node opens.
    package func allKeys(in records: AccessRecords) -> [SymmetricKey] {
        [try? key(in: records)].compactMap { $0 } + retiredKeys(in: records).map(\.key)
    }

    /// Keeps the record of a key, whether or not anybody can open it now.
    static func retiring(_ record: [UInt8]) -> AccessChange {
        let name = String(decoding: Hexadecimal.encode(SHA256.hash(data: record).prefix(8)), as: UTF8.self)
        return AccessChange(key: retiredPrefix + name, value: record)
    }

    /// One that seals nothing yet.
    func newKey() throws(S3Error) -> SealingKey { try sealed(SymmetricKey(size: .bits256)) }

    private func sealed(_ key: SymmetricKey) throws(S3Error) -> SealingKey {
        guard hasMasterKey else { throw .masterKeyMissing }
        return SealingKey(key: key, change: AccessChange(key: Self.recordKey, value: record(of: key)))
    }

    func record(of key: SymmetricKey) -> [UInt8] {
        let bytes = unsafe key.withUnsafeBytes { unsafe Array($0) }
        return masterKeys.flatMap { Self.seal(bytes, with: $0, boundTo: Self.recordKey) }
    }

    private func isUpToDate(_ record: [UInt8]) -> Bool {
        let boxes = boxes(of: record)
        // A node that lacks the key which the others put first must not take it away: the operator may keep only that one.
        guard let first = boxes.first?.keyIndex else { return boxes.contains { $0.keyIndex == 0 } }
        return first == 0 && boxes.allSatisfy { $0.keyIndex != nil }
    }

    /// The boxes of the record, and which master key opens each.
    func boxes(of record: [UInt8]) -> [(keyIndex: Int?, content: [UInt8]?)] {
        stride(from: 0, to: record.count, by: Self.boxByteCount).map { start in
            let box = Array(record[start..<min(start + Self.boxByteCount, record.count)])
            for (index, masterKey) in masterKeys.enumerated() {
                if let content = Self.open(box, with: masterKey, boundTo: Self.recordKey) { return (index, content) }
            }
            return (nil, nil)
        }
    }

    /// - Parameter context: without it the text does not open again, so that none can be put in another's place.
    package static func seal(_ bytes: [UInt8], with key: SymmetricKey, boundTo context: String) -> [UInt8] {
        guard let box = try? AES.GCM.seal(bytes, using: key, authenticating: Array(context.utf8)), let combined = box.combined
        else { preconditionFailure("a key of 256 bits seals whatever is shorter than 64 GiB") }
        return Array(combined)
    }

    package static func open(_ sealed: [UInt8], with key: SymmetricKey, boundTo context: String) -> [UInt8]? {
        guard let box = try? AES.GCM.SealedBox(combined: sealed) else { return nil }
        return (try? AES.GCM.open(box, using: key, authenticating: Array(context.utf8))).map { Array($0) }
    }
}

/// The key by which a state seals secrets.
struct SealingKey {
    var key: SymmetricKey
    /// The record of the key, which has to be written with what it seals: there is none yet, the present master key opens no box of it, or
    /// it has a box for a master key that this node does not have.
    var change: AccessChange?
}

extension S3Error {
    static let masterKeyMissing = S3Error(
        "ServiceUnavailable", .serviceUnavailable,
        "This node lacks the master key that encrypts users' secret keys. Check encryption.master_key_file in its configuration."
    )
}
