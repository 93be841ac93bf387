/// The newest backup that has reached its target, and from which every object can be restored.
package struct LastBackupDocument: Codable, Sendable, Equatable {
    package var id: String
    package var created: String
    package var ageSeconds: UInt64
    package var index: UInt64
    package var bytes: UInt64
    package var differential: Bool

    package init(id: String, created: String, ageSeconds: UInt64, index: UInt64, bytes: UInt64, differential: Bool) {
        (self.id, self.created, self.ageSeconds) = (id, created, ageSeconds)
        (self.index, self.bytes, self.differential) = (index, bytes, differential)
    }

    /// As in the alert `MetadataBackupOverdue`: a daily backup has half a day to finish.
    package var isOverdue: Bool { ageSeconds > 36 * 3600 }
}
