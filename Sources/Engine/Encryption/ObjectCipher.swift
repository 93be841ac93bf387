import AESGCM
package import Crypto
import FoundationEssentials
import Glibc
package import MetadataState
package import NIOCore

/// Encrypts and decrypts the bytes of one object with its data key (docs/formats/encryption.md).
package final class ObjectCipher: Sendable {
    /// What is stored with the object.
    package let encryption: ObjectEncryption
    private let key: SymmetricKey

    package init(_ encryption: ObjectEncryption, dataKey: SymmetricKey) { (self.encryption, key) = (encryption, dataKey) }

    package static func newDataKey() -> SymmetricKey {
        let key = unsafe SymmetricKey.filled { unsafe getentropy($0.baseAddress, $0.count) == 0 }
        return key ?? SymmetricKey(size: .bits256)
    }

    /// One system call. swift-crypto makes one for every eight bytes.
    private static func randomNonce() -> GCMNonce {
        var bits: UInt128 = 0
        if unsafe getentropy(&bits, MemoryLayout<UInt128>.size) != 0 { bits = .random(in: .min ... .max) }
        return GCMNonce(UInt64(truncatingIfNeeded: bits), high: UInt32(truncatingIfNeeded: bits >> 64))
    }

    // MARK: Blocks

    /// One body or part. Each has its own random nonce, because a part can be uploaded again with other bytes.
    struct Stream: Sendable {
        /// 0 for an object in one piece.
        let part: UInt16
        var nonce = ObjectCipher.randomNonce()
    }

    /// Appends blocks, of which the first has the number `first`. Unless they end the stream, they must be whole.
    func seal(_ plaintext: ByteBuffer, in stream: Stream, first: UInt64, isEnd: Bool, to sealed: inout ByteBuffer) {
        if first == 0 { stream.nonce.write(to: &sealed) }
        let count = Int(CipherLayout.blockCount(of: UInt64(plaintext.readableBytes)))
        var rest = plaintext
        for index in 0..<count {
            let (nonce, header) = position(stream, first + UInt64(index), isLast: isEnd && index == count - 1)
            key.seal(rest.take(CipherLayout.blockByteCount), nonce: nonce, header: header, to: &sealed)
        }
    }

    /// Appends the plaintext of one block.
    func open(_ block: ByteBuffer, in stream: Stream, number: UInt64, isLast: Bool, to plaintext: inout ByteBuffer)
        throws(EngineError)
    {
        let (nonce, header) = position(stream, number, isLast: isLast)
        guard key.open(block, nonce: nonce, header: header, to: &plaintext) else { throw Self.notAuthentic }
    }

    static let sealedBlockByteCount = CipherLayout.blockByteCount + CipherLayout.tagByteCount

    static var notAuthentic: EngineError {
        EngineError(.corruption, "an encrypted body fails authentication: it was changed, or belongs to another object")
    }

    /// The nonce and the authenticated data of a block, which tie it to its place.
    private func position(_ stream: Stream, _ number: UInt64, isLast: Bool) -> (nonce: GCMNonce, header: [UInt8]) {
        var nonce = stream.nonce
        nonce.low ^= number
        let context = encryption.context
        let header = [UInt8](byteCountMax: 11 + context.count) {
            $0.appendLittleEndian(stream.part)
            $0.appendLittleEndian(number)
            $0.append(isLast ? 1 : 0)
            $0.append(copying: context.span)
        }
        return (nonce, header)
    }

    // MARK: Bodies in memory

    package func seal(_ plaintext: ByteBuffer, part: UInt16 = 0) -> ByteBuffer {
        var sealed = ByteBufferAllocator().buffer(capacity: Int(CipherLayout.storedSize(of: UInt64(plaintext.readableBytes))))
        seal(plaintext, in: Stream(part: part), first: 0, isEnd: true, to: &sealed)
        return sealed
    }

    /// - Throws: `.corruption`.
    package func open(_ sealed: ByteBuffer, part: UInt16 = 0) throws(EngineError) -> ByteBuffer {
        var sealed = sealed
        guard let nonce = GCMNonce(reading: &sealed) else { throw Self.notAuthentic }
        var plaintext = ByteBufferAllocator().buffer(capacity: max(0, sealed.readableBytes - CipherLayout.tagByteCount))
        var number: UInt64 = 0
        repeat {
            let block = sealed.take(Self.sealedBlockByteCount)
            try open(
                block, in: Stream(part: part, nonce: nonce), number: number, isLast: sealed.readableBytes == 0, to: &plaintext)
            number += 1
        } while sealed.readableBytes > 0
        return plaintext
    }

    // MARK: Digests

    /// As on AWS, the ETag is the MD5 of the plaintext only with SSE-S3.
    package func etag(for md5: EntityTag) -> EntityTag {
        guard encryption.kind != .managed else { return md5 }
        var message = Array("etag".utf8)
        message.appendBigEndian(md5.high)
        message.appendBigEndian(md5.low)
        return EntityTag(md5: Array(HMAC<SHA256>.authenticationCode(for: message, using: key).prefix(16)))
    }

    /// What to store of an object in one piece that has this checksum.
    package func storing(_ checksum: ObjectChecksum?) -> (checksum: ObjectChecksum?, encryption: ObjectEncryption) {
        guard encryption.kind != .managed else { return (checksum, encryption) }
        var masking = encryption
        masking.maskedChecksum = checksum.map(togglingMask)
        return (nil, masking)
    }

    /// The checksum that `storing` has masked, if any.
    package var checksum: ObjectChecksum? { encryption.maskedChecksum.map(togglingMask) }

    /// A data key masks only one checksum, so the mask is used once.
    private func togglingMask(_ checksum: ObjectChecksum) -> ObjectChecksum {
        var toggled = checksum
        toggled.digest = zip(checksum.digest, HMAC<SHA512>.authenticationCode(for: Array("checksum".utf8), using: key)).map(^)
        return toggled
    }
}
