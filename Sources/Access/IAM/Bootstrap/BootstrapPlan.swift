import AccessPolicy

/// Decides one item: first which of its settings the node's file changes, and then what that does to the service.
struct BootstrapPlan {
    typealias Field = BootstrapRecord.Field

    /// The records as they are after the calls so far.
    private struct Overlay: IAMRecords {
        let base: any IAMRecords
        var changes: [String: IAMChange] = [:]

        subscript(key: String) -> [UInt8]? {
            if let change = changes[key] { return change.value }
            return base[key]
        }

        func forEach(withPrefix prefix: String, _ body: (String, [UInt8]) -> Void) {
            base.forEach(withPrefix: prefix) { key, value in if changes[key] == nil { body(key, value) } }
            for (key, change) in changes where key.hasPrefix(prefix) { if let value = change.value { body(key, value) } }
        }
    }

    let item: BootstrapItem
    let context: BootstrapContext
    var record = BootstrapRecord()
    var outcome = BootstrapOutcome()
    private(set) var refusedCall: (action: String, target: String)?
    /// Of the node's file, for the fields that it speaks about.
    private var marks: [Field: String] = [:]
    private let original: IAMDirectory
    private var overlay: Overlay

    init(_ item: BootstrapItem, _ context: BootstrapContext, in directory: IAMDirectory) {
        (self.item, self.context, original) = (item, context, directory)
        overlay = Overlay(base: directory.records)
        marks[.presence] = item.isListed ? BootstrapRecord.yes : ""
        if item.kind == .user || item.kind == .group { marks[.policies] = mark(of: names(.policies)) }
        if item.kind == .user {
            marks[.groups] = mark(of: names(.groups))
            marks[.accessKey] = item.accessKey.flatMap { keyMarks($0.id, $0.secret).first } ?? ""
        }
        // Without its item a policy keeps its document, for those who have it by command, and a bucket keeps its versions.
        if item.kind == .bucket || item.kind == .policy && item.isListed { marks[.document] = mark(ofJSON: item.document) }
        if item.kind == .bucket, item.isListed { marks[.versioning] = item.isVersioned ? BootstrapRecord.yes : "" }
    }

    var account: String { context.request.caller.principal.account ?? "" }
    var directory: IAMDirectory { IAMDirectory(overlay, cache: original.cache, canonicalID: original.canonicalID) }
    var fields: [Field] { Field.allCases.filter { marks[$0] != nil } }

    mutating func decide() throws(IAMError) {
        let key = BootstrapRecord.key(of: item, account: account)
        let stored: BootstrapRecord? = try original.record(key)
        if let stored { record = stored } else if item.isListed { try begin() } else { return }
        let node = context.node
        let isOrphan = record.isOrphan(among: node.members)
        // Until the members have settled, the votes of those that have left are the only sign of it.
        if isOrphan, !item.isListed, node.hasSection, !node.isSettled { return }
        for field in Field.allCases { record[field].votes.removeAll { !node.members.contains($0.node) } }
        if !item.isListed, node.isSettled, isOrphan {
            // The last file that had it has left with its node, so this one counts as an edit of that.
            for field in Field.allCases {
                record[field].votes =
                    record[field].votes.filter { $0.node != node.id } + [.init(node: node.id, mark: record[field].current)]
            }
        }
        // A file that has never had the item does not remove it.
        if item.isListed || node.hasSection && record[.presence].vote(of: node.id) != nil {
            vote()
            try withholdDeletedUser(isNew: stored == nil)
            try apply()
            remark()
        } else {
            record[.presence].votes.removeAll { $0.node == node.id && !$0.mark.isEmpty }
        }
        if record != stored {
            record.changedAt = context.request.millisecondsSince1970 / 1000
            overlay.changes[key] = IAMChange(key: key, value: RecordCoder.encode(record))
        }
        outcome.changes = overlay.changes.values.sorted { $0.key < $1.key }
    }

