import Synchronization

/// A record of who may do what: a user, a key, a policy. Only the layer that decides about requests knows what it says.
package struct AccessChange: Hashable, Sendable {
    /// 1 to `AccessLimits.keyByteCountMax` bytes.
    package var key: String
    /// At most `AccessLimits.valueByteCountMax`; nil: the record goes.
    package var value: [UInt8]?

    package init(key: String, value: [UInt8]?) {
        self.key = key
        self.value = value
    }
}

/// Bounds of the access records, which every node keeps in memory.
package enum AccessLimits {
    package static let keyByteCountMax = 512
    package static let valueByteCountMax = 64 << 10
    package static let changeCountMax = 256
    /// Of all keys and values together.
    package static let byteCountMax = 128 << 20
    /// For a change that names its owner. Its proposer keeps to `byteCountMax`, except to take a right away.
    package static let byteCountCeiling = 4 * byteCountMax
    /// What a record costs in memory besides its key and value.
    package static let overheadByteCount = 128
}

/// All access records of one state.
package struct AccessRecords: Sendable {
    private static let stateCount = Atomic<UInt64>(0)

    /// A change copies the part that it is in, not all.
    private static let partCount = 256

    /// Where in the log they were changed last; nil: never.
    package var version: CommitPosition? { versions?.latest }
    package private(set) var versions: AccessVersions?
    /// By the account that their keys begin with, so that listing an account's records does not visit the others.
    private var parts: [AccessOwner: [[String: (value: [UInt8], fingerprint: UInt64)]]] = [:]
    /// The keys, values and overhead of each account's records.
    package private(set) var usage: [AccessOwner: Int] = [:]
    /// Of all keys and values.
    package private(set) var byteCount = 0
    /// States that grew out of each other have the same. A position in the log names the same thing within them only: a restored
    /// snapshot may come from another cluster.
    package let stateID = Self.stateCount.wrappingAdd(1, ordering: .relaxed).newValue

    package init() {}

    package subscript(key: String) -> [UInt8]? {
        parts[AccessOwner(key)]?[Self.part(of: key)][key]?.value
    }

    /// The record as it is now, or its absence.
    package func ground(_ key: String) -> AccessGrounds.Record {
        AccessGrounds.Record(key: key, fingerprint: parts[AccessOwner(key)]?[Self.part(of: key)][key]?.fingerprint ?? 0)
    }

    /// In no particular order.
    /// - Parameter prefix: finds an account's records only if it has the whole number.
    package func forEach(withPrefix prefix: String, _ body: (_ key: String, _ value: [UInt8]) -> Void) {
        for part in parts[AccessOwner(prefix)] ?? [] {
            for (key, record) in part where key.utf8.starts(with: prefix.utf8) { body(key, record.value) }
        }
    }

    package mutating func apply(_ update: AccessUpdate) {
        versions = update.versions
        for change in update.changes {
            count(change.key, self[change.key], times: -1)
            count(change.key, change.value, times: 1)
            let part = Self.part(of: change.key)
            parts[AccessOwner(change.key), default: Array(repeating: [:], count: Self.partCount)][part][change.key] =
                change.value.map { (value: $0, fingerprint: AccessGrounds.fingerprint(of: $0)) }
        }
    }

    private mutating func count(_ key: String, _ value: [UInt8]?, times sign: Int) {
        guard let value else { return }
        let size = key.utf8.count + value.count
        byteCount += sign * size
        usage[AccessOwner(key: key, value: value), default: 0] += sign * (size + AccessLimits.overheadByteCount)
    }

    private static func part(of key: String) -> Int { key.hashValue & (partCount - 1) }
}

/// What a batch did to the access records, for those who keep them in memory.
package struct AccessUpdate: Hashable, Sendable {
    package var versions: AccessVersions
    package var changes: [AccessChange]

    package init(versions: AccessVersions, changes: [AccessChange]) {
        self.versions = versions
        self.changes = changes
    }
}
