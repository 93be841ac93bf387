package import BodyCore
package import BodyIdentity
package import NIOCore
import ObjectDataStore
package import ReplicaCore

/// What nodes say to each other on the lane of bodies. docs/formats/body-messages.md has the bytes.
///
/// Who says it was settled in the handshake of the connection; the transport's frames have checksums. A message may be lost with its
/// connection, never reordered on it.
package enum BodyMessage: Sendable, Hashable {
    package typealias Stream = BodyStream

    // From the node that receives the client's bytes.
    /// The next bytes of a body. At offset 0 they begin it.
    case batch(Stream, BodyBatch)
    /// The same in three messages, to and from release 1.0.0.
    case open(Stream, BodyID)
    /// Bytes that begin at that offset: all before them have been sent.
    case data(Stream, offset: UInt64, ByteBuffer)
    /// All has been sent. The checksum is that of the blocks' checksums, as at the end of the file.
    case finish(Stream, length: UInt64, tableChecksum: UInt32)
    case abort(Stream)
    /// Streams of the sender that go on. One that is not named for long has ended, whatever became of the word of it.
    case streams([Stream])
    /// Nothing names these bodies, and nothing will.
    case discard([BodyID])

    // Its answers.
    /// So many bytes have been taken.
    case accepted(Stream, byteCount: UInt64)
    case durable(Stream)
    case failed(Stream, BodyFailure)
    /// The receiver makes progress, and so many bytes of all streams together may wait for it.
    case credit(byteCount: UInt64)

    // Reading.
    /// - offset: of a block; byteCount: as many as `BodyMessage.readByteCountMax`, at most.
    case read(request: UInt64, BodyID, offset: UInt64, byteCount: UInt32)
    case bytes(BodyBytes)
    case readFailed(request: UInt64, BodyFailure)

    // While a replacement of the state is prepared.
    /// Which of these bodies the receiver has; it answers when it deletes none any more until the replacement's end.
    case holds(request: UInt64, RestoreID, [BodyID])
    /// For each of the bodies that were asked for. Else `readFailed` answers.
    case held(request: UInt64, [Bool])

    // While bodies move back from an outside store.
    /// Which of these bodies the receiver keeps. It answers with `held` once it has applied that entry.
    case keeps(request: UInt64, index: UInt64, [BodyID])

    // Before a replacement of the state (cluster version 15).
    case askRoom(request: UInt64)
    /// Else `readFailed` answers.
    case room(request: UInt64, NodeRoom)

    package static let streamCountMax = 65_536
    package static let discardCountMax = 1_000
    package static let holdsCountMax = 1_000
    package static let dataByteCountMax = 1 << 20
    package static let readByteCountMax = ObjectDataReader.byteCountMax
}

package struct BodyBatch: Sendable, Hashable {
    package var id: BodyID
    package var offset: UInt64
    package var bytes: ByteBuffer
    /// Only the last batch has the checksum of the blocks' checksums.
    package var tableChecksum: UInt32?

    package var isLast: Bool { tableChecksum != nil }

    package init(_ id: BodyID, offset: UInt64, _ bytes: ByteBuffer, tableChecksum: UInt32?) {
        (self.id, self.offset, self.bytes, self.tableChecksum) = (id, offset, bytes, tableChecksum)
    }
}

/// Whole blocks of a body, in answer to a read.
package struct BodyBytes: Sendable, Hashable {
    package var request: UInt64
    /// Of the whole body.
    package var length: UInt64
    package var tableChecksum: UInt32
    package var offset: UInt64
    /// Of each block, bound to the body and the block's place.
    package var blockChecksums: [UInt32]
    package var bytes: ByteBuffer

    package init(
        request: UInt64, length: UInt64, tableChecksum: UInt32, offset: UInt64, blockChecksums: [UInt32], bytes: ByteBuffer
    ) {
        self.request = request
        self.length = length
        self.tableChecksum = tableChecksum
        self.offset = offset
        self.blockChecksums = blockChecksums
        self.bytes = bytes
    }
}

