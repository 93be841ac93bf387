import GRPCServer
import Testing

extension GRPCHeaderReader {
    static let start = [(":method", "POST"), (":scheme", "http"), (":path", "/a/B"), ("content-type", "application/grpc")]

    mutating func read(_ fields: [(String, String)], after start: [(String, String)] = start) -> GRPCRequestHead? {
        for (name, value) in start + fields {
            let (name, value) = (Array(name.utf8), Array(value.utf8))
            add(name: name.span, value: value.span)
        }
        return finish()
    }
}

@Suite struct HeaderTests {
    @Test("A call has its own headers, and none of the call before")
    func nothingIsInherited() throws {
        let names = [
            "authorization", "x-amz-security-token", "user-agent", "x-rustfs-request-id", "x-rustfs-attempt", "x-rustfs-call",
            "x-rustfs-session", "x-rustfs-cluster-id", "rare", "other",
        ]
        let all = names.map { ($0, "\($0) 1") }
        var calls = [all, all, all.reversed(), []]
        for place in 1..<all.count {
            var (fewer, changed) = (all, all)
            fewer.remove(at: place)
            changed[place].1 = "\(names[place]) 2"
            calls += [all, fewer, all, changed, all + changed]
        }
        var reader = GRPCHeaderReader()
        let heads = calls.map { reader.read($0) }
        for (fields, head) in zip(calls, heads) {
            let headers = try #require(head).headers
            let expected = names.map { name in fields.first { $0.0 == name }?.1 }
            #expect(names.map(headers.first) == expected)
            #expect([headers.userAgent, headers.session, headers.clusterID] == [expected[2], expected[6], expected[7]])
        }
    }

    @Test("Credentials are the same object until the key or the token changes")
    func credentials() {
        let (one, two, token) = (("authorization", "Basic 1"), ("authorization", "Basic 2"), ("x-amz-security-token", "t"))
        var reader = GRPCHeaderReader()
        let seen = [[one], [("trace", "1"), one], [two], [two, token], [token, two], [two]].map {
            reader.read($0)?.headers.credentials
        }
        #expect(zip(seen, seen.dropFirst()).map { $0 === $1 } == [true, false, false, true, false])
        #expect(seen.map { $0?.authorization.last } == ["1", "1", "2", "2", "2", "2"])
        #expect(reader.read([token])?.headers.credentials == nil)
    }

    @Test(
        "A malformed header is refused every time, and the next call is not",
        arguments: [
            ("Upper", "a"), ("", "a"), ("a b", "a"), ("a:b", "a"), ("a", "b\n"), ("a", "\0"), ("authorization", "a\r"),
            ("x-rustfs-call", "\n"), (":authority", "late"), (":status", "200"), ("connection", "close"), ("te", "gzip"),
        ])
    func malformed(name: String, value: String) {
        var reader = GRPCHeaderReader()
        for _ in 0..<2 { #expect(reader.read([(name, value)]) == nil) }
        #expect(reader.read([("te", "trailers")])?.headers.path == "/a/B")
    }

    @Test("The method, the scheme and the path come exactly once", arguments: 0..<3)
    func pseudoHeaders(place: Int) {
        var (reader, start) = (GRPCHeaderReader(), GRPCHeaderReader.start)
        #expect(reader.read([], after: [start[place]] + start) == nil)
        start.remove(at: place)
        #expect(reader.read([], after: start) == nil)
    }
}
