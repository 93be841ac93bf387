/// The length of a day for lifecycle rules. It can be shortened to try rules out.
package struct LifecycleDay: Hashable, Sendable {
    package static let real = LifecycleDay(milliseconds: 86_400_000)

    package let milliseconds: UInt64

    package init(milliseconds: UInt64) { self.milliseconds = max(1, milliseconds) }

    /// The last midnight at or before that time.
    package func start(of time: UInt64) -> UInt64 { time - time % milliseconds }

    /// As on AWS, the days are added and the result is rounded up to the next midnight UTC.
    package func deadline(_ days: UInt64, after time: UInt64) -> UInt64 {
        UInt64(clamping: UInt128(start(of: time)) + (UInt128(days) + 1) * UInt128(milliseconds))
    }
}

/// A bucket's lifecycle rules: its document of the kind `.lifecycle`. Where several rules apply, the earliest deadline wins.
package struct LifecycleConfiguration: FieldRecord {
    package static let ruleCountMax = 1000
    /// As on AWS, a smaller object keeps its storage class unless the rule has a size filter.
    private static let transitionByteCountMin: UInt64 = 128 << 10

    package struct Deadline: Hashable, Sendable {
        package var milliseconds: UInt64
        /// A rule is costly to copy, so this shares the configuration's array.
        fileprivate let rules: [LifecycleRule]
        fileprivate let index: Int

        package var rule: LifecycleRule { rules[index] }
        package var ruleID: String { rules[index].id }
    }

    package var rules: [LifecycleRule]
    /// `x-amz-transition-default-minimum-object-size` was `varies_by_storage_class`.
    package var variesMinimumSize: Bool

    package init(rules: [LifecycleRule], variesMinimumSize: Bool = false) {
        self.rules = rules
        self.variesMinimumSize = variesMinimumSize
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendList(rules)
        bytes.appendFlag(variesMinimumSize)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        rules = try reader.readList(bytes)
        variesMinimumSize = try reader.readFlag(bytes)
    }

    /// Of a current version.
    package func expiration(
        key: [UInt8], size: UInt64, tags: [ResourceTag], modified: UInt64, day: LifecycleDay
    ) -> Deadline? {
        earliest(key, size, tags) { rule in
            rule.expirationDays.map { day.deadline($0, after: modified) } ?? rule.expirationDateMilliseconds
        }
    }

    /// Of a delete marker with no versions below it. A rule that expires objects by age also removes old markers.
    package func markerExpiration(key: [UInt8], modified: UInt64, day: LifecycleDay) -> Deadline? {
        earliest(key, 0, []) { $0.expiredMarkers == .remove ? 0 : nil }
            ?? expiration(key: key, size: 0, tags: [], modified: modified, day: day)
    }

    /// Of a version that was replaced at that time, and has so many newer noncurrent versions.
    package func noncurrentExpiration(
        key: [UInt8], size: UInt64, tags: [ResourceTag], replaced: UInt64, newerCount: UInt64, day: LifecycleDay
    ) -> Deadline? {
        earliest(key, size, tags) { rule in
            guard rule.expiresNoncurrent, newerCount >= rule.newerNoncurrentVersions ?? 0 else { return nil }
            return rule.noncurrentDays.map { day.deadline($0, after: replaced) } ?? 0
        }
    }

    /// The storage classes that its transitions name.
    package var storageClasses: [String] { rules.flatMap { $0.transitions.map(\.storageClass) } }

    /// The transition that a version is due for. The coldest class wins, or else the latest deadline. No version gets warmer.
    ///
    /// - Parameters:
    ///   - since: when a current version was written, or a noncurrent one replaced.
    ///   - newerCount: the number of newer noncurrent versions; nil for the current version.
    package func transition(
        key: [UInt8], size: UInt64, attributes: StoredAttributes, since: UInt64, newerCount: UInt64?, passed: UInt64,
        day: LifecycleDay
    ) -> (action: LifecycleTransition, deadline: Deadline)? {
        var found: (action: LifecycleTransition, deadline: Deadline)?
        for index in rules.indices where rules[index].isEnabled && !rules[index].transitions.isEmpty {
            let filter = rules[index].filter
            guard filter.matches(key: key, size: size, tags: attributes.tags) else { continue }
            let isLargeEnough =
                size >= Self.transitionByteCountMin || filter.sizeGreaterThan != nil || filter.sizeLessThan != nil
            for action in rules[index].transitions where (action.kind == .noncurrentDays) == (newerCount != nil) {
                let time = action.kind == .date ? action.value : day.deadline(action.value, after: since)
                guard time <= passed, newerCount ?? 0 >= action.newerVersionCount ?? 0,
                    isLargeEnough || variesMinimumSize && action.isColder(than: "GLACIER_IR") == true
                else { continue }
                if let found, !(action.isColder(than: found.action.storageClass) ?? (time > found.deadline.milliseconds)) {
                    continue
                }
                found = (action, Deadline(milliseconds: time, rules: rules, index: index))
            }
        }
        return found?.action.isColder(than: attributes.storageClass ?? "STANDARD") == false ? nil : found
    }

    /// Of an unfinished multipart upload.
    package func uploadExpiration(key: [UInt8], initiated: UInt64, day: LifecycleDay) -> Deadline? {
        earliest(key, 0, []) { $0.abortUploadDays.map { day.deadline($0, after: initiated) } }
    }

    private func earliest(
        _ key: [UInt8], _ size: UInt64, _ tags: [ResourceTag], _ deadline: (borrowing LifecycleRule) -> UInt64?
    ) -> Deadline? {
        var found: Deadline?
        for index in rules.indices where rules[index].isEnabled && rules[index].filter.matches(key: key, size: size, tags: tags)
        {
            guard let time = deadline(rules[index]), time < found?.milliseconds ?? .max else { continue }
            found = Deadline(milliseconds: time, rules: rules, index: index)
        }
        return found
    }
}
