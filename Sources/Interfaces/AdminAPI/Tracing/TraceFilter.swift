import AdminDocuments
import RequestLog

/// Decides which requests a trace shows. It runs on the requests' threads.
struct TraceFilter: Sendable {
    private let poll: TracePoll
    private let operations: Set<String>?
    private let statuses: [Range<Int>]?

    init(_ poll: TracePoll) {
        self.poll = poll
        operations = poll.operations.map { Set($0.map { $0.lowercased() }) }
        statuses = poll.statuses?.compactMap(Self.statuses)
    }

    func matches(_ record: RequestRecord) -> Bool {
        let hasFailed = record.status >= 400 || record.error != nil || record.isBrokenOff
        let isRefused = record.status == 401 || record.status == 403
        if record.interface == .admin, record.operation == TransferRoute.trace.action, !isRefused { return false }
        if poll.errors == true, !hasFailed { return false }
        if let least = poll.minDurationMs, record.durationNanoseconds / 1_000_000 < least { return false }
        if let interfaces = poll.interfaces, !interfaces.contains(record.interface.rawValue) { return false }
        if let statuses, !statuses.contains(where: { $0.contains(record.status) }) { return false }
        if let bucket = poll.bucket, record.bucket != bucket { return false }
        // Keys are bytes: `hasPrefix` would compare whole characters, and normalize them.
        if let prefix = poll.prefix, !(record.key ?? "").utf8.starts(with: prefix.utf8) { return false }
        if let users = poll.users, !users.contains(where: { $0 == record.user || $0 == record.accessKey }) { return false }
        guard let operations else { return true }
        let name = record.operation.lowercased()
        return operations.contains(name) || operations.contains("\(record.interface.rawValue).\(name)")
    }

    static func statuses(_ text: String) -> Range<Int>? {
        let isClass = text.lowercased().hasSuffix("xx")
        guard let first = Int(isClass ? "\(text.dropLast(2))00" : text), (100..<600).contains(first) else { return nil }
        return first..<first + (isClass ? 100 : 1)
    }
}
