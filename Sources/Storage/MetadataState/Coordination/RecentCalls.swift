/// The last call of each slot that a session has used lately: a ring of `SessionPage`s, with an index.
///
/// A slot's last call is either here or in a `RequestRecord`, never in both. The ring has a fixed size, which bounds its memory and the
/// time to load it. What it pushes out moves to a record, so no client can make another one lose a result.
package struct RecentCalls: Sendable {
    /// About 1 MiB, which holds the results of 10,000 puts.
    package static let pageCountMax = 512
    /// The state machine is copied for a small batch, whose first change then copies one shard and not the whole index.
    private static let shardCount = 32

    struct Place {
        let sequence: UInt64
        let ticket: UInt64
        fileprivate let page: UInt64
        fileprivate let offset: Int
    }

    private(set) var open: SessionPage
    /// Oldest first.
    private var closed: [SessionPage]
    private var shards = [[UInt128: Place]](repeating: [:], count: shardCount)

    /// - Parameter pages: all that are stored, in any order.
    init(_ pages: [SessionPage]) throws(RecordDamage) {
        let pages = pages.sorted { $0.number < $1.number }
        (open, closed) = (pages.last ?? SessionPage(number: 0), pages.dropLast())
        guard closed.count == min(open.number, UInt64(Self.pageCountMax - 1)),
            zip(pages, pages.dropFirst()).allSatisfy({ $1.number - $0.number == 1 })
        else { throw RecordDamage("SessionPage", "a page is missing") }
        for page in pages {
            for entry in try page.entries() {
                self[entry.slot] = entry.record.map {
                    Place(sequence: $0.parameters, ticket: $0.ticket, page: page.number, offset: entry.offset)
                }
            }
        }
    }

    private(set) subscript(slot: UInt128) -> Place? {
        get { shards[Self.shard(of: slot)][slot] }
        set { shards[Self.shard(of: slot)][slot] = newValue }
    }

    private static func shard(of slot: UInt128) -> Int { Int(UInt(truncatingIfNeeded: slot) % UInt(shardCount)) }

    var slots: [UInt128] { shards.flatMap(\.keys).sorted() }

    func record(of slot: UInt128) throws(RecordDamage) -> RequestRecord? {
        guard let place = self[slot] else { return nil }
        let page = place.page == open.number ? open : closed[closed.count - Int(open.number - place.page)]
        guard let entry = try page.entries().first(where: { $0.offset == place.offset }) else { return nil }
        return try page.record(of: entry)
    }

    mutating func add(_ attempt: RequestAttempt, ticket: UInt64, expiresMilliseconds: UInt64, replies: [UInt8]) {
        let offset = open.append(attempt, ticket: ticket, expiresMilliseconds: expiresMilliseconds, replies: replies)
        self[attempt.token.slot] = Place(sequence: attempt.token.parameters, ticket: ticket, page: open.number, offset: offset)
    }

    mutating func remove(_ slot: UInt128) {
        self[slot] = nil
        open.appendRemoval(of: slot)
    }

    /// Opens the next page. - Returns: the page whose place that takes, and those of its calls that are still the last of their slots.
    mutating func turnPage() throws(RecordDamage) -> (page: SessionPage, calls: [(slot: UInt128, record: RequestRecord)])? {
        closed.append(open)
        open = SessionPage(number: open.number + 1)
        guard closed.count == Self.pageCountMax else { return nil }
        let oldest = closed.removeFirst()
        var calls: [(slot: UInt128, record: RequestRecord)] = []
        for entry in try oldest.entries() {
            guard let place = self[entry.slot], place.page == oldest.number, place.offset == entry.offset,
                let record = try oldest.record(of: entry)
            else { continue }
            self[entry.slot] = nil
            calls.append((entry.slot, record))
        }
        return (oldest, calls)
    }
}
