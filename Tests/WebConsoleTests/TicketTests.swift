import Testing
import WebConsole

@Suite("What a browser keeps for the console")
struct TicketTests {
    private let ticket = Tickets(masterSecrets: ["old"]).seal("alice", for: .session, until: 100)

    @Test(
        "A ticket opens for its purpose, before its end, where its master key is",
        arguments: [
            (["old"], Tickets.Purpose.session, 99, true), (["new", "old"], .session, 99, true), (["old"], .session, 100, false),
            (["old"], .content, 99, false), (["new"], .session, 99, false), ([], .session, 99, false),
        ])
    func opening(secrets: [String], purpose: Tickets.Purpose, now: Int, opens: Bool) {
        let value: String? = Tickets(masterSecrets: secrets).open(ticket, for: purpose, now: now)
        #expect(value == (opens ? "alice" : nil))
    }

    @Test("Nodes without a master key have no key in common")
    func withoutMasterKey() {
        let (one, other) = (Tickets(masterSecrets: []), Tickets(masterSecrets: []))
        let ticket = one.seal(7, for: .session, until: 1)
        let opened: [Int?] = [one, other].map { $0.open(ticket, for: .session, now: 0) }
        #expect(opened == [7, nil])
    }
}
