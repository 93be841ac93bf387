/// Replaces the stored `LastBackup`, unless that one contains more of the log.
package struct NoteBackup: Hashable, Sendable {
    package var backup: LastBackup

    package init(_ backup: LastBackup) { self.backup = backup }
}

extension NoteBackup: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .noteBackup(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        // There is only one such record, so a full cluster accepts it.
        OperationTraits(.noteBackup, body: nil, extraByteCount: 0, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) { encoder.write(record: backup) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { backup = try decoder.readRecord() }
}
