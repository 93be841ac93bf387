import BodyReplication
import Testing

@Suite struct NodeRoomTests {
    static let need = NodeRoom.Need(stateByteCount: 100, bodyByteCount: 500, copyByteCount: 30)

    static func shortages(_ room: NodeRoom, _ need: NodeRoom.Need = need) -> [String] {
        room.shortages(for: need).map { "\($0.directory) \($0.neededByteCount) \($0.freeByteCount)" }
    }

    static let cases: [(UInt64, UInt64?, [String])] = [
        (740, nil, []), (739, nil, ["kv_path 740 739"]), (240, 510, []), (239, 510, ["kv_path 240 239"]),
        (9999, 509, ["mx_path 510 509"]), (0, 0, ["kv_path 240 0", "mx_path 510 0"]),
    ]

    @Test("Needs add up on a shared disk, and count apart on two", arguments: cases)
    func disks(keyValue: UInt64, bodies: UInt64?, expected: [String]) {
        #expect(Self.shortages(NodeRoom(keyValueByteCount: keyValue, bodyByteCount: bodies, spareByteCount: 10)) == expected)
    }

    @Test("A full disk that is not written to is no obstacle")
    func untouched() {
        let room = NodeRoom(keyValueByteCount: 210, bodyByteCount: 0, spareByteCount: 10)
        #expect(Self.shortages(room, NodeRoom.Need(stateByteCount: 100)).isEmpty)
    }

    @Test("Huge figures do not overflow")
    func huge() {
        let room = NodeRoom(keyValueByteCount: 1, bodyByteCount: nil, spareByteCount: .max)
        #expect(Self.shortages(room, NodeRoom.Need(stateByteCount: .max, bodyByteCount: .max)) == ["kv_path \(UInt64.max) 1"])
    }

    @Test("A member that tells only of kv_path is taken to be set up like this node")
    func assumed() {
        var own = NodeRoom(keyValueByteCount: 0, bodyByteCount: nil, spareByteCount: 10)
        #expect(Self.shortages(own.assumed(forKeyValueByteCount: 240)) == ["kv_path 740 240"])
        own.bodyByteCount = 0
        #expect(Self.shortages(own.assumed(forKeyValueByteCount: 240)).isEmpty)
    }
}