extension BodyFailure {
    init(_ error: ObjectDataStoreError) {
        switch error {
        case .noSpace, .reserved: self = .noSpace
        case .missing: self = .missing
        case .damaged: self = .damaged
        case .tooManyOpenFiles: self = .busy
        case .failed, .closed, .writerEnded: self = .storage
        }
    }
}

// MARK: Bytes

extension BodyMessage {
    enum Kind: UInt8 {
        case open = 1
        case data = 2
        case finish = 3
        case abort = 4
        case streams = 5
        case discard = 6
        case accepted = 7
        case durable = 8
        case failed = 9
        case read = 10
        case bytes = 11
        case readFailed = 12
        case holds = 13
        case held = 14
        case keeps = 15
        case askRoom = 16
        case room = 17
        case batch = 18
        case credit = 19
    }

    /// The message, and what follows it in memory of its own.
    package func encoded() -> (head: ByteBuffer, rest: ByteBuffer?) {
        var head = ByteBuffer()
        var rest: ByteBuffer?
        switch self {
        case .batch(let stream, let batch):
            head.write(.batch, stream)
            head.write(batch.id)
            head.writeInteger(batch.offset, endianness: .little)
            head.writeInteger(batch.isLast ? 1 : 0 as UInt8)
            if let checksum = batch.tableChecksum { head.writeInteger(checksum, endianness: .little) }
            rest = batch.bytes
        case .credit(let byteCount): head.write(.credit, byteCount)
        case .open(let stream, let id):
            head.write(.open, stream)
            head.write(id)
        case .data(let stream, let offset, let bytes):
            head.write(.data, stream)
            head.writeInteger(offset, endianness: .little)
            rest = bytes
        case .finish(let stream, let length, let tableChecksum):
            head.write(.finish, stream)
            head.writeInteger(length, endianness: .little)
            head.writeInteger(tableChecksum, endianness: .little)
        case .abort(let stream): head.write(.abort, stream)
        case .streams(let streams):
            head.write(.streams, UInt64(streams.count))
            for stream in streams { head.writeInteger(stream, endianness: .little) }
        case .discard(let ids):
            head.write(.discard, UInt64(ids.count))
            for id in ids { head.write(id) }
        case .accepted(let stream, let byteCount):
            head.write(.accepted, stream)
            head.writeInteger(byteCount, endianness: .little)
        case .durable(let stream): head.write(.durable, stream)
        case .failed(let stream, let failure):
            head.write(.failed, stream)
            head.writeInteger(failure.rawValue)
        case .read(let request, let id, let offset, let byteCount):
            head.write(.read, request)
            head.write(id)
            head.writeInteger(offset, endianness: .little)
            head.writeInteger(byteCount, endianness: .little)
        case .bytes(let answer):
            head.write(.bytes, answer.request)
            head.writeInteger(answer.length, endianness: .little)
            head.writeInteger(answer.tableChecksum, endianness: .little)
            head.writeInteger(answer.offset, endianness: .little)
            head.writeInteger(UInt32(answer.blockChecksums.count), endianness: .little)
            for checksum in answer.blockChecksums { head.writeInteger(checksum, endianness: .little) }
            rest = answer.bytes
        case .readFailed(let request, let failure):
            head.write(.readFailed, request)
            head.writeInteger(failure.rawValue)
        case .holds(let request, let restore, let ids):
            head.write(.holds, request)
            head.writeInteger(restore.low, endianness: .little)
            head.writeInteger(restore.high, endianness: .little)
            head.writeInteger(UInt32(ids.count), endianness: .little)
            for id in ids { head.write(id) }
        case .keeps(let request, let index, let ids):
            head.write(.keeps, request)
            head.writeInteger(index, endianness: .little)
            head.writeInteger(UInt32(ids.count), endianness: .little)
            for id in ids { head.write(id) }
        case .held(let request, let answers):
            head.write(.held, request)
            head.writeInteger(UInt32(answers.count), endianness: .little)
            for answer in answers { head.writeInteger(answer ? 1 : 0 as UInt8) }
        case .askRoom(let request): head.write(.askRoom, request)
        case .room(let request, let room):
            head.write(.room, request)
            head.writeInteger(room.spareByteCount, endianness: .little)
            head.writeInteger(room.keyValueByteCount, endianness: .little)
            head.writeInteger(room.bodyByteCount == nil ? 0 : 1 as UInt8)
            if let byteCount = room.bodyByteCount { head.writeInteger(byteCount, endianness: .little) }
        }
        return (head, rest)
    }

