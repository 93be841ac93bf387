import BodyIdentity
import Checksum
import MetadataState

/// Names the cache's file for one segment.
struct CacheKey: Hashable {
    let body: BodyID
    let segment: UInt64

    init(_ body: BodyID, block: UInt64) { (self.body, segment) = (body, block / OutsideSegments.blockCount) }

    /// Nil for any name that the cache would not give a file.
    init?(fileName: String) {
        let numbers = [0, 16, 33].compactMap { UInt64(fileName.dropFirst($0).prefix(16), radix: 16) }
        guard numbers.count == 3 else { return nil }
        (body, segment) = (BodyID(origin: numbers[0], sequence: numbers[1]), numbers[2])
        guard self.fileName == fileName else { return nil }
    }

    var fileName: String { "\(body)-\(segment.hexadecimal).cached" }

    /// One bit for each of these blocks, which are all in one segment.
    static func mask(_ blocks: Range<UInt64>) -> UInt64 {
        ~(UInt64.max << blocks.count) << (blocks.lowerBound % OutsideSegments.blockCount)
    }
}

/// Which blocks are cached, with the segments in the order of their last use.
struct CacheIndex {
    private struct Entry {
        var mask: UInt64
        var older: CacheKey?
        var newer: CacheKey?
    }

    private var entries: [CacheKey: Entry] = [:]
    private var newest: CacheKey?
    private(set) var oldest: CacheKey?
    private(set) var byteCount: UInt64 = 0

    /// The most disk space that a file with these blocks takes.
    static func byteCount(_ mask: UInt64) -> UInt64 {
        mask == 0 ? 0 : CacheFile.headerByteCount + UInt64(mask.nonzeroBitCount) * OutsideSegments.blockByteCount
    }

    func mask(of key: CacheKey) -> UInt64 { entries[key]?.mask ?? 0 }

    /// Makes the segment the newest.
    mutating func use(_ key: CacheKey, adding added: UInt64 = 0) {
        let mask = mask(of: key) | added
        remove(key)
        guard mask != 0 else { return }
        entries[key] = Entry(mask: mask, older: newest)
        if let newest { entries[newest]?.newer = key } else { oldest = key }
        newest = key
        byteCount += Self.byteCount(mask)
    }

    mutating func remove(_ key: CacheKey) {
        guard let entry = entries.removeValue(forKey: key) else { return }
        if let older = entry.older { entries[older]?.newer = entry.newer } else { oldest = entry.newer }
        if let newer = entry.newer { entries[newer]?.older = entry.older } else { newest = entry.older }
        byteCount -= Self.byteCount(entry.mask)
    }
}
