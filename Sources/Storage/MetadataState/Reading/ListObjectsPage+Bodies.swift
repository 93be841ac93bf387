import KeyValueStore
import NIOCore

extension ListObjectsPage {
    /// Copies the body of the version under the cursor, whose front is `head`, and decodes nothing else.
    /// - Precondition: the version has no parts and is not encrypted.
    mutating func appendBody<Reader: KeyValueReader>(
        _ head: VersionRecordHead, at cursor: Reader.Cursor, _ separateBytes: inout InlineScan<Reader>
    ) throws(MetadataReadError) {
        guard head.flags.keepsBody(size: head.size) else { return bodies.append(.tooLarge) }
        let start = bodyBytes.count
        if head.isEmbedded {
            cursor.withValue { bodyBytes.append(copying: $0.extracting(head.embeddedRange(in: $0))) }
        } else if head.hasSeparateBytes {
            contentByteCount += try separateBytes.read(cursor.copiedKey) { bodyBytes.append(copying: $0) }
        }
        let (range, isExternal) = (start..<bodyBytes.count, head.flags.contains(.isExternal))
        guard isExternal || range.count == head.size else { throw .wrongSize }
        bodies.append(isExternal ? .description(range) : .data(range))
        contentByteCount += range.count
    }

    mutating func append(_ object: SmallObject, recordByteCount: Int) {
        bodies.append(.content(contents.count))
        contents.append(object)
        let byteCount: Int = object.bytes?.readableBytes ?? 0
        contentByteCount += recordByteCount + byteCount + object.info.parts.count * PartRecord.byteCountMin
    }
}

/// Reads `inline` beside a scan of `objects`. The two have the same order, so the wanted bytes are mostly one step ahead.
struct InlineScan<Reader: KeyValueReader> {
    private let metadata: MetadataReader<Reader>
    private let bucket: BucketID
    /// On the bytes that were read last. Many pages need none.
    private var cursor: Reader.Cursor?

    init(_ metadata: MetadataReader<Reader>, bucket: BucketID) { (self.metadata, self.bucket) = (metadata, bucket) }

    /// Calls `body` with the bytes of a version that has some in `inline`.
    /// - Returns: how many bytes of another version it has loaded on the way.
    mutating func read(_ key: [UInt8], _ body: (RawSpan) -> Void) throws(MetadataReadError) -> Int {
        var passedByteCount = 0
        // The step may reach damaged bytes that are not listed. If they are the wanted ones, the seek fails too.
        if (try? cursor?.next()) == nil || !isOn(key) {
            if let cursor, cursor.isValid { passedByteCount = cursor.withValue { $0.byteCount } }
            try seek(to: key)
            guard isOn(key) else { throw .missingBytes }
        }
        cursor?.withValue(body)
        return passedByteCount
    }

    private mutating func seek(to key: [UInt8]) throws(MetadataReadError) {
        if cursor == nil {
            cursor = try metadata.cursor(in: KeySchema.inline, from: key, to: KeySchema.upperBound(bucket, prefix: []))
            return
        }
        do throws(KeyValueStoreError) { try cursor?.seek(to: key) } catch { throw MetadataReadError(error) }
    }

    private func isOn(_ key: [UInt8]) -> Bool {
        guard let cursor, cursor.isValid else { return false }
        return cursor.withKey { $0.byteCount == key.count && $0.starts(with: key.span) }
    }
}
