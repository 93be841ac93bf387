import Authorization
import GRPCAPI
import MetadataState
import Testing

@Suite struct SessionCallTests {
    private static let id = "000102030405060708090a0b0c0d0e0F"

    private func attempt(
        _ session: String = "\(id).9", _ call: String = "1.2", account: String = "a", actor: String = "b", reads: [String] = []
    ) throws -> RequestAttempt {
        try SessionCall(session: session, call: call).attempt(number: 0, account: account, actor: actor, user: "", reads: reads)
    }

    @Test("A slot's name depends on the session, the caller and what is read, but not on the ticket or the sequence number")
    func names() throws {
        let first = try attempt()
        let later = try attempt("\(Self.id).10", "1.18446744073709551615")
        #expect(first.ticket == 9 && first.token.parameters == 2 && later.token.parameters == .max)
        #expect(later.token.high == first.token.high && later.token.low == first.token.low)
        let others = try [
            attempt("1\(Self.id.dropFirst()).9"), attempt("\(Self.id).9", "2.2"), attempt(account: "c"), attempt(actor: "c"),
            attempt(account: "ab", actor: ""), attempt(reads: ["b", "k"]), attempt(reads: ["b", "l"]),
        ]
        #expect(Set((others + [first]).map(\.token)).count == others.count + 1)
    }

    @Test(
        "Malformed headers are refused",
        arguments: [
            ("", "1.2"), (id, "1.2"), ("\(id).", "1.2"), ("\(id).0", "1.2"), ("\(id).a", "1.2"), ("\(id)0.9", "1.2"),
            ("g\(id.dropFirst()).9", "1.2"), ("\(id).9", ""), ("\(id).9", "1"), ("\(id).9", ".2"), ("\(id).9", "1."),
            ("\(id).9", "1.2.3"), ("\(id).9", "-1.2"), ("\(id).9", "1.18446744073709551616"),
        ])
    func malformed(session: String, call: String) {
        #expect(#expect(throws: S3Error.self) { try attempt(session, call) }?.code == "InvalidArgument")
    }
}
