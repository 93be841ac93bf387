package import BodyIdentity
import KeyValueStore

/// Where a body can be read.
package struct BodyLocation: Hashable, Sendable {
    package var length: UInt64
    package var isLocal: Bool
    package var copy: OutsideCopy?
    /// False: its object was deleted, but the copy has not been collected yet.
    package var isReferenced: Bool
}

extension MetadataReader {
    package func appliedIndex() throws(MetadataReadError) -> UInt64 {
        try record(KeySchema.applied, in: KeySchema.system, AppliedRecord.decode)?.index ?? 0
    }

    package func outsideState() throws(MetadataReadError) -> OutsideState? {
        try record(KeySchema.outside, in: KeySchema.system, OutsideState.decode)
    }

    package func bodyReference(_ id: BodyID) throws(MetadataReadError) -> BodyReference? {
        try record(KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)
    }

    package func location(of id: BodyID) throws(MetadataReadError) -> BodyLocation? {
        if let reference = try bodyReference(id) {
            return BodyLocation(length: reference.length, isLocal: reference.isLocal, copy: reference.copy, isReferenced: true)
        }
        guard let newest = try copies(of: id).filter(\.isWhole).max(by: { $0.release < $1.release }) else { return nil }
        return BodyLocation(length: newest.length, isLocal: false, copy: newest.copy, isReferenced: false)
    }

    // MARK: Copies

    package func copyRecord(_ copy: OutsideCopy) throws(MetadataReadError) -> CopyRecord? {
        let found = try record(KeySchema.record(of: copy), in: KeySchema.system, CopyRecord.decode)
        return found?.copy == copy ? found : nil
    }

    package func copies(of id: BodyID) throws(MetadataReadError) -> [CopyRecord] {
        let (start, end) = KeySchema.copies(of: id)
        return try page(from: start, to: end, countMax: .max)
    }

    /// In the order of their bodies' ids.
    package func copies(after copy: OutsideCopy?, countMax: Int) throws(MetadataReadError) -> [CopyRecord] {
        try page(behind: KeySchema.copyPrefix, after: copy.map { KeySchema.record(of: $0) }, countMax: countMax)
    }

    package func reservations(after copy: OutsideCopy?, countMax: Int) throws(MetadataReadError) -> [CopyRecord] {
        let prefix = KeySchema.reservedCopyPrefix
        return try page(behind: prefix, after: copy.map { KeySchema.record(of: $0, behind: prefix) }, countMax: countMax)
    }

    /// Of all lineages, in the order of their release.
    package func releasedCopies(
        in store: String, after last: CopyRecord?, countMax: Int
    ) throws(MetadataReadError) -> [CopyRecord] {
        try page(behind: KeySchema.releasedCopies(in: store), after: last.flatMap(KeySchema.queueEntry), countMax: countMax)
    }

    /// A round notes no more than it can list.
    package func notedClaims(in store: String) throws(MetadataReadError) -> [OutsideClaim] {
        try page(behind: KeySchema.notedClaims(in: store), after: nil, countMax: .max)
    }

    // MARK: Places and moves

    package func placement(of bucket: BucketRecord) throws(MetadataReadError) -> BucketPlacement? {
        try record(KeySchema.placement(of: bucket.id), in: KeySchema.system, BucketPlacement.decode)
    }

    /// Oldest bucket first.
    package func placements() throws(MetadataReadError) -> [BucketPlacement] {
        try page(behind: KeySchema.placementPrefix, after: nil, countMax: .max)
    }

    /// The buckets whose bodies are still being queued, by their own job or by a part task.
    package func queueingBuckets() throws(MetadataReadError) -> [BucketPlacement] {
        guard let jobCount = try outsideState()?.jobCount, jobCount > 0 else { return [] }
        let all = try placements()
        var found = all.filter { $0.job != nil }
        var (count, names) = (found.count, Set(found.map(\.bucket)))
        var tasks = try cursor(
            in: KeySchema.system, from: KeySchema.partTaskPrefix, to: KeySchema.past(KeySchema.partTaskPrefix))
        while tasks.isValid, count < jobCount {
            let task = try tasks.decodeValue(PartTask.decode)
            try tasks.step()
            if task.move == nil { continue }
            count += 1
            guard names.insert(task.bucket).inserted else { continue }
            found.append(all.first { $0.bucket == task.bucket } ?? BucketPlacement(bucket: task.bucket, place: nil))
        }
        return found
    }

    /// Where a new body goes unless its storage class selects a store.
    package func place(of bucket: BucketRecord) throws(MetadataReadError) -> BodyPlace {
        if let place = try placement(of: bucket)?.place { return place }
        return try outsideState()?.defaultPlace ?? .local
    }

    package func move(of id: BodyID, for user: BodyUser? = nil) throws(MetadataReadError) -> BodyMove? {
        try record(KeySchema.move(of: id, for: user), in: KeySchema.system, BodyMove.decode)
    }

    package func moves(after last: BodyMove?, countMax: Int) throws(MetadataReadError) -> [BodyMove] {
        try page(
            behind: KeySchema.movePrefix, after: last.map { KeySchema.move(of: $0.body.id, for: $0.user) }, countMax: countMax)
    }

    private func page<Record: FieldRecord>(
        behind prefix: [UInt8], after key: [UInt8]?, countMax: Int
    ) throws(MetadataReadError) -> [Record] {
        try page(from: key.map { $0 + [0] } ?? prefix, to: KeySchema.past(prefix), countMax: countMax)
    }

    private func page<Record: FieldRecord>(from: [UInt8], to: [UInt8], countMax: Int) throws(MetadataReadError) -> [Record] {
        var found: [Record] = []
        var cursor = try cursor(in: KeySchema.system, from: from, to: to)
        while cursor.isValid, found.count < countMax {
            found.append(try cursor.decodeValue(Record.decode))
            try cursor.step()
        }
        return found
    }
}