    mutating func call(_ action: String, _ parameters: KeyValuePairs<String, String>) throws(IAMError) {
        var request = context.request
        (request.action, request.parameters) = (action, parameters.map { (name: $0.key, value: $0.value) })
        let shown = parameters.filter { $0.key != "SecretAccessKey" && $0.key != "PolicyDocument" }
        let call = (action: action, target: shown.map { "\($0.key)=\($0.value)" }.joined(separator: " "))
        outcome.calls.append(call)
        do throws(IAMError) {
            for change in try directory.perform(request).changes { overlay.changes[change.key] = change }
        } catch {
            refusedCall = call
            throw error
        }
    }

    /// Only a node whose file has the current value can apply it, because the record has nothing but its mark.
    func isDue(_ field: Field) -> Bool {
        let setting = record[field]
        let isWaiting = record[.presence].current.isEmpty && !setting.current.isEmpty
        return setting.state == .due && marks[field] == setting.current && !isWaiting
    }

    var isUpToDate: Bool { fields.allSatisfy { marks[$0] == record[$0].current } }

    func exists() throws(IAMError) -> Bool {
        if item.kind == .bucket { return context.bucket != nil }
        return try directory.resource(of: item, account: account) != nil
    }
}

/// Marks.
extension BootstrapPlan {
    func names(_ field: Field) -> [String] {
        Set((field == .policies ? item.policies : item.groups).map { $0.lowercased() }).sorted()
    }

    private func mark(of names: [String]) -> String { names.isEmpty ? "" : context.digest(names.joined(separator: "\n")) }

    /// Space outside of strings is no edit.
    func mark(ofJSON text: String?) -> String {
        guard let text else { return "" }
        var (isQuoted, isEscaped) = (false, false)
        var bytes: [UInt8] = []
        for byte in text.utf8 {
            if byte == UInt8(ascii: "\""), !isEscaped { isQuoted.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
            if isQuoted || byte > UInt8(ascii: " ") { bytes.append(byte) }
        }
        return context.digest(String(decoding: bytes, as: UTF8.self))
    }

    private func keyMarks(_ id: String, _ secret: String) -> [String] { context.secretDigests(secret).map { "\(id) \($0)" } }

    func mark(of key: AccessKey) -> String {
        context.open(key.sealedSecret, key.id).flatMap { keyMarks(key.id, $0).first } ?? ""
    }

    /// The user's key that has the id of the file's.
    func namesake(of user: IAMResource?) throws(IAMError) -> AccessKey? {
        guard let id = item.accessKey?.id, user?.accessKeys.contains(id) == true else { return nil }
        return try directory.record(AccessKey.key(id))
    }

    /// The mark of what the service has.
    func liveMark(_ field: Field) throws(IAMError) -> String {
        let resource = try directory.resource(of: item, account: account)
        switch field {
        case .presence: return try exists() ? BootstrapRecord.yes : ""
        case .policies, .groups:
            guard let resource else { return "" }
            let wanted = names(field)
            let live = try directory.entries(field, of: resource).map { entry in
                wanted.first(where: entry.isCalled) ?? String(entry.text.lowercased().split(separator: "/").last ?? "")
            }
            return mark(of: Set(live).sorted())
        case .accessKey: return try namesake(of: resource).map { mark(of: $0) } ?? ""
        case .document: return mark(ofJSON: item.kind == .bucket ? context.bucket?.policy : resource?.defaultDocument?.text)
        case .versioning: return context.bucket?.isVersioned == true ? BootstrapRecord.yes : ""
        }
    }
}

/// What the file changes.
extension BootstrapPlan {
    /// Release 1.0.0 created a user and its key within so many seconds. A later key was made by command.
    private static let creationSecondsMax = 2

