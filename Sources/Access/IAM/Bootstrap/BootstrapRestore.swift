/// A restored state has the items of the backup's time, but must know all that the files have said since. Otherwise a stale
/// file would count as an edit, and an item that was deleted since would be created again.
package enum BootstrapRestore {
    /// The running cluster's records, in which the edits that the backup lacks are to be applied again.
    package static func changes(running: any IAMRecords, restored: any IAMRecords) -> [IAMChange] {
        let directory = IAMDirectory(running, cache: PolicyCache()) { _ in nil }
        var changes: [IAMChange] = []
        for (account, item, newer) in BootstrapRecord.all(in: running) {
            let key = BootstrapRecord.key(of: item, account: account)
            var older = BootstrapRecord()
            if let bytes = restored[key], let stored: BootstrapRecord = RecordCoder.decode(bytes) { older = stored }
            var record = newer
            let mark = newer[.accessKey].current
            let live: AccessKey? = running[AccessKey.key(String(mark.prefix { $0 != " " }))].flatMap { RecordCoder.decode($0) }
            if newer[.accessKey].state != .due, live?.status != .active || live.map(newer.hasGiven) != true {
                record.revoke(mark)
            }
            let resource = try? directory.resource(of: item, account: account)
            for field in BootstrapRecord.Field.allCases {
                record[field].given = older[field].given
                let isBehind = older[field].current != newer[field].current || older[field].state != .settled
                let isDeleted = field == .presence && item.kind != .bucket && resource == nil
                guard isBehind, !isDeleted, newer[field].state == .settled else { continue }
                record[field].state = .due
                if field == .document {
                    // The restore keeps a narrower document, which a command may have put in the place of the file's.
                    record[field].given = Set(older[field].given + newer[field].given).sorted()
                    if !newer[field].current.isEmpty { record[field].state = .disputed }
                }
                guard field == .policies || field == .groups else { continue }
                // What was detached by command counts as given, and so is not given again.
                let entries = resource.flatMap { try? directory.entries(field, of: $0) } ?? []
                let detached = newer[field].given.filter { name in !entries.contains { $0.isCalled(name) } }
                record[field].given = Set(older[field].given + detached).sorted()
            }
            changes.append(IAMChange(key: key, value: RecordCoder.encode(record)))
        }
        if let upgrade = running[IAMDirectory.bootstrapUpgradeKey] {
            changes.append(IAMChange(key: IAMDirectory.bootstrapUpgradeKey, value: upgrade))
        }
        return changes.filter { restored[$0.key] != $0.value }
    }
}
