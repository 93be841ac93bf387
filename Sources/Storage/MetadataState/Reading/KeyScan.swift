package import KeyValueStore

/// What a listing asks for: which keys, how they fold, and where the previous page ended.
///
/// The rule for markers is the one that AWS documents for `StartAfter`, `marker` and `key-marker` alike
/// (API reference of ListObjectsV2, ListObjects, ListMultipartUploads: "CommonPrefixes is filtered out from results if it is
/// not lexicographically greater than the StartAfter value"): **an item of a page, be it a key or a common prefix, is shown
/// exactly if it is greater than the marker, compared as a whole.** So `start-after=a/b` with delimiter `/` hides the common
/// prefix `a/` (it is smaller than the marker) although the folder holds keys greater than the marker, and a common prefix
/// sent back as the marker (V1's `NextMarker`) skips its folder.
package struct KeyRange: Hashable, Sendable {
    package var prefix: [UInt8]
    /// Any number of bytes; empty: nothing folds.
    package let delimiter: [UInt8]
    /// For each length that a match of the delimiter may have when a byte does not fit: the next shorter one that ends there, too
    /// (Knuth, Morris and Pratt). Clients choose both texts, so that the search must be linear.
    private let fallbacks: [Int]
    /// Empty: from the start.
    package var marker: [UInt8]
    /// Keys from this one on are left out, before any are folded. Empty: none is.
    package var end: [UInt8] = []

    package init(prefix: [UInt8], delimiter: [UInt8], marker: [UInt8]) {
        self.prefix = prefix
        self.delimiter = delimiter
        self.marker = marker
        var fallbacks = delimiter.isEmpty ? [] : [0]
        for byte in delimiter.dropFirst() {
            fallbacks.append(Self.extend(fallbacks[fallbacks.count - 1], by: byte, delimiter, fallbacks))
        }
        self.fallbacks = fallbacks
    }

    /// The common prefix that `key` (which begins with `prefix`) folds into: up to and with the first delimiter after the prefix.
    package func commonPrefix(of key: [UInt8]) -> [UInt8]? { commonPrefix(of: key.span) }

    @inline(__always)
    func commonPrefix(of key: Span<UInt8>) -> [UInt8]? {
        guard !delimiter.isEmpty else { return nil }
        var matchedCount = 0
        for position in prefix.count..<max(prefix.count, key.count) {
            matchedCount = Self.extend(matchedCount, by: key[position], delimiter, fallbacks)
            if matchedCount == delimiter.count { return unsafe key.bytes.copy(0..<position + 1) }
        }
        return nil
    }

    /// - Returns: how many bytes of the delimiter match up to and with `byte`, of which `matchedCount` did before it.
    private static func extend(_ matchedCount: Int, by byte: UInt8, _ delimiter: [UInt8], _ fallbacks: [Int]) -> Int {
        var matchedCount = matchedCount
        while matchedCount > 0, delimiter[matchedCount] != byte { matchedCount = fallbacks[matchedCount - 1] }
        return delimiter[matchedCount] == byte ? matchedCount + 1 : 0
    }
}

/// Where a scan begins.
package enum ScanStart: Hashable, Sendable {
    /// At the first key that begins with the prefix: the marker is empty or lies before the prefix.
    case prefix
    /// After the marker's whole folder.
    case afterFolder([UInt8])
    /// After the key that the marker is, which may have entries of its own left (versions, uploads).
    case afterKey
    /// The marker lies beyond every key that begins with the prefix.
    case nowhere

    package init(_ range: KeyRange) {
        if range.marker.starts(with: range.prefix) {
            if range.marker.isEmpty {
                self = .prefix
            } else if let folder = range.commonPrefix(of: range.marker) {
                self = .afterFolder(folder)
            } else {
                self = .afterKey
            }
        } else {
            self = range.marker.lexicographicallyPrecedes(range.prefix) ? .prefix : .nowhere
        }
    }
}

