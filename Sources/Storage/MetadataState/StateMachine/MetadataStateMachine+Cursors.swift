import KeyValueStore

extension MetadataStateMachine {
    mutating func setCursor(
        _ request: SetCursor, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        guard (1...CursorLimits.nameByteCountMax).contains(request.name.utf8.count) else {
            throw .refused(.invalidArgument, "the name of a cursor is empty or too long")
        }
        let key = KeySchema.cursor(request.name)
        let old = try writer.read(key, in: KeySchema.system, CursorRecord.decode)
        guard let position = request.position else {
            if let old { writer.delete(key, in: KeySchema.system, removing: old.contribution) }
            return .done
        }
        if old == nil {
            var count = 0
            try writer.scan(KeySchema.system, from: KeySchema.cursorPrefix, to: KeySchema.pastCursors, CursorRecord.decode) {
                (_, _) throws(ApplyStop) in
                count += 1
                return true
            }
            guard count < CursorLimits.countMax else { throw .refused(.limitExceeded, "there are too many cursors") }
        }
        writer.put(CursorRecord(position: position).encode(), for: key, in: KeySchema.system, replacing: old?.contribution)
        return .done
    }
}
