package struct GetObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: ObjectVersionID?
    /// The version must be from before: another null version may have taken the place of the one that was found.
    package var moment: Moment?
    package var read: ReadOptions

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID? = nil, moment: Moment? = nil,
        read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.moment = moment
        self.read = read
    }
}

/// Asks for the version of a key that was the newest one at a moment of the past.
package struct FindVersion: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var moment: Moment
    package var read: ReadOptions

    package init(bucket: BucketReference, key: ObjectKey, moment: Moment, read: ReadOptions = .linearizable) {
        self.bucket = bucket
        self.key = key
        self.moment = moment
        self.read = read
    }
}
