import BodyIdentity
import Crypto
import Encryption
import Engines
import Foundation
import MetadataState
import NIOCore
import Synchronization
import Testing

private let block = CipherLayout.blockByteCount
private let sealedBlock = block + CipherLayout.tagByteCount
private let dataKey = SymmetricKey(data: Array(UInt8(0)..<32))
/// Its period is a prime, so no two blocks are equal.
private let pattern = Array(repeating: Array(UInt8(0)..<251), count: 800).reduce(into: [UInt8]()) { $0 += $1 }

private func cipher(_ kind: EncryptionKind = .named, key: SymmetricKey = dataKey, context: String = #"{"a":"b"}"#)
    -> ObjectCipher
{
    let wrapped = WrappedKey(provider: .keyring, name: "k", ciphertext: [])
    return ObjectCipher(ObjectEncryption(kind: kind, key: wrapped, context: Array(context.utf8)), dataKey: key)
}

private func bytes(_ base64: String) -> [UInt8] { Array(Data(base64Encoded: base64) ?? Data()) }

/// Like a real one, it may return fewer bytes than were asked for.
private final class Body: ObjectBodyWriter, ObjectBodyReader {
    let stored: Mutex<[UInt8]>
    let readByteCount = Mutex(0)
    var inlineBytes: ByteBuffer? { nil }

    init(_ bytes: [UInt8] = []) { stored = Mutex(bytes) }

    func write(_ bytes: ByteBuffer) async { stored.withLock { $0 += Array(buffer: bytes) } }
    func finish() async -> BodyReceipt { BodyReceipt(StoredBody(id: BodyID(origin: 1, sequence: 1), length: 0)) }
    func abort() async {}

    func read(at offset: UInt64, maxByteCount: Int) async -> ByteBuffer {
        let piece = stored.withLock { ByteBuffer(bytes: $0.dropFirst(Int(offset)).prefix(min(maxByteCount, 50_000))) }
        readByteCount.withLock { $0 += piece.readableBytes }
        return piece
    }
}

private func write(_ plaintext: ArraySlice<UInt8>, part: UInt16 = 0, by step: Int = block) async throws -> [UInt8] {
    let body = Body()
    let writer = EncryptingWriter(body, cipher(), part: part)
    for start in stride(from: 0, through: plaintext.count, by: step) {
        try await writer.write(ByteBuffer(bytes: plaintext.dropFirst(start).prefix(step)))
    }
    _ = try await writer.finish()
    return body.stored.withLock { $0 }
}

private func read(
    _ body: Body, size: Int, parts: KeyValuePairs<UInt16, Int> = [:], _ range: Range<Int>? = nil,
    with opener: ObjectCipher = cipher()
) async throws -> ArraySlice<UInt8> {
    let etag = EntityTag(high: 0, low: 0)
    var info = ObjectInfo(
        versionID: .null, isLatest: true, etag: etag, size: UInt64(size), lastModifiedMilliseconds: 0,
        attributes: StoredAttributes(),
        checksum: nil, owner: Owner(canonicalID: "o", displayName: "o"), bucketVersioning: .unversioned,
        parts: parts.map { ObjectPart(number: $0.key, size: UInt64($0.value), etag: etag, checksum: nil) })
    info.protection = ObjectProtection(encryption: opener.encryption)
    let reader = try PlaintextReader(body, of: info, cipher: opener)
    let range = range ?? 0..<size + 1
    var all: [UInt8] = []
    while true {
        let piece = try await reader.read(at: UInt64(range.lowerBound + all.count), maxByteCount: range.count - all.count)
        if piece.readableBytes == 0 { return all[...] }
        all += Array(buffer: piece)
    }
}

private func same(_ left: ArraySlice<UInt8>, _ right: ArraySlice<UInt8>) -> Bool {
    ByteBuffer(bytes: left) == ByteBuffer(bytes: right)
}

private func isRejected(_ reading: () async throws -> ArraySlice<UInt8>) async -> Bool {
    do { _ = try await reading() } catch { return (error as? EngineError)?.code == .corruption }
    return false
}

@Suite("Encrypted bodies")
struct ObjectCipherTests {
    @Test(
        "Streams and bodies in memory have one format, however the bytes arrive",
        arguments: [0, 1, block - 1, block, block + 1, 2 * block - 1, 2 * block, 2 * block + 1, 3 * block])
    func sizes(size: Int) async throws {
        let plaintext = pattern[..<size]
        for step in [5000, block - 1, block, block + 1, 4 * block] {
            let stored = try await write(plaintext, by: step)
            #expect(CipherLayout.size(ofStored: UInt64(stored.count)) == UInt64(size))
            #expect(try cipher().open(ByteBuffer(bytes: stored)) == ByteBuffer(bytes: plaintext))
        }
        let found = try await read(Body(Array(buffer: cipher().seal(ByteBuffer(bytes: plaintext)))), size: size)
        #expect(same(found, plaintext))
    }

    @Test("A range may begin and end on either side of a block's or a part's edge")
    func ranges() async throws {
        let (first, size) = (block + 7, 3 * block + 7)
        let stored = try await [write(pattern[..<first], part: 1), write(pattern[first..<size], part: 5), write([], part: 6)]
        let body = Body(stored.reduce([], +))
        let edges = [0, 1, block - 1, block, first - 1, first, first + 1, first + block, first + block + 1, size]
        for start in edges {
            for end in edges where end > start {
                let found = try await read(body, size: size, parts: [1: first, 5: 2 * block, 6: 0], start..<end)
                #expect(same(found, pattern[start..<end]), "\(start..<end)")
            }
        }
    }

    @Test("A short range reads the nonce and one block")
    func shortRange() async throws {
        let body = Body(try await write(pattern[..<(3 * block)]))
        _ = try await read(body, size: 3 * block, block + 5..<block + 9)
        let count = body.readByteCount.withLock { $0 }
        #expect(count == CipherLayout.nonceByteCount + sealedBlock)
    }

    @Test("Any changed byte and any shorter length is an error", arguments: [0, 20])
    func damage(size: Int) async throws {
        let stored = try await write(pattern[..<size])
        for index in stored.indices {
            var changed = stored
            changed[index] ^= 1
            #expect(throws: EngineError.self) { try cipher().open(ByteBuffer(bytes: changed)) }
            #expect(throws: EngineError.self) { try cipher().open(ByteBuffer(bytes: stored[..<index])) }
        }
    }

    @Test("Blocks cannot be dropped, swapped, or taken from an earlier upload of the part")
    func blocks() async throws {
        let (stored, earlier) = try await (write(pattern[..<(3 * block)]), write(pattern[..<(3 * block)]))
        func piece(_ number: Int, of bytes: [UInt8]) -> [UInt8] {
            Array(bytes.dropFirst(12 + number * sealedBlock).prefix(sealedBlock))
        }
        let (a, b, c) = (piece(0, of: stored), piece(1, of: stored), piece(2, of: stored))
        let cases: [(blocks: [[UInt8]], count: Int, isBad: Bool)] = [
            ([a, b, c], 3, false), ([a, b], 3, true), ([a, b], 2, true), ([a, c], 2, true), ([b, a, c], 3, true),
            ([a, piece(1, of: earlier), c], 3, true),
        ]
        for (index, each) in cases.enumerated() {
            let body = Body(each.blocks.reduce(Array(stored[..<12]), +))
            let rejected = await isRejected { try await read(body, size: each.count * block) }
            #expect(rejected == each.isBad, "case \(index)")
        }
    }

    @Test("A part opens only in its place, in its object and with its context")
    func places() async throws {
        let (one, two) = try await (write(pattern[..<9], part: 1), write(pattern[9..<18], part: 2))
        let cases: [([UInt8], ObjectCipher)] = [
            (one + two, cipher()), (two + one, cipher()), (one + two, cipher(key: ObjectCipher.newDataKey())),
            (one + two, cipher(context: "")),
        ]
        for (index, (stored, opener)) in cases.enumerated() {
            let rejected = await isRejected { try await read(Body(stored), size: 18, parts: [1: 9, 2: 9], with: opener) }
            #expect(rejected == (index > 0), "case \(index)")
        }
    }

    @Test("swift-crypto opens what is sealed here", arguments: [0, 1, 256, block])
    func sealsLikeSwiftCrypto(size: Int) throws {
        let sealed = Array(buffer: cipher(context: "").seal(ByteBuffer(bytes: pattern[..<size])))
        let header: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]
        let opened = try AES.GCM.open(AES.GCM.SealedBox(combined: sealed), using: dataKey, authenticating: header)
        #expect(same(ArraySlice(opened), pattern[..<size]))
    }

    @Test("A key is wrapped as swift-crypto wraps it, and unwraps only if it is unchanged")
    func keyWrap() throws {
        let secret = ObjectCipher.newDataKey()
        let (key, wrapped) = (KeyWrap(secret), Array(try AES.KeyWrap.wrap(dataKey, using: secret)))
        let labelled = key.wrapping(dataKey, after: [7])
        #expect(labelled == [7] + wrapped)
        #expect(key.unwrapping(labelled.dropFirst()) == dataKey)
        #expect(KeyWrap(ObjectCipher.newDataKey()).unwrapping(wrapped[...]) == nil)
        for index in wrapped.indices {
            var changed = wrapped
            changed[index] ^= 1
            #expect(key.unwrapping(changed[...]) == nil)
            #expect(key.unwrapping(wrapped[..<index]) == nil)
        }
    }

    // The expected values were computed with Python's `cryptography` and `hmac`.
    @Test("Blocks, ETags and checksums are as docs/formats/encryption.md says")
    func pinned() async throws {
        let part = bytes("ZGVmZ2hpamtsbW5vIH6yChaTYv8KBw4qZ5iDezhvAmDG")
        #expect(try cipher().open(ByteBuffer(bytes: part), part: 3) == ByteBuffer(string: "hello"))
        let long = Array(part[..<12]) + [UInt8](repeating: 0, count: sealedBlock) + bytes("ifDtUrdhjOalPpInHWwkZy6RMO3R")
        let second = try await read(Body(long), size: block + 5, block..<block + 5)
        #expect(Array(second) == Array("hello".utf8))

        let (md5, checksum) = (
            EntityTag(md5: Array(0..<16)), ObjectChecksum(algorithm: .crc32, kind: .fullObject, digest: [0, 0, 0, 1])
        )
        #expect(cipher().etag(for: md5) == EntityTag(md5: bytes("pTbzLz93PK8lPtYx57Ya3A==")))
        let stored = cipher().storing(checksum)
        #expect(stored.checksum == nil)
        #expect(stored.encryption.maskedChecksum?.digest == [124, 116, 56, 149])
        #expect(ObjectCipher(stored.encryption, dataKey: dataKey).checksum == checksum)
        #expect(cipher(.managed).etag(for: md5) == md5)
        #expect(cipher(.managed).storing(checksum).checksum == checksum)
    }
}
