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
