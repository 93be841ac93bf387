import TextFormats

/// What the nodes' files have said about one setting of an item. Values are known by their *marks*, and the mark of no value is
/// empty.
struct BootstrapSetting: Recorded, Equatable {
    enum State: String {
        /// Whatever differs from `current` now was changed by command, and stays.
        case settled
        /// `current` has yet to be applied.
        case due
        /// `current` was never applied, because that might have undone a command.
        case disputed
    }

    struct Vote: Recorded, Equatable {
        var node = ""
        var mark = ""

        mutating func code(with coder: inout RecordCoder) {
            coder.code(&node)
            coder.code(&mark)
        }
    }

    /// Of earlier values, and of revoked keys. A member whose file is older still is known by its vote.
    static let earlierCountMax = 32

    var current = ""
    var state = State.settled
    /// The oldest first.
    var earlier: [String] = []
    /// What each member's file said last.
    var votes: [Vote] = []
    /// What bootstrap has given, and so may take away: the names of a list, the marks of a bucket's policy, or a key's mark and
    /// its `AccessKey.stamp`.
    var given: [String] = []

    mutating func code(with coder: inout RecordCoder) {
        coder.code(&current)
        coder.code(&state)
        coder.code(&earlier)
        coder.code(&votes)
        coder.code(&given)
    }

    func vote(of node: String) -> String? { votes.first { $0.node == node }?.mark }

    /// A new value holds at once. An earlier one may come from a stale file, so it holds again only when a node goes back to it
    /// from the current one, and it then has more voters than that.
    mutating func consider(_ mark: String, of node: String, voters: Set<String>, isEarlier: Bool) {
        let before = vote(of: node)
        if before == mark { return }
        votes = votes.filter { $0.node != node } + [Vote(node: node, mark: mark)]
        if mark == current { return }
        if isEarlier || earlier.contains(mark) {
            let marks = votes.filter { voters.contains($0.node) }.map(\.mark)
            let (held, wanted) = (marks.filter { $0 == current }, marks.filter { $0 == mark })
            guard before == current, wanted.count > held.count else { return }
        }
        earlier = Array((earlier.filter { $0 != mark } + [current]).suffix(Self.earlierCountMax))
        (current, state) = (mark, .due)
    }
}

/// What is kept about an item, also after the item is deleted: that is how it is created only once.
struct BootstrapRecord: Recorded, Equatable {
    /// The raw values are the keys of the configuration.
    enum Field: String, CaseIterable {
        case presence = "name"
        case policies, groups
        case accessKey = "access_key"
        case document, versioning
    }

    static let prefix = "bootstrap/item/"
    /// The mark of an item that is listed, and of versioning that is on.
    static let yes = "1"

    /// In seconds since 1970.
    var changedAt = 0
    /// The marks of keys that were deleted, disabled or replaced by command. No file brings them back.
    var revoked: [String] = []
    private var settings = Dictionary(uniqueKeysWithValues: Field.allCases.map { ($0, BootstrapSetting()) })

    init() {}

    subscript(field: Field) -> BootstrapSetting {
        get { settings[field] ?? BootstrapSetting() }
        set { settings[field] = newValue }
    }

    mutating func code(with coder: inout RecordCoder) {
        coder.code(&changedAt)
        coder.code(&revoked)
        for field in Field.allCases { self[field].code(with: &coder) }
    }

    static func key(of item: BootstrapItem, account: String) -> String {
        "\(prefix)\(account)/\(item.kind.rawValue)/\(item.name.lowercased())"
    }

    /// All that can be read, in the order of their keys. The items are not listed.
    static func all(in records: any IAMRecords) -> [(account: String, item: BootstrapItem, record: BootstrapRecord)] {
        var all: [(account: String, item: BootstrapItem, record: BootstrapRecord)] = []
        records.forEach(withPrefix: prefix) { key, value in
            let parts = key.split(separator: "/").map { String($0) }
            guard parts.count == 5, let kind = BootstrapItem.Kind(rawValue: parts[3]),
                let record: BootstrapRecord = RecordCoder.decode(value)
            else { return }
            var item = BootstrapItem(kind, parts[4])
            item.isListed = false
            all.append((parts[2], item, record))
        }
        return all.sorted { ($0.account, $0.item.title) < ($1.account, $1.item.title) }
    }

    /// The item is in force, but only nodes that have left had it in their files.
    func isOrphan(among members: Set<String>) -> Bool {
        let presence = self[.presence]
        let listing = presence.votes.filter { !$0.mark.isEmpty }.map(\.node)
        return !presence.current.isEmpty && !listing.isEmpty && members.isDisjoint(with: listing)
    }

    func hasGiven(_ key: AccessKey) -> Bool { self[.accessKey].given.last == key.stamp }

    mutating func revoke(_ mark: String) {
        if mark.isEmpty || revoked.contains(mark) { return }
        revoked = Array((revoked + [mark]).suffix(BootstrapSetting.earlierCountMax))
    }

    /// The same key has another mark under a new sealing key.
    mutating func renameKey(_ old: String, to new: String) {
        func renamed(_ mark: String) -> String { mark == old ? new : mark }
        var key = self[.accessKey]
        (key.current, key.earlier, key.given) = (renamed(key.current), key.earlier.map(renamed), key.given.map(renamed))
        key.votes = key.votes.map { BootstrapSetting.Vote(node: $0.node, mark: renamed($0.mark)) }
        self[.accessKey] = key
        revoked = revoked.map(renamed)
    }
}

extension AccessKey {
    /// The nonce of its sealed secret, which tells it from any other key that has had its id.
    var stamp: String { String(decoding: Hexadecimal.encode(sealedSecret.prefix(12)), as: UTF8.self) }
}

/// What the records hold of an item.
extension IAMDirectory {
    func resource(of item: BootstrapItem, account: String) throws(IAMError) -> IAMResource? {
        guard let kind = IAMResource.Kind(rawValue: item.kind.rawValue) else { return nil }
        return try resource(kind, name: item.name, account: account)
    }

    /// Its policies, or its groups.
    func entries(_ field: BootstrapRecord.Field, of resource: IAMResource) throws(IAMError) -> [BootstrapEntry] {
        if field == .policies { return resource.attachedPolicies.map(BootstrapEntry.init) }
        var entries: [BootstrapEntry] = []
        for id in resource.groups {
            entries.append(BootstrapEntry(text: try known(try self.resource(.group, id: id, account: resource.account)).name))
        }
        return entries
    }
}

/// The ARN of an attached policy, or the name of a user's group.
struct BootstrapEntry {
    var text: String

    /// - Parameter name: as a file has it, in small letters.
    func isCalled(_ name: String) -> Bool {
        let text = text.lowercased()
        return text == name || text.hasSuffix("/" + name)
    }
}
