/// Below `ClusterVersion.tenants`, an entry goes through all parts of the versions that it removes or renames, and a member of an
/// older release holds the resulting writes in memory.
extension EngineReader {
    /// That of 900,000 stored parts, too.
    private static var partWeightMax: Int { 50_000 * RecordWeight.ofPart(isExternal: true) }

    /// Why these changes must not be proposed as one entry below that version, judging by this state.
    package func refusalUnderOlderRules(_ changes: [MetadataChange]) -> EngineError? {
        if changes.reduce(0, { $0 + partWeight(of: $1) }) <= Self.partWeightMax { return nil }
        return EngineError(.unavailable, "the objects have too many parts for a member of an older release; send fewer at once")
    }

    private func partWeight(of change: MetadataChange) -> Int {
        guard let name = change.bucket?.name, let record = try? bucket(named: name) else { return 0 }
        func weight(_ key: ObjectKey, _ id: ObjectVersionID?) -> Int {
            // What is missing or unreadable is for the state machine to report.
            guard let found = try? metadata.version(of: key, id: id, in: record).record, found.flags.contains(.hasManifest)
            else { return 0 }
            return Int(found.etag.partCount) * RecordWeight.ofPart(isExternal: found.flags.contains(.isExternal))
        }
        func replaced(_ key: ObjectKey) -> Int { record.versioning == .enabled ? 0 : weight(key, .null) }
        switch change {
        case .putObject(let put): return replaced(put.key)
        case .deleteObject(let delete):
            return delete.versionID == nil ? replaced(delete.key) : weight(delete.key, delete.versionID)
        case .renameObject(let rename):
            return max(weight(rename.source, nil), replaced(rename.source)) + replaced(rename.destination)
        default: return 0
        }
    }
}
