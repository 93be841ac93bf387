package import Encryption
package import Engines
package import MetadataState
import NIOCore
import S3Requests
import SharedOperations

// What the targets that write to an engine have in common.

extension ObjectEngine {
    /// - Parameter body: nil if the bytes are kept inline.
    package func store(_ bytes: SourceBytes, as body: NewBody?, _ cipher: ObjectCipher?, part: UInt16) async throws
        -> VersionBody
    {
        guard let body else {
            var all = ByteBuffer()
            while let piece = try await bytes.next() { all.writeImmutableBuffer(piece) }
            return VersionBody.inline(all).sealingInline(with: cipher, part: part)
        }
        let plain = try await makeBodyWriter(for: body)
        let writer: any ObjectBodyWriter = cipher.map { EncryptingWriter(plain, $0, part: part) } ?? plain
        do {
            while let piece = try await bytes.next() { try await writer.write(piece) }
            return .stored(try await writer.finish())
        } catch {
            await writer.abort()
            throw error
        }
    }
}

extension KeyService {
    /// With a new data key. - Throws: `MigrationError`.
    package func newCipher(_ wanted: BucketEncryption.Default, usesBucketKey: Bool) async throws -> ObjectCipher {
        let dataKey = ObjectCipher.newDataKey()
        let wrapped: WrappedKey
        do throws(KeyError) { wrapped = try await wrap(dataKey, keyID: wanted.keyID) } catch {
            switch error {
            case .unknownKey: throw MigrationError.missingKey(wanted.keyID)
            case .notConfigured(let reason): throw MigrationError(reason)
            case .unavailable(let reason): throw MigrationError(reason, kind: .unreachable)
            }
        }
        let isNamed = wanted.kind == .named
        let encryption = ObjectEncryption(
            kind: wanted.kind, key: wrapped, keyID: isNamed && wanted.keyID.isEmpty ? wrapped.name : wanted.keyID,
            usesBucketKey: isNamed && usesBucketKey)
        return ObjectCipher(encryption, dataKey: dataKey)
    }
}
