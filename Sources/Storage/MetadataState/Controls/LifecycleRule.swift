/// Which objects a lifecycle rule applies to. All of its conditions must hold.
package struct LifecycleFilter: FieldRecord {
    /// How the client wrote it. Terraform waits until it reads back exactly what it sent.
    package enum Form: UInt8, Sendable {
        /// The older form: a `Prefix` on the rule itself, or no condition at all.
        case rulePrefix = 0
        case single = 1
        case and = 2
    }

    package var form: Form
    /// Whether there was a `Prefix` element, which may have been empty.
    package var hasPrefix: Bool
    package var prefix: [UInt8]
    package var tags: [ResourceTag]
    package var sizeGreaterThan: UInt64?
    package var sizeLessThan: UInt64?

    package init(
        form: Form = .single, hasPrefix: Bool = false, prefix: [UInt8] = [], tags: [ResourceTag] = [],
        sizeGreaterThan: UInt64? = nil, sizeLessThan: UInt64? = nil
    ) {
        self.form = form
        self.hasPrefix = hasPrefix
        self.prefix = prefix
        self.tags = tags
        self.sizeGreaterThan = sizeGreaterThan
        self.sizeLessThan = sizeLessThan
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(form.rawValue)
        bytes.appendFlag(hasPrefix)
        bytes.appendField(prefix)
        bytes.appendList(tags)
        bytes.appendOptional(sizeGreaterThan)
        bytes.appendOptional(sizeLessThan)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        form = try reader.readCode(bytes)
        hasPrefix = try reader.readFlag(bytes)
        prefix = try reader.readField(bytes)
        tags = try reader.readList(bytes)
        sizeGreaterThan = try reader.readNumber(bytes)
        sizeLessThan = try reader.readNumber(bytes)
    }

    package func matches(key: [UInt8], size: UInt64, tags present: [ResourceTag]) -> Bool {
        key.starts(with: prefix) && sizeGreaterThan.map { size > $0 } ?? true && sizeLessThan.map { size < $0 } ?? true
            && tags.allSatisfy { tag in present.contains { $0.isSame(as: tag) } }
    }
}

/// When a rule gives versions another storage class.
package struct LifecycleTransition: FieldRecord {
    package enum Kind: UInt8, Sendable {
        case days = 0
        case date = 1
        case noncurrentDays = 2
    }

    /// From warm to cold.
    private static let classOrder = [
        "STANDARD_IA", "INTELLIGENT_TIERING", "ONEZONE_IA", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE",
    ]

    package var kind: Kind
    /// A number of days, or a date in milliseconds.
    package var value: UInt64
    /// So many noncurrent versions stay where they are, whatever their age.
    package var newerVersionCount: UInt64?
    package var storageClass: String

    package init(_ kind: Kind, _ value: UInt64, newerVersionCount: UInt64? = nil, to storageClass: String) {
        (self.kind, self.value, self.newerVersionCount, self.storageClass) = (kind, value, newerVersionCount, storageClass)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(kind.rawValue)
        bytes.appendLittleEndian(value)
        bytes.appendOptional(newerVersionCount)
        bytes.appendField(storageClass)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        kind = try reader.readCode(bytes)
        value = try reader.readUInt64(bytes)
        newerVersionCount = try reader.readNumber(bytes)
        storageClass = try reader.readText(bytes)
    }

    /// Nil if S3 defines no order between the two classes.
    func isColder(than other: String) -> Bool? {
        if storageClass == other { return false }
        guard let own = Self.classOrder.firstIndex(of: storageClass) else { return nil }
        return Self.classOrder.firstIndex(of: other).map { own > $0 }
    }
}

package struct LifecycleRule: FieldRecord {
    /// The value of `ExpiredObjectDeleteMarker`.
    package enum MarkerAction: UInt8, Sendable {
        case unset = 0
        case keep = 1
        case remove = 2
    }

    /// S3's limit on `newerNoncurrentVersions`, which also bounds the work of checking it.
    package static let newerVersionCountMax: UInt64 = 100

    package var id: String
    package var isEnabled: Bool
    package var filter: LifecycleFilter
    package var expirationDays: UInt64?
    package var expirationDateMilliseconds: UInt64?
    /// What happens to a delete marker that has no versions left below it.
    package var expiredMarkers: MarkerAction
    package var noncurrentDays: UInt64?
    /// So many noncurrent versions are kept, whatever their age.
    package var newerNoncurrentVersions: UInt64?
    package var abortUploadDays: UInt64?
    package var transitions: [LifecycleTransition]

    package init(
        id: String, isEnabled: Bool = true, filter: LifecycleFilter = LifecycleFilter(), expirationDays: UInt64? = nil,
        expirationDateMilliseconds: UInt64? = nil, expiredMarkers: MarkerAction = .unset, noncurrentDays: UInt64? = nil,
        newerNoncurrentVersions: UInt64? = nil, abortUploadDays: UInt64? = nil, transitions: [LifecycleTransition] = []
    ) {
        self.id = id
        self.isEnabled = isEnabled
        self.filter = filter
        self.expirationDays = expirationDays
        self.expirationDateMilliseconds = expirationDateMilliseconds
        self.expiredMarkers = expiredMarkers
        self.noncurrentDays = noncurrentDays
        self.newerNoncurrentVersions = newerNoncurrentVersions
        self.abortUploadDays = abortUploadDays
        self.transitions = transitions
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(id)
        bytes.append((isEnabled ? 1 : 0) | (transitions.isEmpty ? 0 : 2))
        filter.append(to: &bytes)
        bytes.appendOptional(expirationDays)
        bytes.appendOptional(expirationDateMilliseconds)
        bytes.append(expiredMarkers.rawValue)
        bytes.appendOptional(noncurrentDays)
        bytes.appendOptional(newerNoncurrentVersions)
        bytes.appendOptional(abortUploadDays)
        if !transitions.isEmpty { bytes.appendList(transitions) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        id = try reader.readText(bytes)
        let flags = try reader.readUInt8(bytes)
        isEnabled = flags & 1 != 0
        filter = try LifecycleFilter(&reader, bytes)
        expirationDays = try reader.readNumber(bytes)
        expirationDateMilliseconds = try reader.readNumber(bytes)
        expiredMarkers = try reader.readCode(bytes)
        noncurrentDays = try reader.readNumber(bytes)
        newerNoncurrentVersions = try reader.readNumber(bytes)
        abortUploadDays = try reader.readNumber(bytes)
        transitions = flags & 2 == 0 ? [] : try reader.readList(bytes)
        guard flags >> 1 == (transitions.isEmpty ? 0 : 1) else {
            throw RecordDamage(reader.record, "a rule's flags are invalid")
        }
    }

    var expiresNoncurrent: Bool { noncurrentDays != nil || newerNoncurrentVersions != nil }
    package var expiresVersions: Bool {
        expirationDays != nil || expirationDateMilliseconds != nil || expiredMarkers == .remove || expiresNoncurrent
    }
}
