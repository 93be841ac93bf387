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
}

/// All access records of one state.
package struct AccessRecords: Sendable {
    private static let stateCount = Atomic<UInt64>(0)

    /// A change copies the part that it is in, not all.
    private static let partCount = 256

    /// Where in the log they were changed last; nil: never.
    package private(set) var version: CommitPosition?
    private var parts: [[String: [UInt8]]] = []
    /// Of all keys and values.
    package private(set) var byteCount = 0
    /// States that grew out of each other have the same. A position in the log names the same thing within them only: a restored
    /// snapshot may come from another cluster.
    package let stateID = Self.stateCount.wrappingAdd(1, ordering: .relaxed).newValue

    package init() {}

    package subscript(key: String) -> [UInt8]? {
        parts.isEmpty ? nil : parts[Self.part(of: key)][key]
    }

    /// In no particular order.
    package func forEach(withPrefix prefix: String, _ body: (_ key: String, _ value: [UInt8]) -> Void) {
        for part in parts {
            for (key, value) in part where key.utf8.starts(with: prefix.utf8) { body(key, value) }
        }
    }

    package mutating func apply(_ update: AccessUpdate) {
        version = update.version
        if parts.isEmpty { parts = Array(repeating: [:], count: Self.partCount) }
        for change in update.changes {
            let part = Self.part(of: change.key)
            let keyByteCount = change.key.utf8.count
            if let old = parts[part][change.key] { byteCount -= keyByteCount + old.count }
            if let value = change.value { byteCount += keyByteCount + value.count }
            parts[part][change.key] = change.value
        }
    }

    private static func part(of key: String) -> Int { key.hashValue & (partCount - 1) }
}

/// What a batch did to the access records, for those who keep them in memory.
package struct AccessUpdate: Hashable, Sendable {
    package var version: CommitPosition
    package var changes: [AccessChange]

    package init(version: CommitPosition, changes: [AccessChange]) {
        self.version = version
        self.changes = changes
    }
}
