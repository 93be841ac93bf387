import MetadataState
import NIOCore
import Testing

@Suite struct SmallObjectTests {
    @Test("Listings and reads have small bodies and descriptions, and no large bodies")
    func bodies() throws {
        let cases: [(VersionBody, String?)] = [
            (Sample.inline(""), ""), (Sample.inline("text"), "text"), (Sample.external("there"), "there"),
            (Sample.stored(1), nil),
        ]
        var harness = try ApplyHarness(coordinating: .enabled)
        for (body, expected) in cases {
            try harness.make(Sample.put("b", "k", body))
            let read = try SmallObject(#require(try harness.write(Sample.read("k"))))
            #expect(read.bytes == expected.map { ByteBuffer(string: $0) })
            #expect(try harness.list(.contents).contents == [read])
            let head = try SmallObject(#require(try harness.write(Sample.read("k", withBody: false))))
            #expect(head.info == read.info && head.bytes == nil)
        }
    }

    @Test("A read sees the changes before it in its transaction")
    func order() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        let read = Sample.read("k").change
        let replies = try harness.transact([read, Sample.put("b", "k"), read, Sample.delete("b", "k"), read]).map {
            try $0.get()
        }
        #expect(replies[0] == .read(nil) && replies[4] == .read(nil))
        let object = try SmallObject(#require(ReadObject.unwrap(replies[2])))
        #expect(object.info.revision == replies[1].putResult?.revision)
    }

    @Test("A transaction and a page each stop at a megabyte, whether of bodies or of attributes", arguments: [false, true])
    func limits(isBody: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let text = String(repeating: "x", count: 30_000)
        let (body, attributes) = (Sample.inline(isBody ? text : ""), StoredAttributes(contentType: isBody ? nil : text))
        _ = try harness.transact((10..<46).map { Sample.put("b", "\($0)", body, attributes: attributes) })
        let page = try harness.list(.contents)
        #expect(page.contents.count == 35 && page.nextStartAfter == Array("44".utf8))
        let reads = Array(repeating: Sample.read("10").change, count: 35)
        let outcomes = try harness.commit([.transaction(reads.dropLast()), .transaction(reads)])
        #expect(outcomes.map { $0.results.last?.code } == [nil, .limitExceeded])
    }
}