    /// An item that exists without a record was made by command or by release 1.0.0. Where it differs, either the file or the
    /// item has been changed, and the file wins only if the item shows that it has not.
    private mutating func begin() throws(IAMError) {
        let note = "note/" + item.title
        let isUnfinished = overlay[note] != nil
        if isUnfinished { overlay.changes[note] = IAMChange(key: note, value: nil) }
        for (field, mark) in marks { (record[field].current, record[field].state) = (mark, mark.isEmpty ? .settled : .due) }
        guard try exists(), !isUnfinished else { return }
        try checkBucketIsOwn()
        let resource = try directory.resource(of: item, account: account)
        for field in fields where record[field].state == .due {
            let live = try liveMark(field)
            let isEqual = live == record[field].current
            var isUntouched = false
            switch field {
            case .policies, .groups: record[field].given = names(field)
            case .document:
                isUntouched = resource?.versionCount == 1
                if item.kind == .bucket { record[field].given = [record[field].current] }
            case .accessKey:
                guard let user = resource, let key = try namesake(of: user), !live.isEmpty else { break }
                isUntouched = key.createdAt - user.createdAt <= Self.creationSecondsMax
                if isEqual || isUntouched { record[field].given = [live, key.stamp] }
            case .presence, .versioning: break
            }
            // Another node may still have that in its file.
            if !isEqual, !live.isEmpty { record[field].earlier = [live] }
            record[field].state = isEqual ? .settled : isUntouched ? .due : .disputed
        }
        if record[.accessKey].state == .disputed { record.revoke(record[.accessKey].current) }
    }

    private mutating func vote() {
        let node = context.node.id
        if let key = item.accessKey, let mark = marks[.accessKey] {
            let all = keyMarks(key.id, key.secret)
            for old in all.dropFirst() { record.renameKey(old, to: mark) }
            // Under a sealing key that is lost, nothing can be compared. `reset-master` has revoked that key, so it is no edit.
            if let old = record[.accessKey].vote(of: node), old.hasPrefix(key.id + " "),
                !all.contains(where: { $0.split(separator: " ").dropLast() == old.split(separator: " ").dropLast() })
            {
                record.renameKey(old, to: mark)
                if record[.accessKey].current == mark, record[.accessKey].state == .settled {
                    record[.accessKey].state = .disputed
                }
            }
        }
        let voters = Set(record[.presence].votes.map(\.node) + [node])
        // Every file lacked the item before it was added.
        for (field, mark) in marks { record[field].consider(mark, of: node, voters: voters, isEarlier: !item.isListed) }
    }

    /// Release 1.0.0 kept no record, so a user that is missing after the upgrade may have been deleted for its key.
    private mutating func withholdDeletedUser(isNew: Bool) throws(IAMError) {
        let isFirstPass = directory.bootstrapUpgrade(context.node, hasHadKeys: context.hasHadKeys).contains(context.node.id)
        let isMissing = try !exists()
        if isFirstPass, isMissing, item.accessKey != nil, isNew || record[.presence].state == .disputed {
            record[.presence].state = .disputed
            record.revoke(marks[.accessKey] ?? "")
        }
        if record[.presence].state == .disputed, !isMissing || !record.revoked.contains(record[.accessKey].current) {
            record[.presence].state = .due
        }
    }

    private mutating func remark() {
        if record[.presence].state == .disputed {
            return outcome.remarks.append(
                "it may have been deleted before the upgrade, so it is created only with a new secret")
        }
        if marks[.presence] != record[.presence].current {
            let what = item.isListed ? "it was removed from the file" : "it is still in the file"
            return outcome.remarks.append("\(what) of other nodes")
        }
        if item.kind == .bucket, context.bucket == nil, record[.presence].state == .due, record[.document].state == .disputed {
            return outcome.remarks.append(
                "a restore has removed it, and its policy may have been changed by command, so create it and its policy yourself"
            )
        }
        for field in fields {
            let name = field == .document && item.kind == .bucket ? "policy" : field.rawValue
            if marks[field] != record[field].current {
                outcome.remarks.append("this node has an earlier value of '\(name)' than the cluster")
            } else if record[field].state == .disputed {
                let isKey = field == .accessKey
                outcome.remarks.append(
                    isKey
                        ? "its key may have been revoked, so it is created only with another secret; list its keys and delete those that it should not have"
                        : "'\(name)' differs from what it has, which may have been set by command")
            }
        }
    }
}
