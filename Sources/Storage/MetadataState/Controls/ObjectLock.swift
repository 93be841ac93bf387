package enum RetentionMode: UInt8, Sendable, CaseIterable {
    /// Callers with a special permission can shorten or remove it.
    case governance = 1
    /// Nobody can shorten or remove it.
    case compliance = 2

    /// As S3 writes it.
    package var name: String { self == .governance ? "GOVERNANCE" : "COMPLIANCE" }

    package init?(name: String) {
        guard let mode = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = mode
    }
}

/// Protects a version until a date.
package struct Retention: FieldRecord {
    package var mode: RetentionMode
    /// UTC.
    package var untilMilliseconds: UInt64

    package init(mode: RetentionMode, untilMilliseconds: UInt64) {
        self.mode = mode
        self.untilMilliseconds = untilMilliseconds
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(mode.rawValue)
        bytes.appendLittleEndian(untilMilliseconds)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        mode = try reader.readCode(bytes)
        untilMilliseconds = try reader.readUInt64(bytes)
    }

    /// Whether it still stands in the way of that caller.
    func binds(_ release: LockRelease) -> Bool {
        untilMilliseconds > release.passedMilliseconds && !(mode == .governance && release.bypassesGovernance)
    }
}

package enum LegalHold: UInt8, Sendable {
    /// S3 tells a hold that was never set from one that is off.
    case unset = 0
    case off = 1
    case on = 2

    /// As S3 writes it.
    package var name: String? { self == .unset ? nil : self == .on ? "ON" : "OFF" }

    package init?(name: String) {
        guard name == "ON" || name == "OFF" else { return nil }
        self = name == "ON" ? .on : .off
    }
}

/// What protects one version from deletion.
package struct ObjectLock: FieldRecord {
    package var retention: Retention?
    package var legalHold: LegalHold

    package init(retention: Retention? = nil, legalHold: LegalHold = .unset) {
        self.retention = retention
        self.legalHold = legalHold
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendOptional(retention)
        bytes.append(legalHold.rawValue)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        retention = try reader.readOptional(bytes)
        legalHold = try reader.readCode(bytes)
    }

    package var isEmpty: Bool { retention == nil && legalHold == .unset }

    package func preventsDeletion(_ release: LockRelease) -> Bool { legalHold == .on || retention?.binds(release) == true }

    /// A retention that binds the caller can only be extended, in the same mode.
    package func allows(_ new: Retention?, _ release: LockRelease) -> Bool {
        guard let retention, retention.binds(release) else { return true }
        return new.map { $0.mode == retention.mode && $0.untilMilliseconds >= retention.untilMilliseconds } ?? false
    }
}

/// What an operation brings to get past a retention. The default gets past none.
package struct LockRelease: FieldRecord {
    /// A time that has certainly passed. The engine fills it in (`CoordinatedEngine.passedMilliseconds`).
    package var passedMilliseconds: UInt64
    package var bypassesGovernance: Bool

    package init(passedMilliseconds: UInt64 = 0, bypassesGovernance: Bool = false) {
        self.passedMilliseconds = passedMilliseconds
        self.bypassesGovernance = bypassesGovernance
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(passedMilliseconds)
        bytes.appendFlag(bypassesGovernance)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        passedMilliseconds = try reader.readUInt64(bytes)
        bypassesGovernance = try reader.readFlag(bytes)
    }
}

/// The retention that a bucket gives to new versions that bring none.
package struct DefaultRetention: FieldRecord {
    /// 100 years, as on AWS.
    package static let dayCountMax: UInt64 = 36_500

    package var mode: RetentionMode
    /// Of days or of years.
    package var count: UInt64
    package var isInYears: Bool

    package init(mode: RetentionMode, count: UInt64, isInYears: Bool = false) {
        self.mode = mode
        self.count = count
        self.isInYears = isInYears
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(mode.rawValue)
        bytes.appendLittleEndian(count)
        bytes.appendFlag(isInYears)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        mode = try reader.readCode(bytes)
        count = try reader.readUInt64(bytes)
        isInYears = try reader.readFlag(bytes)
    }

    package var isValid: Bool { (1...Self.dayCountMax / (isInYears ? 365 : 1)).contains(count) }

    /// Years include as many leap days as they can have, so that they never end before the same date of the calendar.
    /// - Precondition: `isValid`.
    package func retention(from milliseconds: UInt64) -> Retention {
        let days = isInYears ? 365 * count + (count + 3) / 4 : count
        let (until, overflows) = milliseconds.addingReportingOverflow(days * 86_400_000)
        return Retention(mode: mode, untilMilliseconds: overflows ? .max : until)
    }
}
