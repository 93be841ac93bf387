/// The value of "session-page/" + place: results of the calls of all clients' sessions, in the order of the log
/// (docs/formats/coordination.md). They share a record because the store's work is for each record, not for its bytes.
package struct SessionPage: Sendable {
    /// A page is closed by the entry that reaches this size. Each batch writes the open page again, so it is small.
    package static let fullByteCount = 2048
    /// Enough for a transaction of about fifteen puts. Longer replies get a `RequestRecord`.
    package static let repliesByteCountMax = 1024

    private enum Code: UInt8 {
        case removal, result, payer
    }

    struct Entry {
        let slot: UInt128
        let offset: Int
        /// Without its replies. Nil: the slot's last call has moved to a record of its own.
        var record: RequestRecord?
        var repliesRange = 0..<0
    }

    package let number: UInt64
    package private(set) var bytes: [UInt8]
    /// Of the last result. Most results have the same as the one before, and do not repeat it.
    private var payer: (account: String, user: String)?

    init(number: UInt64) {
        self.number = number
        bytes = [1]
        bytes.reserveCapacity(Self.fullByteCount + 256)
        bytes.appendLittleEndian(number)
    }

    private init(number: UInt64, bytes: [UInt8]) { (self.number, self.bytes) = (number, bytes) }

    /// Checks all of the value, so that nothing can fail later.
    package static func decode(_ value: RawSpan) throws(RecordDamage) -> SessionPage {
        var reader = RecordReader("SessionPage")
        try reader.readLayoutVersion(1, value)
        var page = SessionPage(number: try reader.readUInt64(value), bytes: value.copy(0..<value.byteCount))
        for entry in try page.entries() {
            if let record = try page.record(of: entry), let account = record.account { page.payer = (account, record.user) }
        }
        return page
    }

    var isFull: Bool { bytes.count >= Self.fullByteCount }

    /// - Parameter replies: their encoded list.
    /// - Returns: the entry's offset.
    mutating func append(_ attempt: RequestAttempt, ticket: UInt64, expiresMilliseconds: UInt64, replies: [UInt8]) -> Int {
        let account = attempt.account ?? ""
        if payer?.account != account || payer?.user != attempt.user {
            payer = (account, attempt.user)
            bytes.append(Code.payer.rawValue)
            bytes.appendField(account)
            bytes.appendField(attempt.user)
        }
        let offset = bytes.count
        bytes.append(addingCapacity: 45 + replies.count) { room in
            room.append(Code.result.rawValue)
            room.appendLittleEndian(attempt.token.slot)
            room.appendLittleEndian(attempt.token.parameters)
            room.appendLittleEndian(ticket)
            room.appendLittleEndian(expiresMilliseconds)
            room.appendField(replies)
        }
        return offset
    }

    mutating func appendRemoval(of slot: UInt128) {
        bytes.append(Code.removal.rawValue)
        bytes.appendLittleEndian(slot)
    }

    func entries() throws(RecordDamage) -> [Entry] {
        let value = unsafe bytes.span.bytes
        var reader = RecordReader("SessionPage")
        _ = try reader.skip(9, value)
        var (account, user): (String?, String) = (nil, "")
        var entries: [Entry] = []
        entries.reserveCapacity(32)
        while reader.offset < value.byteCount {
            let offset = reader.offset
            let code: Code = try reader.readCode(value)
            if code == .payer {
                (account, user) = try (reader.readText(value), reader.readText(value))
                continue
            }
            let (low, high) = try (reader.readUInt64(value), reader.readUInt64(value))
            var entry = Entry(slot: UInt128(high) << 64 | UInt128(low), offset: offset)
            if code == .result {
                let (sequence, ticket) = try (reader.readUInt64(value), reader.readUInt64(value))
                guard account != nil, ticket != 0 else { throw RecordDamage("SessionPage", "a result has no payer or ticket") }
                var record = RequestRecord(expiresMilliseconds: try reader.readUInt64(value), parameters: sequence)
                (record.account, record.user, record.ticket) = (account, user, ticket)
                let byteCount = Int(try reader.readUInt32(value))
                let start = try reader.skip(byteCount, value)
                (entry.record, entry.repliesRange) = (record, start..<start + byteCount)
            }
            entries.append(entry)
        }
        return entries
    }

    /// With its replies.
    func record(of entry: Entry) throws(RecordDamage) -> RequestRecord? {
        guard var record = entry.record else { return nil }
        let value = unsafe bytes.span.bytes.extracting(entry.repliesRange)
        var reader = RecordReader("SessionPage")
        record.replies = try reader.readList(value)
        try reader.expectEnd(value)
        return record
    }
}

extension IdempotencyToken {
    /// For a call in a session, whose `parameters` are its sequence number.
    var slot: UInt128 { UInt128(high) << 64 | UInt128(low) }
}