/// Walks the entries of a bucket in one of the families whose keys are bucket id, escaped object key, terminator and a
/// position of twelve bytes (`objects`: versions, newest first; `uploads`: oldest first).
///
/// Skipping is what makes a page's cost independent of what it does not show: a folder costs one seek however many keys it
/// holds, and a key's other entries cost a few steps, then one seek.
package struct KeyScan<Reader: KeyValueReader> {
    package private(set) var cursor: Reader.Cursor
    private let bucket: BucketID
    /// The bytes before the position (bucket id, escaped key, terminator) of the key that `skipKey` leaves behind.
    private var leaving: [UInt8] = []

    /// More entries of one key than this are skipped by a seek: a seek costs about as much as ten steps.
    private static var stepCountMax: Int { 8 }

    /// Positions the scan on the first entry that `range` lets through.
    ///
    /// - Parameter entryMarker: with a marker that is a key: the full store key of the entry (version, upload) after which the
    ///   scan begins; `nil`: after all entries of that key.
    /// - Parameter position: where an earlier scan of that range has ended in the same view.
    /// - Returns: `nil` when nothing can follow.
    package static func begin(
        _ reader: Reader, family: ColumnFamily, bucket: BucketID, range: KeyRange, entryMarker: [UInt8]? = nil,
        resumingAt position: [UInt8]? = nil, tier: ReadTier
    ) throws(MetadataReadError) -> KeyScan? {
        let lowerBound = KeySchema.lowerBound(bucket, prefix: range.prefix)
        let start: [UInt8]
        switch ScanStart(range) {
        case .nowhere: return nil
        case .prefix: start = lowerBound
        case .afterFolder(let folder): start = KeySchema.upperBound(bucket, prefix: folder)
        // A zero byte appended makes the least key that is greater.
        case .afterKey: start = entryMarker.map { $0 + [0] } ?? KeySchema.past(bucket, range.marker)
        }
        do throws(KeyValueStoreError) {
            var upperBound = KeySchema.upperBound(bucket, prefix: range.prefix)
            if !range.end.isEmpty {
                let end = KeySchema.lowerBound(bucket, prefix: range.end)
                guard start.lexicographicallyPrecedes(end) else { return nil }
                if end.lexicographicallyPrecedes(upperBound) { upperBound = end }
            }
            let cursor = try reader.makeCursor(in: family, from: lowerBound, to: upperBound, tier: tier)
            var scan = KeyScan(cursor: cursor, bucket: bucket)
            try scan.cursor.seek(to: position ?? start)
            return scan
        } catch { throw MetadataReadError(error) }
    }

    private init(cursor: Reader.Cursor, bucket: BucketID) {
        self.cursor = cursor
        self.bucket = bucket
    }

    package var isValid: Bool { cursor.isValid }

    /// The object key under the cursor.
    /// - Throws: `.corruption` when no key of ours looks like it.
    package func objectKey() throws(MetadataReadError) -> [UInt8] {
        try withObjectKey { unsafe $0.bytes.copy(0..<$0.count) }
    }

    /// The same in place.
    @inline(__always)
    func withObjectKey<Result>(_ body: (Span<UInt8>) -> Result) throws(MetadataReadError) -> Result {
        let result = cursor.withKey { bytes -> Result? in
            guard let range = KeySchema.escapedKeyRange(in: bytes) else { return nil }
            if bytes.containsZero(range) { return KeySchema.unescape(bytes, range).map { body($0.span) } }
            // Bytes may be read as such, whatever they were stored as.
            return unsafe bytes.extracting(range).withUnsafeBytes { bytes in
                let key = unsafe bytes.assumingMemoryBound(to: UInt8.self)
                return unsafe body(key.span)
            }
        }
        guard let result else { throw .failed(EngineError(.corruption, "a key in the store is malformed")) }
        return result
    }

    /// To the next entry, of the same key or another.
    package mutating func next() throws(MetadataReadError) {
        do throws(KeyValueStoreError) { try cursor.next() } catch { throw MetadataReadError(error) }
    }

    /// To the first entry from that key of the store on.
    package mutating func seek(to key: [UInt8]) throws(MetadataReadError) {
        do throws(KeyValueStoreError) { try cursor.seek(to: key) } catch { throw MetadataReadError(error) }
    }

    /// Past all entries of the key under the cursor.
    package mutating func skipKey() throws(MetadataReadError) {
        do throws(KeyValueStoreError) {
            cursor.withKey { bytes in
                leaving.replaceContents(with: bytes, byteCount: max(0, bytes.byteCount - KeySchema.positionByteCount))
            }
            for _ in 0..<Self.stepCountMax {
                try cursor.next()
                guard cursor.isValid, isOnKeyBeingLeft else { return }
            }
            // The terminator's last byte raised by one lies above every position.
            guard let last = leaving.popLast() else { return }
            leaving.append(last + 1)
            try cursor.seek(to: leaving)
        } catch { throw MetadataReadError(error) }
    }

    /// Past every key that begins with `prefix`.
    package mutating func skip(folder prefix: [UInt8]) throws(MetadataReadError) {
        do throws(KeyValueStoreError) {
            try cursor.seek(to: KeySchema.upperBound(bucket, prefix: prefix))
        } catch { throw MetadataReadError(error) }
    }

    private var isOnKeyBeingLeft: Bool {
        cursor.withKey { bytes in
            bytes.byteCount == leaving.count + KeySchema.positionByteCount && bytes.starts(with: leaving.span)
        }
    }
}
