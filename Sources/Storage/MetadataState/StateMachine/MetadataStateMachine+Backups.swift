import KeyValueStore

extension MetadataStateMachine {
    func noteBackup(
        _ request: NoteBackup, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        try writer.update(KeySchema.lastBackup) { (last: inout LastBackup?) in
            if request.backup.index >= last?.index ?? 0 { last = request.backup }
        }
        return .done
    }
}
