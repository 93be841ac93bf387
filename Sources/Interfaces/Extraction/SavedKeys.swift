package import Backup
import Crypto
import Encryption
package import KeyManagement
import MetadataState

/// Opens the data keys of a backup with the secrets that the operator has at hand, as a restore into a directory does.
package actor SavedKeys {
    private let backup: BrowsedBackup
    private let trial: KeyTrial
    /// It costs a second and 32 MiB, so it waits for the first encrypted object.
    private var unlocking: Task<AccessRecords, any Error>?

    package init(of backup: BrowsedBackup, trial: KeyTrial) { (self.backup, self.trial) = (backup, trial) }

    func dataKey(_ wrapped: WrappedKey) async throws -> SymmetricKey {
        let task =
            unlocking
            ?? Task { [backup, trial] in
                let records = try await backup.read { try $0.accessRecords(keepingKeysOf: nil).records }
                _ = await trial.unlock(records, replacing: nil, carried: backup.header.masterKey)
                return records
            }
        unlocking = task
        let records = try await task.value
        do { return try await trial.dataKey(wrapped, with: records) } catch {
            let tried =
                wrapped.provider == .builtIn
                ? "Neither the admin token nor any key given with --key-file or --config fits. " : ""
            throw ExtractionRefusal(tried + error.message)
        }
    }
}
