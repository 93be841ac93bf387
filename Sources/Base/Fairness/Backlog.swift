import NIOCore

/// The waiting work of one account in a `FairQueue`. Each tenant has a line, and the lines are served in proportion to their weights.
struct Backlog<Waiter: Sendable>: Sendable {
    typealias Entry = (waiter: Waiter, claim: Claim, deadline: UInt64)

    private struct Line: Sendable {
        var entries = CircularBuffer<Entry>(initialCapacity: 1)
        var byteCount = 0
    }

    /// None is empty.
    private var lines: [String: Line] = [:]
    /// Sorted by `due`, which each entry raises by its cost divided by its weight.
    private var order: [(tenant: String, weight: Int, due: Double)] = []
    private(set) var load = Load()

    var first: Entry? { order.first.flatMap { lines[$0.tenant]?.entries.first } }

    /// The greatest among its tenants.
    /// - Parameter known: the last answer, which usually saves looking at every line.
    func weight(atMost known: Int) -> Int? { order.contains { $0.weight == known } ? known : order.map { $0.weight }.max() }

    /// A new line begins behind the first one, so that a trickle of small work cannot keep large work waiting.
    /// - Returns: false if the tenant has too much waiting already.
    mutating func add(_ entry: Entry, countMax: Int, byteCountMax: Int) -> Bool {
        let claim = entry.claim
        if let (count, byteCount) = lines[claim.tenant].map({ ($0.entries.count, $0.byteCount) }) {
            guard count < countMax, byteCount + claim.byteCount <= byteCountMax else { return false }
        } else {
            schedule(claim, after: order.first?.due ?? 0)
        }
        lines[claim.tenant, default: Line()].entries.append(entry)
        lines[claim.tenant]?.byteCount += claim.byteCount
        load.add(cost: claim.cost)
        return true
    }

    mutating func removeFirst() -> Entry {
        let (tenant, _, due) = order.removeFirst()
        let entry = removeFirst(of: tenant)
        if let next = lines[tenant]?.entries.first { schedule(next.claim, after: due) }
        return entry
    }

    mutating func removeExpired(at now: UInt64) -> [Entry] {
        var expired: [Entry] = []
        for line in order {
            while let first = lines[line.tenant]?.entries.first, first.deadline <= now {
                expired.append(removeFirst(of: line.tenant))
            }
        }
        if !expired.isEmpty { order.removeAll { [lines] in lines[$0.tenant] == nil } }
        return expired
    }

    private mutating func schedule(_ claim: Claim, after start: Double) {
        let due = start + Double(claim.cost) / Double(claim.weight)
        order.insert((claim.tenant, claim.weight, due), at: order.lastIndex { $0.due <= due }.map { $0 + 1 } ?? 0)
    }

    private mutating func removeFirst(of tenant: String) -> Entry {
        guard let entry = lines[tenant]?.entries.popFirst() else { preconditionFailure("no line is empty") }
        lines[tenant]?.byteCount -= entry.claim.byteCount
        if lines[tenant]?.entries.isEmpty == true { lines[tenant] = nil }
        load.remove(cost: entry.claim.cost)
        return entry
    }
}
