import AESGCM
package import Engines
package import MetadataState
package import NIOCore
import Synchronization

/// Reads a version's bytes as its client wrote them. It decrypts only the blocks that are asked for.
package struct PlaintextReader<Base: ObjectBodyReader>: ObjectBodyReader {
    package let inlineBytes: ByteBuffer?
    private let base: Base
    private let encrypted: EncryptedParts?

    /// - Parameter cipher: nil exactly if the version is not encrypted.
    package init(_ base: Base, of info: ObjectInfo, cipher: ObjectCipher?) throws(EngineError) {
        precondition(info.isEncrypted == (cipher != nil), "an encrypted version is read with its cipher")
        self.base = base
        encrypted = cipher.map { EncryptedParts(info, $0) }
        if let cipher, let sealed = base.inlineBytes {
            inlineBytes = try cipher.open(sealed, of: info)
        } else {
            inlineBytes = base.inlineBytes
        }
    }

    package func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        try await read(at: offset, maxByteCount: maxByteCount, until: nil)
    }

    package func read(at offset: UInt64, maxByteCount: Int, until goal: UInt64?) async throws(EngineError) -> ByteBuffer {
        guard let encrypted else { return try await base.read(at: offset, maxByteCount: maxByteCount, until: goal) }
        guard maxByteCount > 0, let part = encrypted.part(at: offset) else { return ByteBuffer() }
        let (size, nonceSize) = (UInt64(CipherLayout.blockByteCount), UInt64(CipherLayout.nonceByteCount))
        let start = offset - part.start
        let first = start / size
        // A read ends with a block where it can, so that the next one does not decrypt that block again.
        let wanted = start + UInt64(maxByteCount)
        let end = wanted >= part.size ? part.size : min(part.size, max(wanted / size, first + 1) * size)
        let storedStart = part.storedStart + (first == 0 ? nonceSize : CipherLayout.storedSize(of: first * size))
        let storedGoal = goal.flatMap(encrypted.storedEnd)
        var stored = StoredBytes(
            base: base, goal: storedGoal, unread: storedStart..<part.storedStart + CipherLayout.storedSize(of: end))
        let stream = try await encrypted.stream(of: part, in: base, until: first == 0 ? storedGoal : nil)
        var plaintext = ByteBufferAllocator().buffer(capacity: Int(end - first * size))
        for number in first..<CipherLayout.blockCount(of: end) {
            let block = try await stored.next(ObjectCipher.sealedBlockByteCount)
            try encrypted.cipher.open(
                block, in: stream, number: number, isLast: (number + 1) * size >= part.size, to: &plaintext)
        }
        plaintext.moveReaderIndex(forwardBy: Int(start % size))
        return plaintext.take(maxByteCount)
    }
}

/// Reads a range in large pieces, and hands it out in small ones. Only those that span two reads are copied.
private struct StoredBytes<Base: ObjectBodyReader> {
    let base: Base
    /// Where the reads that follow this range will end.
    let goal: UInt64?
    var unread: Range<UInt64>
    var piece = ByteBuffer()

    /// Fewer bytes only at the end of the range.
    mutating func next(_ count: Int) async throws(EngineError) -> ByteBuffer {
        var bytes = piece.take(count)
        while bytes.readableBytes < count, !unread.isEmpty {
            piece = try await base.read(at: unread.lowerBound, maxByteCount: unread.count, until: goal)
            guard piece.readableBytes > 0 else { throw ObjectCipher.notAuthentic }
            unread = unread.dropFirst(piece.readableBytes)
            let rest = piece.take(count - bytes.readableBytes)
            if bytes.readableBytes == 0 { bytes = rest } else { bytes.writeImmutableBuffer(rest) }
        }
        return bytes
    }
}

extension ObjectCipher {
    /// Of a version whose bytes are all inline. It then has at most one part, because all parts but the last are large.
    package func open(_ sealed: ByteBuffer, of info: ObjectInfo) throws(EngineError) -> ByteBuffer {
        try open(sealed, part: info.parts.first?.number ?? 0)
    }
}

/// Where each part of an encrypted version begins, in the plaintext and in what is stored.
private final class EncryptedParts: Sendable {
    typealias Part = (number: UInt16, start: UInt64, size: UInt64, storedStart: UInt64)

    let cipher: ObjectCipher
    /// Of the part that was read last.
    private let last = Mutex<ObjectCipher.Stream?>(nil)
    private let parts: [Part]

    init(_ info: ObjectInfo, _ cipher: ObjectCipher) {
        var (start, storedStart): (UInt64, UInt64) = (0, 0)
        self.cipher = cipher
        let sizes: [(UInt16, UInt64)] = info.parts.isEmpty ? [(UInt16(0), info.size)] : info.parts.map { ($0.number, $0.size) }
        parts = sizes.map { number, size in
            defer { (start, storedStart) = (start + size, storedStart + CipherLayout.storedSize(of: size)) }
            return (number, start, size, storedStart)
        }
    }

    func stream(of part: Part, in base: some ObjectBodyReader, until goal: UInt64?) async throws(EngineError)
        -> ObjectCipher.Stream
    {
        if let stream = last.withLock({ $0 }), stream.part == part.number { return stream }
        var stored = StoredBytes(
            base: base, goal: goal, unread: part.storedStart..<part.storedStart + UInt64(CipherLayout.nonceByteCount))
        var bytes = try await stored.next(CipherLayout.nonceByteCount)
        guard let nonce = GCMNonce(reading: &bytes) else { throw ObjectCipher.notAuthentic }
        let stream = ObjectCipher.Stream(part: part.number, nonce: nonce)
        last.withLock { $0 = stream }
        return stream
    }

    /// Where the stored blocks end that hold the plaintext up to `end`.
    func storedEnd(of end: UInt64) -> UInt64? {
        guard end > 0, let part = lastPart(upTo: end - 1) else { return nil }
        let size = CipherLayout.blockCount(of: min(part.size, end - part.start)) * UInt64(CipherLayout.blockByteCount)
        return part.storedStart + CipherLayout.storedSize(of: min(part.size, size))
    }

    /// Nil at the end.
    func part(at offset: UInt64) -> Part? { lastPart(upTo: offset).flatMap { offset < $0.start + $0.size ? $0 : nil } }

    /// The last part that starts at or before the offset.
    private func lastPart(upTo offset: UInt64) -> Part? {
        var (low, high) = (0, parts.count)
        while low < high {
            let middle = (low + high) / 2
            if parts[middle].start <= offset { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? nil : parts[low - 1]
    }
}