    /// Reads a message that takes up all readable bytes; bytes of bodies share the buffer's memory.
    /// - Parameter rest: the bytes of a body that end the message, if they have come in memory of their own.
    package init(decoding buffer: ByteBuffer, rest: ByteBuffer = ByteBuffer()) throws(DecodingFault) {
        var reader = BodyMessageReader(buffer: buffer, rest: rest)
        self = try reader.readMessage()
        try reader.expectEnd()
    }
}

extension ByteBuffer {
    fileprivate mutating func write(_ kind: BodyMessage.Kind, _ first: UInt64) {
        writeInteger(kind.rawValue)
        writeInteger(first, endianness: .little)
    }

    fileprivate mutating func write(_ id: BodyID) {
        writeInteger(id.origin, endianness: .little)
        writeInteger(id.sequence, endianness: .little)
    }
}

private struct BodyMessageReader {
    var buffer: ByteBuffer
    var rest: ByteBuffer

    mutating func readMessage() throws(DecodingFault) -> BodyMessage {
        let code: UInt8 = try read()
        guard let kind = BodyMessage.Kind(rawValue: code) else { throw .unknownCode(field: "kind", code: UInt64(code)) }
        let first: UInt64 = try read()
        switch kind {
        case .batch:
            let (id, offset, code) = (try readID(), try readOffset(), try read() as UInt8)
            guard code <= 1 else { throw .unknownCode(field: "end", code: UInt64(code)) }
            let checksum = code == 1 ? try read() as UInt32 : nil
            let bytes = try readBytes(countMin: code == 1 ? 0 : 1, countMax: BodyMessage.dataByteCountMax)
            return .batch(first, BodyBatch(id, offset: offset, bytes, tableChecksum: checksum))
        case .credit: return .credit(byteCount: first)
        case .open: return .open(first, try readID())
        case .data:
            let offset = try readOffset()
            return .data(first, offset: offset, try readBytes(countMax: BodyMessage.dataByteCountMax))
        case .finish: return .finish(first, length: try readOffset(), tableChecksum: try read())
        case .abort: return .abort(first)
        case .streams:
            let count = try count(first, max: BodyMessage.streamCountMax, elementByteCount: 8)
            var streams: [UInt64] = []
            for _ in 0..<count { streams.append(try read()) }
            return .streams(streams)
        case .discard:
            let count = try count(first, max: BodyMessage.discardCountMax, elementByteCount: 16)
            var ids: [BodyID] = []
            for _ in 0..<count { ids.append(try readID()) }
            return .discard(ids)
        case .accepted: return .accepted(first, byteCount: try readOffset())
        case .durable: return .durable(first)
        case .failed: return .failed(first, try readFailure())
        case .read:
            let id = try readID()
            let offset = try readOffset()
            let byteCount: UInt32 = try read()
            guard offset % UInt64(BodyFormat.blockByteCount) == 0, byteCount > 0,
                Int(byteCount) <= BodyMessage.readByteCountMax
            else { throw .invalid(field: "range") }
            return .read(request: first, id, offset: offset, byteCount: byteCount)
        case .bytes: return .bytes(try readAnswer(first))
        case .readFailed: return .readFailed(request: first, try readFailure())
        case .holds:
            let low: UInt64 = try read()
            let restore = RestoreID(high: try read(), low: low)
            return .holds(request: first, restore, try readIDs())
        case .keeps: return .keeps(request: first, index: try read(), try readIDs())
        case .held:
            let count = try count(UInt64(try read() as UInt32), max: BodyMessage.holdsCountMax, elementByteCount: 1)
            var answers: [Bool] = []
            for _ in 0..<count {
                let code: UInt8 = try read()
                guard code <= 1 else { throw .unknownCode(field: "answer", code: UInt64(code)) }
                answers.append(code == 1)
            }
            return .held(request: first, answers)
        case .askRoom: return .askRoom(request: first)
        case .room:
            let (spare, keyValue, code): (UInt64, UInt64, UInt8) = (try read(), try read(), try read())
            guard code <= 1 else { throw .unknownCode(field: "disk of the bodies", code: UInt64(code)) }
            let bodies = code == 1 ? try read() as UInt64 : nil
            return .room(request: first, NodeRoom(keyValueByteCount: keyValue, bodyByteCount: bodies, spareByteCount: spare))
        }
    }

