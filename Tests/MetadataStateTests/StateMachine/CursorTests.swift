import MetadataState
import Testing

@Suite("Cursors in the change feed")
struct CursorTests {
    private static func set(_ name: String, _ index: UInt64?) -> MetadataChange {
        .setCursor(SetCursor(name: name, position: index.map { CommitPosition(index: $0, offset: .max) }))
    }

    @Test("A cursor is set, moved and removed, and is no change of the feed")
    func life() throws {
        var harness = try ApplyHarness()
        try harness.make(Self.set("a", 7))
        try harness.make(Self.set("a/b", 8))
        try harness.make(Self.set("a", 3))
        #expect(try harness.cursors().mapValues(\.index) == ["a": 3, "a/b": 8])
        try harness.expectConsistent()
        try harness.make(Self.set("a", nil))
        try harness.make(Self.set("a", nil))
        #expect(try harness.cursors().keys.sorted() == ["a/b"])
        #expect(try harness.changes().isEmpty)
        try harness.expectConsistent()
    }

    @Test("Names and number are bounded")
    func limits() throws {
        var harness = try ApplyHarness()
        try harness.make(Self.set("1", 1))
        let long = String(repeating: "x", count: CursorLimits.nameByteCountMax)
        #expect(try harness.refusal(Self.set("", 1)) == .invalidArgument)
        #expect(try harness.refusal(Self.set(long + "x", 1)) == .invalidArgument)
        _ = try harness.commit([.batchOps((1..<CursorLimits.countMax).map { Self.set("\($0)", 1) })])
        try harness.make(Self.set(long, 1))
        #expect(try harness.refusal(Self.set("one more", 1)) == .limitExceeded)
        try harness.make(Self.set("1", 2))
        try harness.expectConsistent()
    }
}
