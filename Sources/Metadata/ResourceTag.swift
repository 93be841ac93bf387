/// A label of an object or of a bucket: S3's `Tag`. What it may consist of is the API's affair; `RecordLimits` bounds its size.
package struct ResourceTag: Hashable, Sendable {
    package var key: String
    package var value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }

    /// By their bytes. `==` takes strings for equal that only look the same.
    package func isSame(as other: ResourceTag) -> Bool {
        key.utf8.elementsEqual(other.key.utf8) && value.utf8.elementsEqual(other.value.utf8)
    }
}

// MARK: - Requests

/// Replaces the tags of one version of an object. Neither its tag nor its time nor its id changes, and no version is made.
package struct SetObjectTagging: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: VersionID?
    /// Empty: it has none from now on.
    package var tags: [ResourceTag]

    package init(bucket: BucketReference, key: ObjectKey, versionID: VersionID? = nil, tags: [ResourceTag]) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.tags = tags
    }
}

/// Replaces the access control list of one version of an object, as `SetObjectTagging` replaces tags.
package struct SetObjectACL: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: VersionID?
    /// What decided that the caller may do it: the owner's canonical id and the list. If the version has others by now, it fails with
    /// `.accessChanged`.
    package var expectedOwner: String
    package var expected: String
    /// `ObjectAttributes.accessControlList`.
    package var accessControlList: String

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: VersionID?, expectedOwner: String, expected: String,
        accessControlList: String
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.expectedOwner = expectedOwner
        self.expected = expected
        self.accessControlList = accessControlList
    }
}

/// Replaces the tags of a bucket.
package struct SetBucketTagging: Hashable, Sendable {
    package var bucket: BucketReference
    /// Empty: it has none from now on.
    package var tags: [ResourceTag]
    /// The tags that the caller saw: `.preconditionFailed` if the bucket has others by now. Nil: any.
    package var expected: [ResourceTag]?

    package init(bucket: BucketReference, tags: [ResourceTag], expected: [ResourceTag]? = nil) {
        self.bucket = bucket
        self.expected = expected
        self.tags = tags
    }
}
