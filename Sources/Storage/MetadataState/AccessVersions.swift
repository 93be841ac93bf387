/// The account that an access record belongs to.
package struct AccessOwner: Hashable, Sendable {
    /// Of the records that belong to no account, such as the sealing key.
    package static let cluster = AccessOwner(rawValue: 0)
    private static let digitCount = 12

    /// The account's number plus one.
    let rawValue: UInt64

    init(rawValue: UInt64) { self.rawValue = rawValue }

    /// - Parameter text: begins with the account's number. Any other text stands for the cluster.
    package init(_ text: String) { self.init(digits: text.utf8) }

    /// A request names nothing but its access key, so that record has the account in its value (docs/formats/access.md).
    package init(key: String, value: [UInt8]) {
        guard key.utf8.starts(with: "key/".utf8) else {
            self.init(key)
            return
        }
        let idByteCount = key.utf8.count - 4
        self.init(digits: value.dropFirst(idByteCount + (idByteCount < 0x80 ? 3 : 4)))
    }

    private init(digits bytes: some Collection<UInt8>) {
        let digits = bytes.prefix(Self.digitCount)
        let isNumber = digits.count == Self.digitCount && digits.allSatisfy { $0 >= 0x30 && $0 <= 0x39 }
        let number: UInt64 = digits.reduce(0) { $0 * 10 + UInt64($1 & 0xF) }
        rawValue = isNumber ? number + 1 : 0
    }

    /// The account's number, or "cluster".
    package var name: String {
        if self == .cluster { return "cluster" }
        let digits = String(rawValue - 1)
        return String(repeating: "0", count: max(0, Self.digitCount - digits.utf8.count)) + digits
    }

    /// Never 0. Accounts with the same tag share a version, which only costs them repetitions.
    var tag: UInt32 { UInt32(rawValue % UInt64(UInt32.max)) + 1 }
}

/// The accounts whose access records a decision has read: one, two or all. Every scope includes the cluster's records.
package struct AccessScope: Hashable, Sendable {
    package static let all = AccessScope(rawValue: 0)

    /// Two tags, which are equal for a single account.
    let rawValue: UInt64

    fileprivate var first: UInt32 { UInt32(truncatingIfNeeded: rawValue) }
    fileprivate var second: UInt32 { UInt32(rawValue >> 32) }

    init(rawValue: UInt64) { self.rawValue = rawValue }

    package init(_ owner: AccessOwner) { rawValue = UInt64(owner.tag) << 32 | UInt64(owner.tag) }

    package func including(_ owner: AccessOwner) -> AccessScope {
        if self == .all || owner.tag == first || owner.tag == second { return self }
        return first == second ? AccessScope(rawValue: UInt64(owner.tag) << 32 | UInt64(first)) : .all
    }
}

/// Where in the log the access records were changed last, overall and for each account.
package struct AccessVersions: Hashable, Sendable {
    /// They are stored in one record. The next account's change counts as a change for everybody, which empties the table.
    static let accountCountMax = 4096

    package internal(set) var latest: CommitPosition
    /// The last change that concerned everybody.
    var shared: CommitPosition
    /// Later changes, by `AccessOwner.tag`.
    var accounts: [UInt32: CommitPosition] = [:]

    package init(_ position: CommitPosition) { (latest, shared) = (position, position) }

    /// It changes whenever a record in the scope does.
    package subscript(scope: AccessScope) -> CommitPosition {
        if scope == .all { return latest }
        let first = accounts[scope.first] ?? shared
        return scope.first == scope.second ? first : max(first, accounts[scope.second] ?? shared)
    }

    func changed(by owner: AccessOwner, at position: CommitPosition) -> AccessVersions {
        var next = self
        next.latest = position
        next.accounts[owner.tag] = position
        return owner == .cluster || next.accounts.count > Self.accountCountMax ? AccessVersions(position) : next
    }
}
