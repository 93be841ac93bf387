/// Some changes of the metadata, in the order of the log.
package struct ChangesDocument: Codable, Sendable, Equatable {
    package struct Tag: Codable, Sendable, Equatable {
        package var key: String
        package var value: String

        package init(key: String, value: String) {
            self.key = key
            self.value = value
        }
    }

    package struct Change: Codable, Sendable, Equatable {
        /// To go on behind this one.
        package var position: String
        package var kind: String
        package var time: String
        package var bucket: String
        /// Missing: the change is one of the bucket.
        package var key: String?
        package var versionId: String?
        package var size: UInt64?
        package var etag: String?
        package var tags: [Tag]?
        /// Who did it.
        package var actor: String
        package var revision: UInt64?

        package init(
            position: String, kind: String, time: String, bucket: String, key: String?, versionId: String?, size: UInt64?,
            etag: String?, tags: [Tag]?, actor: String, revision: UInt64? = nil
        ) {
            self.position = position
            self.kind = kind
            self.time = time
            self.bucket = bucket
            self.key = key
            self.versionId = versionId
            self.size = size
            self.etag = etag
            self.tags = tags
            self.actor = actor
            self.revision = revision
        }
    }

    package var changes: [Change]
    /// Everything up to here was looked at.
    package var position: String

    package init(changes: [Change], position: String) {
        self.changes = changes
        self.position = position
    }
}
