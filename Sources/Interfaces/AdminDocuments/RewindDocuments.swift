/// `POST /buckets/rewind`: some keys of a bucket become again what they were.
package struct RewindRequest: Codable, Sendable, Equatable {
    package var bucket: String
    /// Of the keys.
    package var prefix: String
    /// A time (RFC 3339) or an index of the log.
    package var to: String
    /// Where the log was when the rewind began, as the first answer says. Nil: it begins.
    package var index: UInt64?
    /// Go on after this key, as the last answer says.
    package var after: String?
    /// Else the answer only tells what would be done.
    package var perform: Bool

    package init(bucket: String, prefix: String, to: String, index: UInt64?, after: String?, perform: Bool) {
        self.bucket = bucket
        self.prefix = prefix
        self.to = to
        self.index = index
        self.after = after
        self.perform = perform
    }
}

/// What has become of these keys, or would.
package struct RewindDocument: Codable, Sendable, Equatable {
    package enum Outcome: String, Codable, Sendable, CaseIterable {
        case bringBack = "bring_back"
        case replace, remove
        /// Somebody has written it since the rewind began, or nobody can tell whether it was there: it stays as it is.
        case writtenMeanwhile = "written_meanwhile"
        case unknown
    }

    package struct Key: Codable, Sendable, Equatable {
        package var key: String
        package var outcome: Outcome
        package var bytes: UInt64

        package init(key: String, outcome: Outcome, bytes: UInt64) {
            self.key = key
            self.outcome = outcome
            self.bytes = bytes
        }
    }

    /// Where the log was when the rewind began: what undoes it.
    package var index: UInt64
    /// Without those that are as they were.
    package var keys: [Key]
    /// There are more after this key.
    package var next: String?
    /// True or absent: keys may have been there whose versions and names are all gone.
    package var mayLackKeys: Bool?

    package init(index: UInt64, keys: [Key], next: String?, mayLackKeys: Bool = false) {
        self.mayLackKeys = mayLackKeys ? true : nil
        self.index = index
        self.keys = keys
        self.next = next
    }
}
