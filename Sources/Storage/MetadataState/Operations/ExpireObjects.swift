/// One step of a lifecycle pass: deletes or transitions what a `LifecycleScan` found, and records how far it has come.
///
/// The whole step is refused if the bucket's documents have changed or lifecycle is paused. An item is skipped if anything that the
/// rule's decision rested on has changed, so a stale or repeated step is harmless.
package struct ExpireObjects: Hashable, Sendable {
    package struct Item: Hashable, Sendable {
        package enum Kind: UInt8, Sendable, CaseIterable {
            /// It must still be the newest version.
            case current = 0
            /// Its successor must still exist and not be lost, and it must not be locked.
            case noncurrent = 1
            /// It must be the only version of its key.
            case deleteMarker = 2
            case upload = 3
            /// It must still be the newest version or, if it has a successor, meet the conditions of `noncurrent` except the lock.
            case transition = 4
        }

        package var kind: Kind
        package var key: ObjectKey
        /// Where the version is stored, or the upload's id.
        package var position: CommitPosition
        /// The hash of the record that the scan saw, which covers its date, size, tags and lock.
        package var record: StateDigest
        /// The newer version by whose date a noncurrent one has expired.
        package var successor: CommitPosition?
        /// A noncurrent version must still have so many newer noncurrent ones.
        package var newerCount: UInt8 = 0
        /// The class that a transition gives the version, and the outside store that its bodies move to.
        package var storageClass = ""
        package var store = ""

        package init(
            kind: Kind, key: ObjectKey, position: CommitPosition, record: StateDigest, successor: CommitPosition? = nil,
            newerCount: UInt8 = 0
        ) {
            (self.kind, self.key, self.position, self.record) = (kind, key, position, record)
            (self.successor, self.newerCount) = (successor, newerCount)
        }
    }

    /// With the documents whose rules were applied.
    package var bucket: BucketReference
    /// A time that has certainly passed.
    package var passedMilliseconds: UInt64
    /// At most `MetadataOperation.batchCountMax`.
    package var items: [Item]
    package var place: LifecyclePlace

    package init(bucket: BucketReference, passedMilliseconds: UInt64, items: [Item], place: LifecyclePlace) {
        (self.bucket, self.passedMilliseconds, self.items, self.place) = (bucket, passedMilliseconds, items, place)
    }
}

extension ExpireObjects: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .expireObjects(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { items.map(\.key) }
    var traits: OperationTraits {
        OperationTraits(
            .expireObjects, body: nil,
            extraByteCount: items.reduce(0) { $0 + 48 + $1.key.bytes.count },
            priority: .removing, positionCount: UInt32(max(1, items.count)))
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.writeInteger(passedMilliseconds)
        encoder.write(record: place)
        encoder.writeInteger(UInt32(items.count))
        for item in items {
            encoder.writeInteger(item.kind.rawValue)
            encoder.write(item.key)
            encoder.write(item.position)
            encoder.writeInteger(item.record.low)
            encoder.writeInteger(item.record.high)
            encoder.write(item.successor)
            encoder.writeInteger(item.newerCount)
            guard item.kind == .transition else { continue }
            encoder.write(item.storageClass)
            encoder.write(item.store)
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), passedMilliseconds: decoder.readUInt64(), items: [], place: decoder.readRecord())
        let count = try decoder.readCount(elementByteCountMin: 36)
        guard count <= MetadataOperation.batchCountMax else { throw DecodingError("it expires too many objects") }
        for _ in 0..<count {
            try items.append(
                Item(
                    kind: decoder.readCode(unknown: "an expiry is of an unknown kind"), key: decoder.readKey(),
                    position: decoder.readPosition(),
                    record: StateDigest(low: decoder.readUInt64(), high: decoder.readUInt64()),
                    successor: decoder.readOptionalPosition(), newerCount: decoder.readUInt8()))
            guard items[items.count - 1].kind == .transition else { continue }
            items[items.count - 1].storageClass = try decoder.readText()
            items[items.count - 1].store = try decoder.readText()
        }
    }
}
