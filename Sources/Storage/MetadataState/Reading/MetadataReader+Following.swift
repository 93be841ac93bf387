import KeyValueStore

extension MetadataReader {
    /// How far those who have a cursor have come, by their names.
    package func cursors() throws(MetadataReadError) -> [String: CommitPosition] {
        var found: [String: CommitPosition] = [:]
        var cursor = try cursor(in: KeySchema.system, from: KeySchema.cursorPrefix, to: KeySchema.pastCursors)
        while cursor.isValid {
            let name = String(decoding: cursor.copiedKey.dropFirst(KeySchema.cursorPrefix.count), as: UTF8.self)
            found[name] = try cursor.decodeValue(CursorRecord.decode).position
            try cursor.step()
        }
        return found
    }
}
