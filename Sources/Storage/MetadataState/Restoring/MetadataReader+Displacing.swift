package import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// Those saved bodies that are the newest content of a key that has other content in this state.
    package func displacing(among ids: [BodyID], in savedState: Self) throws(MetadataReadError) -> Set<BodyID> {
        let running = try owners(of: ids)
        var found: Set<BodyID> = []
        for (id, owner) in try savedState.owners(of: ids) {
            if try hasOtherObject(than: owner, in: savedState, runningOwner: running[id]) { found.insert(id) }
        }
        return found
    }

    private func hasOtherObject(
        than savedOwner: BodyReference.Owner, in savedState: Self, runningOwner: BodyReference.Owner?
    ) throws(MetadataReadError) -> Bool {
        switch savedOwner {
        case .part: return false
        // The reference does not say which keys share the body.
        case .versions: return true
        case .version(let key):
            guard let bucket = unsafe KeySchema.bucketID(in: key.span.bytes),
                let name = unsafe KeySchema.objectKey(in: key.span.bytes)
            else { throw .failed(.corruption, "a version's key is malformed") }
            guard try savedState.newestContent(of: name, in: bucket) == key,
                let ours = try counterpart(of: bucket, in: savedState), let newest = try newestContent(of: name, in: ours)
            else { return false }
            return runningOwner != savedOwner || newest != key
        }
    }

    /// The bucket itself, or one that was created under its name. Only the latter takes a pass over all buckets.
    private func counterpart(of bucket: BucketID, in savedState: Self) throws(MetadataReadError) -> BucketID? {
        if try record(KeySchema.counters(bucket), in: KeySchema.system, BucketCounters.decode) != nil { return bucket }
        guard let name = try savedState.bucketNames()[bucket] else { return nil }
        return try record(KeySchema.bucket(name), in: KeySchema.buckets, BucketRecord.decode)?.id
    }

    /// The newest version that is no delete marker, by its key in the store.
    private func newestContent(of name: [UInt8], in bucket: BucketID) throws(MetadataReadError) -> [UInt8]? {
        var all = try cursor(in: KeySchema.objects, from: KeySchema.allOf(bucket, name), to: KeySchema.past(bucket, name))
        while all.isValid, try all.decodeValue(VersionRecord.decode).flags.contains(.isDeleteMarker) { try all.step() }
        return all.isValid ? all.copiedKey : nil
    }
}
