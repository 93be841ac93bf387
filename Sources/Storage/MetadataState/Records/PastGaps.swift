/// A period in which a key's newest version may have been one that is gone. It includes its start, but not its end.
struct PastGap: FieldRecord {
    var startIndex: UInt64
    var endIndex: UInt64
    var startMilliseconds: UInt64
    var endMilliseconds: UInt64

    var isEmpty: Bool { startIndex >= endIndex && startMilliseconds >= endMilliseconds }

    func covers(_ moment: Moment) -> Bool {
        switch moment {
        case .index(let index): startIndex <= index && index < endIndex
        case .time(let time): startMilliseconds <= time && time < endMilliseconds
        }
    }

    /// The shortest period that contains both.
    func joined(with other: PastGap) -> PastGap {
        PastGap(
            startIndex: min(startIndex, other.startIndex), endIndex: max(endIndex, other.endIndex),
            startMilliseconds: min(startMilliseconds, other.startMilliseconds),
            endMilliseconds: max(endMilliseconds, other.endMilliseconds))
    }

    func append(to bytes: inout [UInt8]) {
        for number in [startIndex, endIndex, startMilliseconds, endMilliseconds] { bytes.appendLittleEndian(number) }
    }
}

extension PastGap {
    init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(
            startIndex: reader.readUInt64(bytes), endIndex: reader.readUInt64(bytes),
            startMilliseconds: reader.readUInt64(bytes), endMilliseconds: reader.readUInt64(bytes))
    }
}

/// The gaps in the past of one key, oldest first. To stay small it may cover more than is unknown, but never less.
package struct PastGaps: FieldRecord {
    /// A kilobyte. Versions that expire in order leave a single gap.
    package static let countMax = 32

    private(set) var periods: [PastGap] = []

    init() {}

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) { periods = try reader.readList(bytes) }

    package func append(to bytes: inout [UInt8]) { bytes.appendList(periods) }

    func cover(_ moment: Moment) -> Bool { periods.contains { $0.covers(moment) } }

    mutating func add(_ gap: PastGap) {
        guard !gap.isEmpty else { return }
        let earlier = periods.filter { $0.endIndex < gap.startIndex }
        let later = periods.filter { $0.startIndex > gap.endIndex }
        let touching = periods.dropFirst(earlier.count).dropLast(later.count)
        periods = earlier + [touching.reduce(gap) { $0.joined(with: $1) }] + later
        guard periods.count > Self.countMax else { return }
        let oldest = periods.removeFirst()
        periods[0] = periods[0].joined(with: oldest)
    }
}

/// The gaps of a key that lost its last version.
struct VanishedKey: FieldRecord {
    let key: [UInt8]
    let gaps: PastGaps

    init(key: [UInt8], gaps: PastGaps) { (self.key, self.gaps) = (key, gaps) }

    init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        key = try reader.readField(bytes)
        gaps = try PastGaps(&reader, bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendField(key)
        gaps.append(to: &bytes)
    }
}

/// Sums up a bucket's `VanishedKey` records, which form a ring. Of the keys that were pushed out, it keeps the range and the joined gaps.
package struct VanishedKeys: FieldRecord {
    /// A read of the past goes through all of them in one step, and so does the deletion of the bucket.
    package static let countMax: UInt64 = 1000

    /// Including those that were pushed out.
    var count: UInt64 = 0
    /// Contains all their gaps, so that most reads need not look at the ring.
    var extent: PastGap
    private(set) var forgottenGaps = PastGaps()
    /// Empty until a key is pushed out.
    private(set) var firstForgottenKey: [UInt8] = []
    private(set) var lastForgottenKey: [UInt8] = []

    init(extent: PastGap) { self.extent = extent }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        count = try reader.readUInt64(bytes)
        extent = try PastGap(&reader, bytes)
        forgottenGaps = try PastGaps(&reader, bytes)
        firstForgottenKey = try reader.readField(bytes)
        lastForgottenKey = try reader.readField(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(count)
        extent.append(to: &bytes)
        forgottenGaps.append(to: &bytes)
        bytes.appendField(firstForgottenKey)
        bytes.appendField(lastForgottenKey)
    }

    mutating func forget(_ vanished: VanishedKey) {
        for gap in vanished.gaps.periods { forgottenGaps.add(gap) }
        let key = vanished.key
        if firstForgottenKey.isEmpty || key.lexicographicallyPrecedes(firstForgottenKey) { firstForgottenKey = key }
        if lastForgottenKey.lexicographicallyPrecedes(key) { lastForgottenKey = key }
    }
}

/// The point from which on every removed version has left a gap. Earlier releases removed versions without a trace.
struct GapsStart: FieldRecord {
    var index: UInt64 = 0
    var milliseconds: UInt64 = 0

    /// For a state that has never had a bucket.
    init() {}

    /// For a state that has not recorded gaps so far. Each removal took a revision, which is no less than its time in microseconds.
    init(appliedIndex: UInt64, _ coordination: CoordinationState?, now: UInt64) {
        let revision = coordination?.lastRevision ?? 0
        index = appliedIndex
        milliseconds = revision > CoordinationState.revisionFloor ? min(revision / 1000, now) : now
    }

    init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        index = try reader.readUInt64(bytes)
        milliseconds = try reader.readUInt64(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(index)
        bytes.appendLittleEndian(milliseconds)
    }

    func isAfter(_ moment: Moment) -> Bool {
        switch moment {
        case .index(let other): index > other
        case .time(let time): milliseconds > time
        }
    }
}

extension KeySchema {
    static let gapsStart = Array("gaps".utf8)
    static let gapsPrefix = Array("gaps/".utf8)
    static let vanishedPrefix = Array("gone/".utf8)

    /// The `PastGaps` of a key that has versions.
    static func gaps(_ bucket: BucketID, _ objectKey: [UInt8]) -> [UInt8] { gapsPrefix + allOf(bucket, objectKey) }

    static func vanishedKeys(of bucket: BucketID) -> [UInt8] { vanishedPrefix + lowerBound(bucket, prefix: []) }

    /// The place in the ring of the `VanishedKey` with that number.
    static func vanishedKey(_ number: UInt64, of bucket: BucketID) -> [UInt8] {
        let slot = number % VanishedKeys.countMax
        return vanishedKeys(of: bucket) + [UInt8(slot >> 8), UInt8(slot & 0xFF)]
    }

    static func pastVanishedKeys(of bucket: BucketID) -> [UInt8] { vanishedKeys(of: bucket) + [0xFF] }
}
