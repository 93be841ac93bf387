import KeyValueStore
import MetadataState

/// Reading the records of the replication layer where there is no transaction, or one that need not be counted.
enum StoredReplication {
    static func decoded<Record>(
        _ name: String, _ value: [UInt8], _ decode: ([UInt8]) throws(DecodingFault) -> Record
    ) throws(MetadataStoreFailure) -> Record {
        do throws(DecodingFault) { return try decode(value) } catch {
            throw .damaged(RecordDamage(name, error.description))
        }
    }

    static func read(_ reader: some KeyValueReader, _ key: [UInt8]) throws(MetadataStoreFailure) -> [UInt8]? {
        do {
            return try reader.withValue(key, in: KeySchema.system, tier: .all) { $0.copy(0..<$0.byteCount) }
        } catch { throw .store(error) }
    }

    static func forEach(
        _ reader: some KeyValueReader, _ prefix: [UInt8],
        _ visit: ([UInt8], [UInt8]) throws(MetadataStoreFailure) -> Void
    ) throws(MetadataStoreFailure) {
        try forEach(reader, from: prefix, to: ReplicationKeys.past(prefix), visit)
    }

    static func forEach<Reader: KeyValueReader>(
        _ reader: Reader, from first: [UInt8], to end: [UInt8],
        _ visit: ([UInt8], [UInt8]) throws(MetadataStoreFailure) -> Void
    ) throws(MetadataStoreFailure) {
        var cursor: Reader.Cursor
        do {
            cursor = try reader.makeCursor(in: KeySchema.system, from: first, to: end, tier: .all)
            try cursor.seekToFirst()
        } catch { throw .store(error) }
        while cursor.isValid {
            let key = cursor.withKey { $0.copy(0..<$0.byteCount) }
            let value = cursor.withValue { $0.copy(0..<$0.byteCount) }
            try visit(key, value)
            do { try cursor.next() } catch { throw .store(error) }
        }
    }
}
