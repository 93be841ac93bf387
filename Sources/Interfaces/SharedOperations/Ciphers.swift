package import Authorization
package import Crypto
package import Encryption
package import Engines
package import MetadataState

/// How a new object is to be encrypted.
package struct EncryptionRequest: Sendable {
    package var kind: EncryptionKind
    package var keyID = ""
    package var context: [UInt8] = []
    /// Nil: as the bucket says.
    package var usesBucketKey: Bool?
    /// Exactly with `.customer`; 256 bits.
    package var customerKey: SymmetricKey?

    package init(_ kind: EncryptionKind, keyID: String = "", customerKey: SymmetricKey? = nil) {
        (self.kind, self.keyID, self.customerKey) = (kind, keyID, customerKey)
    }

    fileprivate func cipher(_ dataKey: SymmetricKey, _ wrapped: WrappedKey) -> ObjectCipher {
        let encryption = ObjectEncryption(
            kind: kind, key: wrapped, keyID: kind == .named && keyID.isEmpty ? wrapped.name : keyID, context: context,
            usesBucketKey: kind == .named && usesBucketKey == true)
        return ObjectCipher(encryption, dataKey: dataKey)
    }
}

// The ciphers of new and of stored objects. Those "at hand" never suspend, and are nil where a key service has to be waited for.
extension ObjectOperations {
    // MARK: New objects

    /// What the request asks for, or else the bucket's default. Nil: the object is not encrypted.
    /// The write checks that the bucket still has the documents that said so.
    package func encryption(
        _ asked: EncryptionRequest?, for request: borrowing ClientRequest
    ) throws(S3Error) -> EncryptionRequest? {
        guard request.right?.documents != nil else { return asked }
        guard let settings = access.settings(for: request) else { throw .accessChanged }
        guard let bucket = settings.encryption else { return asked }
        if asked?.kind == .customer, bucket.blocks == .customerKeys {
            throw .accessDenied(
                "This bucket has blocked upload requests that specify Server Side Encryption with Customer provided keys (SSE-C)."
            )
        }
        guard var chosen = asked ?? bucket.byDefault.map({ EncryptionRequest($0.kind, keyID: $0.keyID) }) else { return nil }
        chosen.usesBucketKey = chosen.usesBucketKey ?? bucket.usesBucketKey
        return chosen
    }

    package func newCipherAtHand(_ wanted: EncryptionRequest) throws(S3Error) -> ObjectCipher? {
        let dataKey = ObjectCipher.newDataKey()
        if let customerKey = wanted.customerKey {
            return wanted.cipher(
                dataKey, WrappedKey(provider: .customer, name: "", ciphertext: KeyWrap(customerKey).wrapping(dataKey)))
        }
        do throws(KeyError) {
            return try keyService().wrapAtHand(dataKey, keyID: wanted.keyID).map { wanted.cipher(dataKey, $0) }
        } catch { throw S3Error(error) }
    }

    /// With a new data key. Nil: the object is not encrypted.
    package func newCipher(_ wanted: EncryptionRequest?) async throws(S3Error) -> ObjectCipher? {
        guard let wanted else { return nil }
        if let cipher = try newCipherAtHand(wanted) { return cipher }
        let dataKey = ObjectCipher.newDataKey()
        do throws(KeyError) { return wanted.cipher(dataKey, try await keyService().wrap(dataKey, keyID: wanted.keyID)) } catch {
            throw S3Error(error)
        }
    }

    /// The encryption of a new version that keeps the ciphertext of an old one. The data key is wrapped anew, because a rewrap
    /// that is under way could miss the new version.
    /// - Returns: nil if another kind, key or context is wanted.
    package func sharedEncryption(
        _ old: ObjectEncryption, as wanted: EncryptionRequest
    ) async throws(S3Error) -> ObjectEncryption? {
        guard old.kind == wanted.kind, old.context == wanted.context else { return nil }
        if let customerKey = wanted.customerKey {
            return KeyWrap(customerKey).unwrapping(old.key.ciphertext[...]) == nil ? nil : old
        }
        var new: ObjectEncryption
        do throws(KeyError) {
            let dataKey = try await keyService().unwrap(old.key, for: .reading)
            new = wanted.cipher(dataKey, try await keyService().wrap(dataKey, keyID: wanted.keyID)).encryption
        } catch { throw S3Error(error) }
        new.maskedChecksum = old.maskedChecksum
        return new.key.provider == old.key.provider && new.key.name == old.key.name ? new : nil
    }

