package enum EncryptionKind: UInt8, Sendable, CaseIterable {
    /// SSE-S3: the server chooses the key.
    case managed = 1
    /// SSE-KMS: the client names one of the server's keys.
    case named = 2
    /// SSE-C: the client sends the key with each request.
    case customer = 3
}

/// An object's data key, encrypted with another key.
package struct WrappedKey: FieldRecord {
    package enum Provider: UInt8, Sendable, CaseIterable {
        case customer = 0
        /// A key derived from the one in the replicated state, which the nodes' master key opens.
        case builtIn = 1
        case keyring = 2
        case vault = 3
    }

    package var provider: Provider
    /// Of the wrapping key at its provider.
    package var name: String
    /// In the provider's own format, which also identifies the version of the wrapping key.
    package var ciphertext: [UInt8]

    package init(provider: Provider, name: String, ciphertext: [UInt8]) {
        self.provider = provider
        self.name = name
        self.ciphertext = ciphertext
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(addingCapacity: 9 + name.utf8.count + ciphertext.count) { room in
            room.append(provider.rawValue)
            room.appendField(name)
            room.appendField(ciphertext)
        }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        provider = try reader.readCode(bytes)
        name = try reader.readText(bytes)
        ciphertext = try reader.readField(bytes)
    }
}

/// How a version or an upload is encrypted.
package struct ObjectEncryption: FieldRecord {
    /// All fields together. S3's headers, which bring the context, have 8 KiB.
    package static let byteCountMax = 16 << 10

    package var kind: EncryptionKind
    package var key: WrappedKey
    /// With SSE-KMS, the key as the client or the bucket's default wrote it, which may be an ARN.
    package var keyID: String
    /// With SSE-KMS, the encryption context as JSON. Every block authenticates it.
    package var context: [UInt8]
    /// Only reported back to clients.
    package var usesBucketKey: Bool
    /// Takes the place of the version's checksum, which would give a short body away. The data key unmasks it.
    package var maskedChecksum: ObjectChecksum?

    package init(
        kind: EncryptionKind, key: WrappedKey, keyID: String = "", context: [UInt8] = [], usesBucketKey: Bool = false,
        maskedChecksum: ObjectChecksum? = nil
    ) {
        self.kind = kind
        self.key = key
        self.keyID = keyID
        self.context = context
        self.usesBucketKey = usesBucketKey
        self.maskedChecksum = maskedChecksum
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        key.append(to: &bytes)
        bytes.append(addingCapacity: 9 + keyID.utf8.count + context.count) { room in
            room.appendField(keyID)
            room.appendField(context)
            room.append(usesBucketKey ? 1 : 0)
        }
        bytes.appendOptional(maskedChecksum)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        kind = try reader.readCode(bytes)
        key = try WrappedKey(&reader, bytes)
        keyID = try reader.readText(bytes)
        context = try reader.readField(bytes)
        usesBucketKey = try reader.readFlag(bytes)
        maskedChecksum = try reader.readOptional(bytes)
    }

    var byteCount: Int {
        key.name.utf8.count + key.ciphertext.count + keyID.utf8.count + context.count + (maskedChecksum?.digest.count ?? 0)
    }
}

/// A bucket's encryption settings: its document of the kind `.encryption`.
package struct BucketEncryption: FieldRecord {
    /// How objects are encrypted whose requests do not say.
    package struct Default: FieldRecord {
        /// Never `.customer`.
        package var kind: EncryptionKind
        /// Empty: the server's default key.
        package var keyID: String

        package init(kind: EncryptionKind, keyID: String = "") {
            self.kind = kind
            self.keyID = keyID
        }

        package func append(to bytes: inout [UInt8]) {
            bytes.append(kind.rawValue)
            bytes.appendField(keyID)
        }

        package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
            kind = try reader.readCode(bytes)
            keyID = try reader.readText(bytes)
        }
    }

    package enum Blocking: UInt8, Sendable {
        case unset = 0
        case nothing = 1
        case customerKeys = 2
    }

    package var byDefault: Default?
    package var usesBucketKey: Bool
    package var blocks: Blocking

    package init(byDefault: Default?, usesBucketKey: Bool = false, blocks: Blocking = .unset) {
        self.byDefault = byDefault
        self.usesBucketKey = usesBucketKey
        self.blocks = blocks
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendOptional(byDefault)
        bytes.appendFlag(usesBucketKey)
        bytes.append(blocks.rawValue)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        byDefault = try reader.readOptional(bytes)
        usesBucketKey = try reader.readFlag(bytes)
        blocks = try reader.readCode(bytes)
    }
}

/// The sizes of an encrypted body or part: a nonce, then blocks that each end in a tag (docs/formats/encryption.md).
package enum CipherLayout {
    package static let nonceByteCount = 12
    package static let tagByteCount = 16
    /// Of plaintext. Only the last block may be shorter.
    package static let blockByteCount = 64 << 10

    /// An empty body has one empty block.
    package static func blockCount(of size: UInt64) -> UInt64 { size == 0 ? 1 : (size - 1) / UInt64(blockByteCount) + 1 }

    package static func storedSize(of size: UInt64, isEncrypted: Bool = true) -> UInt64 {
        isEncrypted ? size &+ UInt64(nonceByteCount) &+ blockCount(of: size) * UInt64(tagByteCount) : size
    }

    /// The inverse of `storedSize`; nil if no plaintext has that stored size.
    package static func size(ofStored stored: UInt64) -> UInt64? {
        guard stored >= nonceByteCount + tagByteCount else { return nil }
        let blocks = stored - UInt64(nonceByteCount)
        let size = blocks - ((blocks - 1) / UInt64(blockByteCount + tagByteCount) + 1) * UInt64(tagByteCount)
        return storedSize(of: size) == stored ? size : nil
    }
}
