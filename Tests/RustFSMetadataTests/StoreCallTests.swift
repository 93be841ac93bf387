import RustFSMetadata
import Testing

@Suite("Ranges, prefixes and whole transactions in the library", .timeLimit(.minutes(1)))
struct StoreCallTests {
    private func putting(_ keys: [String]) -> Transaction {
        var transaction = Transaction()
        for key in keys { transaction.put(key, in: "data", .bytes([])) }
        return transaction
    }

    @Test("A page that reaches the end key is the last")
    func endKey() async throws {
        try await withEngine { engine in
            try await engine.commit(putting(["a", "b", "c"]))
            let page = try await engine.listObjects(in: "data", before: "c", countMax: 2)
            #expect(page.objects.map(\.key) == ["a", "b"])
            #expect(page.next == nil)
        }
    }

    @Test("A prefix is empty once earlier steps have deleted all of its objects")
    func emptyPrefix() async throws {
        func removing(_ keys: [String]) -> Transaction {
            var transaction = Transaction()
            for key in keys { transaction.delete(key, in: "data") }
            transaction.requireEmpty(prefix: "d/", in: "data")
            return transaction
        }
        let (partial, whole) = (removing(["d/1"]), removing(["d/1", "d/2"]))
        try await withEngine { engine in
            try await engine.commit(putting(["d/1", "d/2", "e"]))
            let refusal = await #expect(throws: MetadataError.self) { try await engine.commit(partial) }
            #expect(refusal?.code == .preconditionFailed && refusal?.stepIndex == 1)
            #expect(try await engine.commit(whole).count == 3)
        }
    }

    @Test("Transactions arrive whole across pages and filters", arguments: ["k", "k1"])
    func transactions(prefix: String) async throws {
        let groups: [[String]] = [["k1", "k2"], (0..<1000).map { "k\($0)" }, ["k1", "other"]]
        try await withEngine { engine in
            for keys in groups { try await engine.commit(putting(keys)) }
            let page = try await engine.listChanges(after: nil, prefix: prefix)
            #expect(page.isMidTransaction == (prefix == "k"))
            var watched = engine.watch(after: nil, prefix: prefix).transactions.makeAsyncIterator()
            for keys in groups {
                let changes = try await watched.next()
                let expected = keys.filter { $0.hasPrefix(prefix) }
                #expect(changes?.compactMap(\.key) == expected)
            }
        }
    }

    @Test("New attributes keep an external body with a 32-byte digest")
    func attributes() async throws {
        let body = ObjectBody.external(description: [1], byteCount: 9, md5: Array(0..<32))
        try await withEngine { engine in
            let written = try await engine.putObject("a", in: "data", body)
            #expect(written.etag.description == "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f")
            var transaction = Transaction()
            transaction.setAttributes(ObjectAttributes(contentType: "a/b"), of: "a", in: "data", if: .matches(written.etag))
            transaction.get("a", in: "data")
            let found = try await engine.commitAndRead(transaction)[1].content
            #expect(found?.body == body)
            #expect(found?.object.attributes.contentType == "a/b")
        }
    }
}
