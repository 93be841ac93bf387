/// The objects of a page. Their keys share one buffer, and neighbours their texts: a page takes a few allocations, and not a thousand.
///
/// As a collection it makes a `ListedObject` of each. `forEachRun`, `key` and `fields` make none.
package struct ListedObjects: Sendable {
    /// What is said of an object without a reference to memory.
    package struct Fields: Sendable {
        package let etag: EntityTag
        package let size: UInt64
        package let lastModifiedMilliseconds: UInt64
        package let checksumAlgorithm: ChecksumAlgorithm?
        package let checksumKind: ObjectChecksum.Kind?
    }

    package struct Texts: Sendable {
        package let owner: Owner
        /// `nil` is `STANDARD`.
        package let storageClass: String?
    }

    private struct Entry {
        let fields: Fields
        /// In `keys`.
        let key: Range<Int>
        let textsIndex: Int
    }

    private var entries: [Entry] = []
    private var keys: [UInt8] = []
    private var texts: [Texts] = []

    /// Of all keys together.
    package var keyByteCount: Int { keys.count }

    mutating func reserveCapacity(_ count: Int) {
        entries.reserveCapacity(count)
        keys.reserveCapacity(count * 32)
    }

    /// The texts of all that is appended from now on.
    mutating func use(_ texts: Texts) { self.texts.append(texts) }

    /// - Precondition: `use` was called.
    mutating func append(key: Span<UInt8>, _ fields: Fields) {
        entries.append(Entry(fields: fields, key: keys.count..<keys.count + key.count, textsIndex: texts.count - 1))
        keys.append(copying: key)
    }

    package mutating func append(_ object: ListedObject) {
        use(Texts(owner: object.owner, storageClass: object.storageClass))
        let fields = Fields(
            etag: object.etag, size: object.size, lastModifiedMilliseconds: object.lastModifiedMilliseconds,
            checksumAlgorithm: object.checksumAlgorithm, checksumKind: object.checksumKind)
        append(key: object.key.bytes.span, fields)
    }

    /// Calls `body` with the indices of neighbours that have the same texts.
    package func forEachRun(_ body: (Range<Int>, Texts) -> Void) {
        var end = 0
        for (index, texts) in texts.enumerated() {
            let start = end
            while end < entries.count, entries[end].textsIndex == index { end += 1 }
            body(start..<end, texts)
        }
    }

    @_lifetime(borrow self)
    package func key(at index: Int) -> Span<UInt8> { keys.span.extracting(entries[index].key) }

    package func fields(at index: Int) -> Fields { entries[index].fields }

    /// - Precondition: there is at least one.
    package func keyByteCount(of indices: Range<Int>) -> Int {
        entries[indices.upperBound - 1].key.upperBound - entries[indices.lowerBound].key.lowerBound
    }
}

extension ListedObjects: RandomAccessCollection, Hashable {
    package var startIndex: Int { 0 }
    package var endIndex: Int { entries.count }

    package subscript(index: Int) -> ListedObject {
        let (fields, texts) = (entries[index].fields, texts[entries[index].textsIndex])
        return ListedObject(
            key: ObjectKey(validated: Array(keys[entries[index].key])), etag: fields.etag, size: fields.size,
            lastModifiedMilliseconds: fields.lastModifiedMilliseconds, storageClass: texts.storageClass, owner: texts.owner,
            checksumAlgorithm: fields.checksumAlgorithm, checksumKind: fields.checksumKind)
    }

    package static func == (left: ListedObjects, right: ListedObjects) -> Bool { left.elementsEqual(right) }

    package func hash(into hasher: inout Hasher) { hasher.combine(keys) }
}
