import Crypto
import NIOCore
import PeerTransport
import RandomTestKit
import Testing

@Suite("Frames of the batch lane")
struct BatchFrameTests {
    private let key = SymmetricKey(size: .bits256)
    private static let payloads = [text("first", 900), text("second", 750), ByteBuffer(), text("last", 1)]

    private static func text(_ word: String, _ count: Int) -> ByteBuffer {
        ByteBuffer(string: String(repeating: word, count: count))
    }

    private func frames(_ key: SymmetricKey?) -> [(front: ByteBuffer, rest: ByteBuffer)] {
        var encoder = BatchFrameEncoder(key: key)
        return Self.payloads.enumerated().map { number, bytes in
            var payload = BatchPayload(bytes)
            return encoder.encode(ByteBuffer(string: "head \(number)"), &payload)
        }
    }

    private func wire(_ frames: [(front: ByteBuffer, rest: ByteBuffer)]) -> [UInt8] {
        frames.flatMap { Array(buffer: $0.front) + Array(buffer: $0.rest) }
    }

    private func read(_ bytes: [UInt8], _ key: SymmetricKey?, step: Int) -> (
        heads: [String], payloads: [ByteBuffer], fault: PeerWireFault?
    ) {
        var (decoder, heads, payloads) = (BatchFrameDecoder(key: key, byteCountMax: 8_192), [String](), [ByteBuffer]())
        for start in stride(from: 0, to: bytes.count, by: step) {
            var input = ByteBuffer(bytes: bytes[start..<min(start + step, bytes.count)])
            do {
                while let (head, payload) = try decoder.next(from: &input) {
                    heads.append(String(buffer: head))
                    payloads.append(payload)
                }
            } catch { return (heads, payloads, error) }
        }
        return (heads, payloads, nil)
    }

    private func decode(_ bytes: [UInt8], _ key: SymmetricKey?, step: Int = 1 << 20) -> (
        payloads: [ByteBuffer], fault: PeerWireFault?
    ) {
        let (heads, payloads, fault) = read(bytes, key, step: step)
        #expect(heads == heads.indices.map { "head \($0)" })
        return (payloads, fault)
    }

    @Test(
        "They arrive whole in pieces of any size, in memory that a direct write can use", arguments: [true, false],
        [1, 7, 5_000, 1 << 20])
    func roundTrip(isSealed: Bool, step: Int) {
        let (payloads, fault) = decode(wire(frames(isSealed ? key : nil)), isSealed ? key : nil, step: step)
        #expect(payloads == Self.payloads && fault == nil)
        #expect(payloads[0].withUnsafeReadableBytes { Int(bitPattern: $0.baseAddress) } % 4_096 == 0)
    }

    @Test("A payload is sealed once for all peers, under a key of its own, and nothing shows on the wire")
    func secrecy() {
        var (payload, again) = (BatchPayload(Self.payloads[0]), BatchPayload(Self.payloads[0]))
        var (first, second) = (BatchFrameEncoder(key: key), BatchFrameEncoder(key: SymmetricKey(size: .bits256)))
        let head = ByteBuffer(string: "head 0")
        let (one, other, repeated) = (first.encode(head, &payload), second.encode(head, &payload), first.encode(head, &again))
        #expect(one.rest == other.rest && one.front != other.front && one.rest != repeated.rest)
        let seen = String(decoding: wire([one]), as: UTF8.self)
        #expect(!seen.contains("first") && !seen.contains("head"))
    }

    @Test("A frame that is repeated, moved or left out ends the connection", arguments: [[0, 0], [0, 2, 1], [0, 3], [1]])
    func order(numbers: [Int]) {
        let all = frames(key)
        let (payloads, fault) = decode(wire(numbers.map { all[$0] }), key)
        #expect(payloads.count == (numbers[0] == 0 ? 1 : 0) && fault == .notAuthentic)
    }

    @Test("Neither another connection's frame nor another frame's payload opens")
    func strangers() {
        #expect(decode(wire(frames(SymmetricKey(size: .bits256))), key).fault == .notAuthentic)
        let all = frames(key)
        #expect(all[0].rest.readableBytes == all[1].rest.readableBytes)
        let (payloads, fault) = decode(wire([(all[0].front, all[1].rest)]), key)
        #expect(payloads.isEmpty && fault == .notAuthentic)
    }

    @Test("Nothing comes out of a frame that is cut or has a byte altered")
    func damage() {
        let bytes = wire([frames(key)[0]])
        for place in bytes.indices where place < 100 || place > bytes.count - 30 {
            var altered = bytes
            altered[place] ^= 1
            #expect(decode(altered + bytes, key).payloads.isEmpty)
            #expect(decode(Array(bytes[..<place]), key).payloads.isEmpty)
            #expect(decode(Array(bytes[..<place] + bytes[(place + 1)...]) + bytes, key).payloads.isEmpty)
        }
    }

    /// In the place of a target in `Fuzz`, which has no AES-GCM.
    @Test("Random damage never yields a frame that was not sent, except for a payload without TLS", arguments: [true, false])
    func mutations(isSealed: Bool) {
        let key = isSealed ? key : nil
        let all = frames(key)
        let (sent, starts) = (wire(all), all.indices.map { wire(Array(all[..<$0])).count })
        for seed: UInt64 in 0..<5_000 {
            var (random, bytes) = (SplitMix64(seed: seed), sent)
            for _ in 0...random.below(3) {
                // Most bytes are payload, so half of the changes aim at the lengths and heads.
                let place = min(
                    bytes.count, random.chance(50) ? random.pick(starts) + random.below(20) : random.below(sent.count))
                let range = place..<min(bytes.count, place + 1 + random.below(random.pick([1, 8, 5_000])))
                switch random.below(4) {
                case 0: bytes.replaceSubrange(range, with: random.bytes(count: range.count))
                case 1: bytes.replaceSubrange(range, with: repeatElement(random.pick([0, 255]), count: range.count))
                case 2: bytes.removeSubrange(range)
                default: bytes.insert(contentsOf: sent[random.pick(starts)...].prefix(range.count), at: place)
                }
            }
            let (whole, pieces) = (read(bytes, key, step: 1 << 20), read(bytes, key, step: 1 + random.below(300)))
            #expect(whole == pieces, "seed \(seed)")
            for (place, (head, payload)) in zip(whole.heads, whole.payloads).enumerated() {
                let number = Self.payloads.indices.first { head == "head \($0)" }
                #expect(number.map { Self.payloads[$0].readableBytes } == payload.readableBytes, "seed \(seed)")
                if isSealed { #expect(number == place && payload == Self.payloads[place], "seed \(seed)") }
            }
        }
    }

    @Test("Without TLS, a checksum guards the head; and no frame may be too long")
    func plain() {
        var bytes = wire(frames(nil))
        bytes[9] ^= 1
        #expect(decode(bytes, nil).fault == .wrongChecksum)
        #expect(decode([1, 0, 0, 0, 1, 32, 0, 0], key).fault == .frameTooLong(byteCount: 8_193, max: 8_192))
    }
}