    // MARK: Stored objects

    /// Checks that a customer's key comes exactly where one is needed, and is the right one.
    /// - Returns: the cipher, if the encryption is SSE-C.
    @discardableResult
    package func customerCipher(
        for encryption: ObjectEncryption?, key: SymmetricKey?, isUpload: Bool = false
    ) throws(S3Error) -> ObjectCipher? {
        guard let encryption, encryption.kind == .customer else {
            if case nil = key { return nil }
            throw .invalidRequest("The encryption parameters are not applicable to this object.")
        }
        guard let key else {
            throw .invalidRequest(
                isUpload
                    ? "The multipart upload initiate requested encryption. Subsequent part requests must include the appropriate encryption parameters."
                    : "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object."
            )
        }
        guard let dataKey = KeyWrap(key).unwrapping(encryption.key.ciphertext[...]) else {
            if isUpload { throw .invalidRequest("The provided encryption parameters did not match the ones used originally.") }
            throw .accessDenied(
                "Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key.")
        }
        return ObjectCipher(encryption, dataKey: dataKey)
    }

    package func cipherAtHand(for encryption: ObjectEncryption, customerKey: SymmetricKey?) throws(S3Error) -> ObjectCipher? {
        if let cipher = try customerCipher(for: encryption, key: customerKey) { return cipher }
        do throws(KeyError) {
            return try keyService().unwrapAtHand(encryption.key).map { ObjectCipher(encryption, dataKey: $0) }
        } catch { throw S3Error(error) }
    }

    /// Nil: it is not encrypted.
    package func cipher(
        for encryption: ObjectEncryption?, customerKey: SymmetricKey?, isUpload: Bool = false
    ) async throws(S3Error) -> ObjectCipher? {
        if let cipher = try customerCipher(for: encryption, key: customerKey, isUpload: isUpload) { return cipher }
        guard let encryption else { return nil }
        do throws(KeyError) {
            return ObjectCipher(
                encryption, dataKey: try await keyService().unwrap(encryption.key, for: isUpload ? .writing : .reading))
        } catch {
            throw S3Error(error)
        }
    }

    /// A version as its client wrote it: with its checksum, and a reader of its plaintext.
    package func decrypting(
        _ found: (info: ObjectInfo, body: Engine.BodyReader), customerKey: SymmetricKey?
    ) async throws(S3Error) -> (info: ObjectInfo, body: PlaintextReader<Engine.BodyReader>) {
        var info = found.info
        let cipher = try await cipher(for: info.protection?.encryption, customerKey: customerKey)
        if let checksum = cipher?.checksum { info.checksum = checksum }
        do throws(EngineError) { return (info, try PlaintextReader(found.body, of: info, cipher: cipher)) } catch {
            throw S3Error(error)
        }
    }

    /// As `decrypting`, without the bytes. The server's keys are needed only for a masked checksum.
    package func describing(
        _ info: ObjectInfo, customerKey: SymmetricKey?, withChecksum: Bool
    ) async throws(S3Error) -> ObjectInfo {
        var info = info
        let encryption = info.protection?.encryption
        if withChecksum, encryption?.maskedChecksum != nil {
            info.checksum = try await cipher(for: encryption, customerKey: customerKey)?.checksum
        } else {
            try customerCipher(for: encryption, key: customerKey)
        }
        return info
    }

    private func keyService() throws(KeyError) -> any KeyService {
        guard let keys else { throw .notConfigured("This server has no encryption keys.") }
        return keys
    }
}

extension ObjectInfo {
    /// Whether its ETag is the MD5 of all its bytes.
    package var hasPlainETag: Bool { etag.partCount == 0 && protection?.encryption?.kind ?? .managed == .managed }
}

extension S3Error {
    package init(_ error: KeyError) {
        switch error {
        case .unknownKey(let message): self.init("KMS.NotFoundException", .badRequest, message)
        case .notConfigured(let message): self.init("NotImplemented", .notImplemented, message)
        case .unavailable(let message): self.init("ServiceUnavailable", .serviceUnavailable, message)
        }
    }
}
