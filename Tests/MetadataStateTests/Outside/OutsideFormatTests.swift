import BodyIdentity
import MetadataState
import Testing

@Suite struct OutsideFormatTests {
    static let copy = OutsideCopy(
        store: "a", lineage: OutsideID(high: 1, low: 2), nonce: 0xab, body: BodyID(origin: 4, sequence: 5), birth: 6)

    @Test("A segment has exactly one key")
    func keys() {
        let key =
            "00000000000000010000000000000002/bodies/00000000000000ab-00000000000000040000000000000005-0000000000000006/0000001f"
        #expect(Self.copy.key(segment: 31) == key)
        let parsed = OutsideCopy.parse(key, store: "a")
        #expect(parsed?.copy == Self.copy && parsed?.segment == 31)
        for other in ["", "/" + key, key + "0", key + "/", key.uppercased(), "+" + key.dropFirst(), Self.copy.keyPrefix] {
            #expect(OutsideCopy.parse(other, store: "a") == nil, "\(other)")
        }
    }

    @Test("Segments hold 64 blocks, each with its checksum")
    func segments() {
        let lengths: [UInt64] = [0, 1, 8_388_608, 8_388_609]
        #expect(lengths.map { OutsideSegments(length: $0).count } == [0, 1, 1, 2])
        let segments = OutsideSegments(length: 8_519_681)
        #expect(segments.content(of: 1) == 8_388_608..<8_519_681)
        #expect([0, 1, 2].map(segments.storedByteCount) == [8_388_864, 131_081, 0])
        #expect(segments.storedRange(ofBlocks: 1..<3) == 131_076..<393_228)
        #expect(segments.storedRange(ofBlocks: 65..<66) == 131_076..<131_081)
    }

    @Test("A reference has the new layout only if it has a copy")
    func references() {
        var reference = BodyReference(.part(key: [9]), length: 7)
        let fields: [UInt8] = [1, 7, 0, 0, 0, 0, 0, 0, 0, 9]
        #expect(reference.encode() == [2] + fields)
        (reference.isLocal, reference.copy) = (false, Self.copy)
        var expected: [UInt8] = [3, 0, 1, 0, 0, 0, 0x61]
        for number: UInt64 in [1, 2, 0xab, 4, 5, 6] { expected.appendLittleEndian(number) }
        #expect(reference.encode() == expected + fields)
    }

    @Test("Each kind of change keeps its code and its fields, and needs cluster version 12")
    func operations() throws {
        let (copy, body, lineage, other) = (Self.copy, Self.copy.body, Self.copy.lineage, OutsideID(high: 8, low: 9))
        let changes: [OutsideChange] = [
            .register(store: "a", id: other, lineage: lineage),
            .reserve(body, store: "a", lineage: lineage, nonce: 3, forMove: true),
            .renew(copy), .release([copy, copy]), .discard(body), .expire([copy], before: 3), .placeDefault(.local),
            .place(bucket: "b", .store("a"), move: true, from: .local), .advanceJob(bucket: "b"), .finishMove(copy),
            .beginReturn(body),
            .finishReturn(body, begun: 3, holders: [1, 2]),
            .lineage(LineageChange(.adopt, other, store: "a", lineage: lineage)),
            .forget([copy], lineage: other),
        ]
        for (code, change) in zip(UInt8(1)..., changes) {
            let operation = MetadataOperation(opID: 1, timestamp: 2, change: change.change)
            #expect(operation.encoded[MetadataOperation.headerByteCount] == code)
            let bytes = operation.encoded
            let decoded = try MetadataOperation(decoding: bytes.span)
            #expect(decoded == operation)
        }
        let put = MetadataOperation.Payload.change(Sample.put("b", "k", .stored(StoredBody(id: body.bornOutside, length: 1))))
        #expect(!put.needsHolders)
    }
}
