package import MetadataState

/// The requests that wait in a `LeaseQueue`. Accounts take turns, so that one account's flood cannot let another's leases expire.
package struct LeaseBacklog<Caller: Sendable>: Sendable {
    package struct Request: Sendable {
        package let leases: [LeaseReference]
        package let caller: Caller

        var count: Int { max(1, leases.count) }
    }

    private struct Line: Sendable {
        var requests: ArraySlice<Request> = []
        var count = 0
    }

    /// Enough for all the leases of an account at once.
    package static var countPerAccountMax: Int { 256_000 }

    private var lines: [String: Line] = [:]
    /// The keys of `lines`, in the order of their turns.
    private var turns: [String] = []
    /// Of all waiting leases. An empty request counts as one.
    package private(set) var count = 0

    package init() {}

    /// - Parameter leases: of one account.
    /// - Returns: false if too many of that account's are waiting.
    package mutating func add(_ leases: [LeaseReference], for caller: Caller) -> Bool {
        let (account, request) = (leases.first?.account ?? "", Request(leases: leases, caller: caller))
        let waitingCount = lines[account]?.count ?? 0
        guard waitingCount + request.count <= Self.countPerAccountMax else { return false }
        if waitingCount == 0 { turns.append(account) }
        lines[account, default: Line()].requests.append(request)
        lines[account]?.count += request.count
        count += request.count
        return true
    }

    /// - Parameter countMax: no less than the largest request.
    package mutating func take(countMax: Int) -> [Request] {
        var (taken, room): ([Request], Int) = ([], countMax)
        // A turn takes as many requests as fit, so that small ones do not each wait for another account's large one.
        while let account = turns.first, taken.isEmpty || (lines[account]?.count ?? 0) <= room,
            var line = lines.removeValue(forKey: account)
        {
            turns.removeFirst()
            while let request = line.requests.first, request.count <= room {
                taken.append(line.requests.removeFirst())
                room -= request.count
                line.count -= request.count
            }
            if line.count == 0 { continue }
            lines[account] = line
            turns.append(account)
            break
        }
        count -= countMax - room
        return taken
    }
}
