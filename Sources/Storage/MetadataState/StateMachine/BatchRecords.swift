import KeyValueStore

/// Records of `system` that most operations of a batch use. Each is read and written at most once a batch.
///
/// It is part of the state machine's value, so it is rolled back and discarded with that.
/// Until `flush`, the transaction shows a changed record as it was. Call that before writing one in any other way.
struct BatchRecords<Record: FieldRecord> {
    private struct Entry {
        let key: [UInt8]
        let stored: Stored<Record>?
        var record: Record?
    }

    /// They are searched one by one, and an operation that may be rolled back copies them all.
    private static var countMax: Int { 16 }

    private var entries: [Entry] = []

    /// Writes nothing, so a refusal may follow.
    mutating func read(_ key: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> Record? {
        guard let place = try place(of: key, writer) else { return try writer.record(key) }
        return entries[place].record
    }

    /// As `DigestingTransaction.update`.
    mutating func update(
        _ key: [UInt8], _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ change: (inout Record?) -> Void
    ) throws(ApplyStop) {
        guard let place = try place(of: key, writer) else { return try writer.update(key, change) }
        change(&entries[place].record)
    }

    /// Writes the records that changed, and forgets all.
    mutating func flush(_ writer: inout DigestingTransaction<some KeyValueTransaction>) {
        for entry in entries where entry.record != entry.stored?.record {
            if let record = entry.record {
                writer.put(record.encode(), for: entry.key, in: KeySchema.system, replacing: entry.stored?.contribution)
            } else if let stored = entry.stored {
                writer.delete(entry.key, in: KeySchema.system, removing: stored.contribution)
            }
        }
        entries = []
    }

    /// Loads the record if necessary. - Returns: nil if there is no room for it.
    private mutating func place(of key: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> Int?
    {
        for place in entries.indices where entries[place].key == key { return place }
        guard entries.count < Self.countMax else { return nil }
        let stored = try writer.read(key, in: KeySchema.system, Record.decode)
        entries.append(Entry(key: key, stored: stored, record: stored?.record))
        return entries.count - 1
    }
}
