import RustFSMetadata
import Testing

@Suite("Revisions, small bodies and released bodies in the library", .timeLimit(.minutes(1)))
struct RevisionTests {
    private func external(_ place: UInt8) -> ObjectBody {
        .external(description: [place], byteCount: 9, md5: [UInt8](repeating: 1, count: 16))
    }

    @Test("A revision detects a change that the ETag hides, and is the same wherever it is reported")
    func revisions() async throws {
        try await withEngine { engine in
            let first = try await engine.putObject("a", in: "data", external(1), ifRevision: 0)
            let second = try await engine.putObject("a", in: "data", external(2), ifRevision: first.revision)
            #expect(second.etag == first.etag && second.revision > first.revision)
            let refusal = await #expect(throws: MetadataError.self) {
                try await engine.putObject("a", in: "data", external(3), ifRevision: first.revision)
            }
            #expect(refusal?.code == .preconditionFailed && refusal?.currentRevision == second.revision)
            #expect(try await engine.headObject("a", in: "data").revision == second.revision)
            #expect(try await engine.listObjects(in: "data").objects.map(\.revision) == [second.revision])
            #expect(try await engine.listVersions(of: "a", in: "data").map(\.object.revision) == [second.revision])
            #expect(
                await code { try await engine.deleteObject("a", in: "data", ifRevision: first.revision) } == .preconditionFailed
            )
            let deleted = try await engine.deleteObject("a", in: "data", ifRevision: second.revision)
            let changes = try await engine.listChanges(after: nil, prefix: "a").changes
            #expect(changes.map(\.revision) == [first.revision, second.revision, deleted.revision])
        }
    }

    @Test("A reference to a method still means the one without the newer parameters")
    func references() async throws {
        try await withEngine { engine in
            let watch = engine.watch
            let first = try await watch(nil, [], "").first { _ in true }
            #expect(first?.kind == .bucketCreated)
        }
    }

    @Test("A read in a transaction sees the steps before it")
    func reads() async throws {
        try await withEngine { engine in
            var transaction = Transaction()
            transaction.get("a", in: "data")
            transaction.put("a", in: "data", .bytes([1]), ifRevision: 0)
            transaction.get("a", in: "data")
            transaction.setTags(["k": "v"], of: "a", in: "data")
            transaction.get("a", in: "data", withBody: false)
            let results = try await engine.commitAndRead(transaction)
            #expect(results.map(\.content?.body) == [nil, nil, .bytes([1]), nil, nil])
            #expect(results[4].content?.object.attributes.tags == ["k": "v"])
            let (put, tagged) = (results[1].revision, results[3].revision)
            #expect(results.map(\.revision) == [0, put, put, tagged, tagged])
            let refusal = await #expect(throws: MetadataError.self) { try await engine.commit(transaction) }
            #expect(refusal?.stepIndex == 1 && refusal?.currentRevision == tagged)
        }
    }

    @Test("Listings and watches carry small bodies in bounded pages, and never the body of a later change")
    func bodies() async throws {
        try await withEngine { engine in
            let begin = try await engine.changePosition()
            let full = ObjectBody.bytes([UInt8](repeating: 1, count: 128 << 10))
            try await engine.putObject("a", in: "data", .bytes([1]))
            try await engine.putObject("a", in: "data", .bytes([]))
            try await engine.putObject("b", in: "data", external(1))
            try await engine.putObject("c", in: "data", .bytes([UInt8](repeating: 1, count: 200_000)))
            for number in 0..<10 { try await engine.putObject("d\(number)", in: "data", full) }
            let page = try await engine.listObjects(in: "data", withBodies: true)
            #expect(page.objects.prefix(3).map(\.content?.body) == [.bytes([]), external(1), nil])
            #expect(page.next == "d7")
            #expect(try await engine.listChanges(after: begin, withBodies: true).isLast == false)
            var seen: [ObjectBody?] = []
            for try await change in engine.watch(after: begin, withBodies: true).prefix(14) {
                seen.append(change.content?.body)
            }
            #expect(Array(seen[..<4]) == [nil, .bytes([]), external(1), nil])
            #expect(seen.count { $0 == full } == 10)
        }
    }

    @Test("A supplied modification time is kept, unless it is in the future")
    func modificationTime() async throws {
        try await withEngine { engine in
            try await engine.putObject("a", in: "data", external(1), modifiedMilliseconds: 1234)
            #expect(try await engine.headObject("a", in: "data").modifiedMilliseconds == 1234)
            #expect(
                await code { try await engine.putObject("a", in: "data", .bytes([]), modifiedMilliseconds: .max) }
                    == .invalidArgument)
        }
    }

    @Test("A released body is listed until it is acknowledged")
    func released() async throws {
        try await withEngine { engine in
            for place: UInt8 in 1...3 { try await engine.putObject("a", in: "data", external(place)) }
            let page = try await engine.listReleasedBodies(in: "data", countMax: 1)
            let body = try #require(page.bodies.last)
            #expect(page.queueLength == 2 && body.description == [1] && body.key == "a" && body.byteCount == 9)
            #expect(try await engine.listReleasedBodies(in: "data", after: body.id).bodies.map(\.description) == [[2]])
            #expect(try await engine.acknowledgeReleasedBodies([body.id], in: "data") == 1)
            #expect(try await engine.acknowledgeReleasedBodies([body.id], in: "data") == 0)
        }
    }
}
