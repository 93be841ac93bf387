import MetadataState
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("The fields that coders share")
struct FieldTests {
    @Test(arguments: zip([LengthWidth.bits8, .bits16, .bits32], [1, 2, 4]))
    func aLengthTakesItsWidth(width: LengthWidth, byteCount: Int) throws {
        var bytes: [UInt8] = []
        bytes.appendBytes([97, 98], length: width)
        #expect(bytes == [UInt8](fields: "2/\(byteCount) ab"))
        var reader = BytesReader(bytes)
        let read = try reader.readBytes(length: width)
        #expect(read == [97, 98])
    }

    private static let damage: [(String, DecodingFault)] = [
        ("3/2", .tooMany(field: "map", count: 3)),
        ("2/2  5 0/1", .truncated(missing: 8)),
        ("2/2  5 0/1  5 0/1", .invalid(field: "map")),
        ("2/2  5 0/1  4 0/1", .invalid(field: "map")),
        ("1/2  5 2/1", .unknownCode(field: "value", code: 2)),
    ]

    @Test func damageIsRefusedWithItsCause() {
        func read(_ fields: String) throws -> [UInt64: UInt8?] {
            var reader = BytesReader([UInt8](fields: fields))
            return try reader.readMap("map", count: .bits16, max: 2) { pair in
                try (pair.readUInt64(), pair.readOptional("value") { try $0.readUInt8() })
            }
        }
        for (fields, fault) in Self.damage { #expect(throws: fault) { try read(fields) } }
    }
}
