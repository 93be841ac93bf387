import Authorization
package import KeyValueStore
import Maintenance
package import MetadataState

/// The keys that a saved state depends on, with one data key of each. It lets an inspection test keys without restoring.
package struct NeededKeys: Sendable {
    package struct Result: Sendable {
        package let key: String
        /// What depends on it, such as "3 objects".
        package let use: String
        /// Nil if the key was found.
        package let problem: String?
    }

    private var records: AccessRecords
    private var samples: [KeyVersion: (key: WrappedKey, count: Int)] = [:]

    /// Reads every version. Blocks.
    package init(of state: MetadataReader<some KeyValueReader>) throws(MetadataReadError) {
        records = try state.accessRecords(keepingKeysOf: nil).records
        var place: [UInt8]? = []
        while let start = place {
            let scan = try WrappedKeyScan(state, from: start, countMax: 1000)
            for key in scan.findings.map(\.request.expected) { samples[KeyVersion(of: key), default: (key, 0)].count += 1 }
            place = scan.next
        }
    }

    /// - Parameter carried: `BackupHeader.masterKey`.
    package func test(with trial: KeyTrial, carried: [UInt8]?) async -> [Result] {
        var results: [Result] = []
        let master = await trial.unlock(records, replacing: nil, carried: carried)
        let count = records.accessKeyIDs.count
        if count > 0 { results.append(Result(key: "master key", use: "\(count) access keys", problem: master.problem)) }
        for (version, sample) in samples.sorted(by: { $0.key.description < $1.key.description }) {
            var problem: String?
            if case .fails(let reason) = await trial.verdict(on: sample.key, with: records) { problem = reason }
            results.append(Result(key: "\(version)", use: "\(sample.count) objects", problem: problem))
        }
        return results
    }
}
