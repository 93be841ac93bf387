import GRPCServer
import NIOCore
import Testing

@Suite struct SyntaxTests {
    /// All messages, then what was wrong.
    private func read(_ bytes: [UInt8], cutInto byteCount: Int) -> (messages: [[UInt8]], fault: GRPCMessageFault?, unread: Int)
    {
        var decoder = GRPCMessageDecoder(messageByteCountMax: 1000)
        var messages: [[UInt8]] = []
        for start in stride(from: 0, to: bytes.count, by: byteCount) {
            decoder.feed(ByteBuffer(bytes: bytes[start..<min(start + byteCount, bytes.count)]), hasRoom: byteCount > 2)
            do throws(GRPCMessageFault) {
                while let message = try decoder.next() { messages.append(Array(message.readableBytesView)) }
            } catch {
                return (messages, error, 0)
            }
        }
        return (messages, nil, decoder.unreadByteCount)
    }

    @Test("Messages are the same however their bytes are cut", arguments: [1, 2, 3, 5, 7, 64, 999, 5000])
    func cuts(byteCount: Int) {
        let messages: [[UInt8]] = [[], [1], Array(repeating: 2, count: 1000), [], [3, 4, 5], Array(repeating: 6, count: 300)]
        let bytes = messages.flatMap { message -> [UInt8] in
            [0, 0, 0, UInt8(message.count >> 8), UInt8(message.count & 255)] + message
        }
        #expect(read(bytes, cutInto: byteCount) == (messages, nil, 0))
        #expect(read(bytes.dropLast(), cutInto: byteCount) == (Array(messages.dropLast()), nil, 304))
    }

    @Test("A message keeps neither earlier ones in memory nor the buffer that it came in", arguments: [false, true])
    func keepsLittle(hasRoom: Bool) throws {
        var decoder = GRPCMessageDecoder(messageByteCountMax: 1 << 20)
        let socketBuffer = ByteBuffer(repeating: 0, count: 128 << 10)
        decoder.feed(try #require(socketBuffer.getSlice(at: 0, length: 6)))
        var capacities = [try #require(try decoder.next()).storageCapacity]
        // Each frame ends one byte into the next message.
        for length in [1 << 20] + Array(repeating: 500, count: 1000) {
            var frame = ByteBuffer(integer: UInt32(length))
            frame.writeRepeatingByte(0, count: length + 1)
            decoder.feed(frame, hasRoom: hasRoom)
            let message = try #require(try decoder.next())
            #expect(message.readableBytes == length)
            if length == 500 { capacities.append(message.storageCapacity) }
        }
        #expect(try #require(capacities.max()) <= 16 << 10)
    }

    @Test("Messages that pile up come out whole, each in a buffer of about its size", arguments: [10, 70_000, 300_000])
    func backlog(length: Int) throws {
        var (decoder, bytes) = (GRPCMessageDecoder(messageByteCountMax: 1 << 20), ByteBuffer())
        let count = min(20_000, 4_000_000 / length)
        for number in 0..<count {
            bytes.writeMultipleIntegers(UInt8(0), UInt32(length))
            bytes.writeRepeatingByte(UInt8(truncatingIfNeeded: number), count: length)
        }
        while bytes.readableBytes > 0 {
            decoder.feed(bytes.readSlice(length: min(16_000, bytes.readableBytes)) ?? ByteBuffer())
        }
        for number in 0..<count {
            try #require(decoder.unreadByteCount == (count - number) * (length + 5))
            let message = try #require(try decoder.next())
            try #require(message == ByteBuffer(repeating: UInt8(truncatingIfNeeded: number), count: length))
            try #require(message.storageCapacity <= max(256 << 10, 4 * length))
        }
        #expect(try decoder.next() == nil)
    }

    @Test(
        "A bad prefix is refused before its message comes",
        arguments: [
            ([0, 0, 0, 3, 233], .tooLong(byteCount: 1001)), ([0, 255, 255, 255, 255], .tooLong(byteCount: 4_294_967_295)),
            ([1, 0, 0, 0, 1], .compressed), ([2, 0, 0, 0, 1], .malformed), ([255, 255, 255, 255, 255], .malformed),
        ] as [([UInt8], GRPCMessageFault)])
    func prefixes(prefix: [UInt8], fault: GRPCMessageFault) {
        for byteCount in 1...5 { #expect(read([0, 0, 0, 0, 0] + prefix, cutInto: byteCount) == ([[]], fault, 0)) }
    }

    @Test(
        "A timeout has 1 to 8 digits and a unit",
        arguments: [
            ("1S", 1_000_000_000), ("00300000u", 300_000_000), ("29996697u", 29_996_697_000), ("99999999n", 99_999_999),
            ("0m", 0), ("5M", 300_000_000_000), ("1H", 3_600_000_000_000), ("99999999H", 7_200_000_000_000_000_000),
            ("", nil), ("S", nil), ("123456789u", nil), ("1s", nil), ("-1S", nil), ("1 S", nil), ("1.5S", nil), ("٣S", nil),
        ] as [(String, Int64?)])
    func timeouts(text: String, nanoseconds: Int64?) {
        var reader = GRPCHeaderReader()
        let head = reader.read([("grpc-timeout", text)])
        #expect(head?.timeout?.nanoseconds == nanoseconds)
        #expect(head?.refusal == (nanoseconds == nil ? .badTimeout : nil))
    }

    @Test("Binary headers are base64, with and without padding")
    func binaryHeaders() {
        for bytes: [UInt8] in [[], [0], [0, 255], [1, 2, 3], [1, 2, 3, 4]] {
            let text = GRPCBinaryHeader.encode(bytes)
            #expect(!text.hasSuffix("="))
            #expect(GRPCBinaryHeader.decode(text) == bytes)
            #expect(GRPCBinaryHeader.decode(text + String(repeating: "=", count: (4 - text.count % 4) % 4)) == bytes)
        }
        #expect(GRPCBinaryHeader.decode("*") == nil)
    }
}
