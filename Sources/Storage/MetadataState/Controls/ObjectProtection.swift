/// The lock and the encryption of a version or an upload.
///
/// They are not among the `StoredAttributes`, because a copy must not inherit them. This is a class, so that the many objects without
/// them pay for only one word.
package final class ObjectProtection: FieldRecord {
    package let lock: ObjectLock
    package let encryption: ObjectEncryption?
    /// Only in requests and uploads: the modification time of an object that comes from another server.
    package let originalMilliseconds: UInt64?
    /// The object comes from a backup. See `VersionRecord.Backdating.extracted`.
    package let isExtracted: Bool

    /// Nil if there is nothing to record.
    package init?(
        lock: ObjectLock = ObjectLock(), encryption: ObjectEncryption? = nil, originalMilliseconds: UInt64? = nil,
        isExtracted: Bool = false
    ) {
        if lock.isEmpty, case nil = encryption, originalMilliseconds == nil { return nil }
        (self.lock, self.encryption, self.originalMilliseconds) = (lock, encryption, originalMilliseconds)
        self.isExtracted = isExtracted && originalMilliseconds != nil
    }

    var neededVersion: ClusterVersion { isExtracted ? .safeDefaults : .oldestServed }

    package func append(to bytes: inout [UInt8]) {
        lock.append(to: &bytes)
        bytes.appendOptional(encryption)
        guard let originalMilliseconds else { return bytes.append(0) }
        bytes.append(isExtracted ? 2 : 1)
        bytes.appendLittleEndian(originalMilliseconds)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        lock = try ObjectLock(&reader, bytes)
        encryption = try reader.readOptional(bytes)
        let code = try reader.readUInt8(bytes)
        guard code <= 2 else { throw RecordDamage("ObjectProtection", "its time is of an unknown kind") }
        originalMilliseconds = code == 0 ? nil : try reader.readUInt64(bytes)
        isExtracted = code == 2
    }

    package var isEncrypted: Bool { if case .some = encryption { true } else { false } }

    package static func == (left: ObjectProtection, right: ObjectProtection) -> Bool {
        left.lock == right.lock && left.encryption == right.encryption
            && left.originalMilliseconds == right.originalMilliseconds && left.isExtracted == right.isExtracted
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(lock) }
}
