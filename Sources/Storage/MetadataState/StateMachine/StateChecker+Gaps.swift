import KeyValueStore

extension StateChecker {
    /// The gaps of a key go with its last version, and vanished keys with their bucket.
    /// - Parameter key: of a record of the kinds `.gaps` or `.vanishedKey`.
    mutating func checkGaps(_ key: [UInt8]) throws(MetadataStoreFailure) {
        guard key.starts(with: KeySchema.gapsPrefix) else {
            let rest = key.dropFirst(KeySchema.vanishedPrefix.count)
            if rest.count == KeySchema.bucketIDByteCount {
                _ = try read(key, in: KeySchema.system, VanishedKeys.decode)
            } else {
                _ = try read(key, in: KeySchema.system, VanishedKey.decode)
            }
            let countersKey = KeySchema.countersPrefix + Array(rest.prefix(KeySchema.bucketIDByteCount))
            if try read(countersKey, in: KeySchema.system, BucketCounters.decode) == nil {
                report.add("system \(Self.hex(key)): it belongs to no bucket")
            }
            return
        }
        _ = try read(key, in: KeySchema.system, PastGaps.decode)
        let versions = Array(key.dropFirst(KeySchema.gapsPrefix.count))
        let end = Array(versions.dropLast()) + [KeySchema.pastTerminator]
        do throws(KeyValueStoreError) {
            var cursor = try reader.makeCursor(in: KeySchema.objects, from: versions, to: end, tier: .all)
            try cursor.seekToFirst()
            if !cursor.isValid { report.add("system \(Self.hex(key)): its key has no version") }
        } catch { throw .store(error) }
    }
}
