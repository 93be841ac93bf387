import KeyValueStore

/// A bucket that has a document of a kind.
package struct DocumentedBucket: Hashable, Sendable {
    package var info: BucketInfo
    /// Nil: the caller has it already.
    package var document: [UInt8]?
}

package struct DocumentedBucketsPage: Sendable {
    /// Of what is read for one page.
    fileprivate static let bucketCountMax = 1000
    fileprivate static let byteCountMax = 1 << 20

    package var buckets: [DocumentedBucket] = []
    /// The name at which the next page begins.
    package var next: String?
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

    package func buckets(
        with kind: BucketDocumentKind, from first: String, isKnown: (BucketInfo) -> Bool
    ) throws(MetadataReadError) -> DocumentedBucketsPage {
        var page = DocumentedBucketsPage()
        var (count, byteCount) = (0, 0)
        var cursor = try cursor(in: KeySchema.buckets, from: Array(first.utf8), to: [UInt8](repeating: 0xFF, count: 4))
        while cursor.isValid, count < DocumentedBucketsPage.bucketCountMax, byteCount < DocumentedBucketsPage.byteCountMax {
            let record = try cursor.decodeValue(BucketRecord.decode)
            if record.documents != nil {
                let info = record.info(name: String(decoding: cursor.copiedKey, as: UTF8.self))
                let stored = isKnown(info) ? nil : try documents(of: record)
                if stored?[kind].isEmpty != true { page.buckets.append(DocumentedBucket(info: info, document: stored?[kind])) }
                byteCount += stored?.byteCount ?? 0
            }
            count += 1
            try cursor.step()
        }
        if cursor.isValid { page.next = String(decoding: cursor.copiedKey, as: UTF8.self) }
        return page
    }
}
