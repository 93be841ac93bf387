/// What a change needs to know of its bucket. It is made once for each state of the bucket's record, and changes share it.
final class BucketView: Sendable {
    let name: String
    let record: BucketRecord
    /// Of the quotas that apply: its own, and then its owner's.
    let quotaKeys: [[UInt8]]
    /// See `BucketControls.notesPrefix`.
    let holdsNotes: Bool

    init(_ name: String, _ record: BucketRecord) {
        self.name = name
        self.record = record
        quotaKeys = record.controls.quotaKeys(of: record.id, owner: record.owner.canonicalID)
        holdsNotes = name.utf8.starts(with: BucketControls.notesPrefix.utf8)
    }

    var id: BucketID { record.id }
    var versioning: BucketVersioning { record.versioning }
    /// The owner's canonical id.
    var owner: String { record.owner.canonicalID }
    var controls: BucketControls { record.controls }
}
