import KeyValueStore

/// A bucket that has a document of a kind.
package struct DocumentedBucket: Hashable, Sendable {
    package var info: BucketInfo
    package var document: [UInt8]
}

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

    package func buckets(with kind: BucketDocumentKind) throws(MetadataReadError) -> [DocumentedBucket] {
        var found: [DocumentedBucket] = []
        var cursor = try cursor(in: KeySchema.buckets, from: [], to: [UInt8](repeating: 0xFF, count: 4))
        while cursor.isValid {
            let record = try cursor.decodeValue(BucketRecord.decode)
            if record.documents != nil {
                let document = try documents(of: record)[kind]
                let name = String(decoding: cursor.copiedKey, as: UTF8.self)
                if !document.isEmpty { found.append(DocumentedBucket(info: record.info(name: name), document: document)) }
            }
            try cursor.step()
        }
        return found
    }
}
