package import KeyValueStore

/// Fingerprints of the access records and documents that a restore took from its backup (docs/formats/access.md).
///
/// What still matches them was not decided in this cluster. A later backup of the original may therefore replace it.
package struct InheritedAccess: Sendable {
    private static let keyPrefix = "inherited/"
    private static let headCount = 4
    private static let numberCountMax = AccessLimits.valueByteCountMax / 8

    /// When the first of a row of ever later backups was made.
    private var origin: UInt64
    /// Of the last backup in that row.
    private let created: UInt64
    private let index: UInt64
    /// By the fingerprints of their keys.
    private var fingerprints: [UInt64: UInt64] = [:]
    /// Stands for the cluster that made the backup: its id, which single nodes lack, and its own `origin`.
    private let source: UInt64

    /// What a backup hands down.
    package init(
        from saved: MetadataReader<some KeyValueReader>, cluster: UInt64?, created: UInt64, index: UInt64
    ) throws(MetadataReadError) {
        (origin, self.created, self.index) = (created, created, index)
        var records = try AccessRecords(saved)
        source = (cluster ?? 0) ^ (Self.take(from: &records)?.origin ?? 0)
        var values = records.all
        for name in try saved.bucketNames().values {
            guard let bucket = try saved.bucket(named: name) else { continue }
            let documents = try saved.documents(of: bucket)
            for kind in documents.kinds where kind.affectsAccess { values[Self.key(kind, name)] = documents[kind] }
        }
        for (key, value) in values { fingerprints[Self.slot(key)] = AccessGrounds.fingerprint(of: value) }
    }

    private init?(_ numbers: [UInt64]) {
        guard numbers.count >= Self.headCount else { return nil }
        (origin, created, index, source) = (numbers[0], numbers[1], numbers[2], numbers[3])
        for place in stride(from: Self.headCount + 1, to: numbers.count, by: 2) {
            fingerprints[numbers[place - 1]] = numbers[place]
        }
    }

    /// Removes its records, which are no rights themselves.
    static func take(from records: inout AccessRecords) -> InheritedAccess? {
        var (numbers, removals) = ([UInt64](), [AccessChange]())
        while let bytes = records[keyPrefix + "\(removals.count)"] {
            for end in stride(from: 8, through: bytes.count, by: 8) {
                numbers.append(bytes[end - 8..<end].reversed().reduce(0) { $0 << 8 | UInt64($1) })
            }
            removals.append(AccessChange(key: keyPrefix + "\(removals.count)", value: nil))
        }
        if let versions = records.versions { records.apply(AccessUpdate(versions: versions, changes: removals)) }
        return InheritedAccess(numbers)
    }

    /// Nil unless this backup is a later one of the cluster that `base` came from. One wrong clock cannot make it so.
    func following(_ base: InheritedAccess) -> InheritedAccess? {
        guard source == base.source, created > base.created, index > base.index else { return nil }
        var next = self
        next.origin = base.origin
        return next
    }

    /// The running records, with the saved ones in the place of those that this cluster has never changed.
    func update(_ running: inout AccessRecords, to saved: AccessRecords) {
        let changes = Set(running.all.keys).union(saved.all.keys).filter { isUnchanged($0, running[$0]) }
            .map { AccessChange(key: $0, value: saved[$0]) }
        if let versions = running.versions ?? saved.versions {
            running.apply(AccessUpdate(versions: versions, changes: changes))
        }
    }

    func update(_ running: inout BucketDocuments, to saved: BucketDocuments, of bucket: String) {
        for kind in BucketDocumentKind.allCases where kind.affectsAccess {
            if isUnchanged(Self.key(kind, bucket), running[kind].isEmpty ? nil : running[kind]) { running[kind] = saved[kind] }
        }
    }

    /// What replaces the fingerprints in a state. None are stored where there is nothing to inherit, or no room.
    package static func amendments(
        storing inherited: InheritedAccess?, in state: MetadataReader<some KeyValueReader>
    ) throws(MetadataReadError) -> [StateAmendment] {
        let records = try AccessRecords(state)
        var numbers: [UInt64] = []
        if let inherited, !inherited.fingerprints.isEmpty {
            numbers = [inherited.origin, inherited.created, inherited.index, inherited.source]
            for (slot, value) in inherited.fingerprints.sorted(by: { $0.key < $1.key }) { numbers += [slot, value] }
            if records.byteCount + 9 * numbers.count > AccessLimits.byteCountMax { numbers = [] }
        }
        var values: [String: [UInt8]] = [:]
        for (place, number) in numbers.enumerated() {
            values[keyPrefix + "\(place / numberCountMax)", default: []].appendLittleEndian(number)
        }
        var keys = Set(values.keys)
        records.forEach(withPrefix: keyPrefix) { key, _ in keys.insert(key) }
        return keys.sorted().filter { records[$0] != values[$0] }.map { .keep(AccessChange(key: $0, value: values[$0])) }
    }

    private func isUnchanged(_ key: String, _ value: [UInt8]?) -> Bool {
        fingerprints[Self.slot(key)] == value.map(AccessGrounds.fingerprint(of:))
    }

    private static func slot(_ key: String) -> UInt64 { AccessGrounds.fingerprint(of: Array(key.utf8)) }

    private static func key(_ kind: BucketDocumentKind, _ bucket: String) -> String {
        "\(AccessGrounds.bucketPrefix)\(bucket)/\(kind.rawValue)"
    }
}