    private mutating func readAnswer(_ request: UInt64) throws(DecodingFault) -> BodyBytes {
        let length = try readOffset()
        let tableChecksum: UInt32 = try read()
        let offset = try readOffset()
        let count = Int(try read() as UInt32)
        guard count <= BodyMessage.readByteCountMax / BodyFormat.blockByteCount else {
            throw .tooMany(field: "block checksums", count: count)
        }
        var checksums: [UInt32] = []
        for _ in 0..<count { checksums.append(try read()) }
        let bytes = try readBytes(countMax: BodyMessage.readByteCountMax)
        let blockCount = (bytes.readableBytes + BodyFormat.blockByteCount - 1) / BodyFormat.blockByteCount
        guard blockCount == count, offset % UInt64(BodyFormat.blockByteCount) == 0,
            offset + UInt64(bytes.readableBytes) <= length
        else { throw .invalid(field: "blocks") }
        return BodyBytes(
            request: request, length: length, tableChecksum: tableChecksum, offset: offset, blockChecksums: checksums,
            bytes: bytes)
    }

    func expectEnd() throws(DecodingFault) {
        let count = buffer.readableBytes + rest.readableBytes
        guard count == 0 else { throw .trailing(byteCount: count) }
    }

    private mutating func read<Integer: FixedWidthInteger>() throws(DecodingFault) -> Integer {
        guard let value = buffer.readInteger(endianness: .little, as: Integer.self) else {
            throw .truncated(missing: MemoryLayout<Integer>.size - buffer.readableBytes)
        }
        return value
    }

    private mutating func readID() throws(DecodingFault) -> BodyID {
        BodyID(origin: try read(), sequence: try read())
    }

    private mutating func readIDs() throws(DecodingFault) -> [BodyID] {
        let count = try count(UInt64(try read() as UInt32), max: BodyMessage.holdsCountMax, elementByteCount: 16)
        var ids: [BodyID] = []
        for _ in 0..<count { ids.append(try readID()) }
        return ids
    }

    /// A length or a place in a body.
    private mutating func readOffset() throws(DecodingFault) -> UInt64 {
        let offset: UInt64 = try read()
        guard offset <= StoredBody.lengthMax else { throw .invalid(field: "offset") }
        return offset
    }

    /// What is left.
    private mutating func readBytes(countMin: Int = 1, countMax: Int) throws(DecodingFault) -> ByteBuffer {
        if buffer.readableBytes == 0 { swap(&buffer, &rest) }
        guard buffer.readableBytes <= countMax else { throw .tooMany(field: "bytes", count: buffer.readableBytes) }
        guard buffer.readableBytes >= countMin else { throw .invalid(field: "bytes") }
        defer { buffer.moveReaderIndex(to: buffer.writerIndex) }
        return buffer.slice()
    }

    private mutating func readFailure() throws(DecodingFault) -> BodyFailure {
        let code: UInt8 = try read()
        guard let failure = BodyFailure(rawValue: code), failure != .unreachable else {
            throw .unknownCode(field: "failure", code: UInt64(code))
        }
        return failure
    }

    private func count(_ value: UInt64, max: Int, elementByteCount: Int) throws(DecodingFault) -> Int {
        guard value <= UInt64(max) else { throw .tooMany(field: "count", count: Int(clamping: value)) }
        let count = Int(value)
        guard count * elementByteCount <= buffer.readableBytes else {
            throw .truncated(missing: count * elementByteCount - buffer.readableBytes)
        }
        return count
    }
}
