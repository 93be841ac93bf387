/// What lifecycle rules have done. It is counted in the same transaction as the deletions.
package struct LifecycleTotals: FieldRecord {
    /// Current objects that were deleted, or hidden by a delete marker.
    package var objectCount: UInt64
    package var noncurrentCount: UInt64
    /// Delete markers that had no versions left.
    package var markerCount: UInt64
    package var uploadCount: UInt64
    /// Of the versions and parts that were deleted for good.
    package var byteCount: UInt64

    package init(
        objectCount: UInt64 = 0, noncurrentCount: UInt64 = 0, markerCount: UInt64 = 0, uploadCount: UInt64 = 0,
        byteCount: UInt64 = 0
    ) {
        self.objectCount = objectCount
        self.noncurrentCount = noncurrentCount
        self.markerCount = markerCount
        self.uploadCount = uploadCount
        self.byteCount = byteCount
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(objectCount)
        bytes.appendLittleEndian(noncurrentCount)
        bytes.appendLittleEndian(markerCount)
        bytes.appendLittleEndian(uploadCount)
        bytes.appendLittleEndian(byteCount)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        objectCount = try reader.readUInt64(bytes)
        noncurrentCount = try reader.readUInt64(bytes)
        markerCount = try reader.readUInt64(bytes)
        uploadCount = try reader.readUInt64(bytes)
        byteCount = try reader.readUInt64(bytes)
    }

    mutating func add(_ other: LifecycleTotals) {
        objectCount &+= other.objectCount
        noncurrentCount &+= other.noncurrentCount
        markerCount &+= other.markerCount
        uploadCount &+= other.uploadCount
        byteCount &+= other.byteCount
    }
}

/// How far a pass over a bucket has come.
package struct LifecyclePlace: FieldRecord {
    package enum Phase: UInt8, Sendable {
        case versions = 0
        case uploads = 1
        case done = 2
    }

    /// When the pass began. 0: none has begun under the present rules.
    package var startedMilliseconds: UInt64
    package var phase: Phase
    /// The object key at which it goes on.
    package var key: [UInt8]

    package init(startedMilliseconds: UInt64 = 0, phase: Phase = .versions, key: [UInt8] = []) {
        self.startedMilliseconds = startedMilliseconds
        self.phase = phase
        self.key = key
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(startedMilliseconds)
        bytes.append(phase.rawValue)
        bytes.appendField(key)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        startedMilliseconds = try reader.readUInt64(bytes)
        phase = try reader.readCode(bytes)
        key = try reader.readField(bytes)
    }

    /// Whether there is work. Deadlines fall on midnights, so one pass a day finds them all.
    package func isDue(at passed: UInt64, day: LifecycleDay) -> Bool {
        // A start far in the future is the trace of a clock that has since been corrected.
        phase != .done || startedMilliseconds < day.start(of: passed)
            || startedMilliseconds > LifecycleDay.real.deadline(1, after: passed)
    }
}

/// The record of a bucket that has lifecycle rules.
package struct LifecycleProgress: FieldRecord {
    package var bucket: String
    package var place: LifecyclePlace
    /// When the last complete pass ended.
    package var finishedMilliseconds: UInt64?
    package var totals: LifecycleTotals

    package init(
        bucket: String, place: LifecyclePlace = LifecyclePlace(), finishedMilliseconds: UInt64? = nil,
        totals: LifecycleTotals = LifecycleTotals()
    ) {
        self.bucket = bucket
        self.place = place
        self.finishedMilliseconds = finishedMilliseconds
        self.totals = totals
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(bucket)
        place.append(to: &bytes)
        bytes.appendOptional(finishedMilliseconds)
        totals.append(to: &bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        bucket = try reader.readText(bytes)
        place = try LifecyclePlace(&reader, bytes)
        finishedMilliseconds = try reader.readNumber(bytes)
        totals = try LifecycleTotals(&reader, bytes)
    }
}

/// The record for all buckets together.
package struct LifecycleState: FieldRecord {
    package var isPaused: Bool
    package var totals: LifecycleTotals

    package init(isPaused: Bool = false, totals: LifecycleTotals = LifecycleTotals()) {
        self.isPaused = isPaused
        self.totals = totals
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendFlag(isPaused)
        totals.append(to: &bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        isPaused = try reader.readFlag(bytes)
        totals = try LifecycleTotals(&reader, bytes)
    }
}
