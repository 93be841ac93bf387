import Authorization
import Backup
import Engines
import FileAccess
import IAM
import KeyManagement
import Logging
import Replication
import RustFSMetadata
import ServerSettings
import Telemetry
import TextFormats

/// What the master key is made of that seals the secret keys of users and the built-in key of objects.
/// All nodes of a cluster need the same.
enum MasterSecrets {
    /// In the data directory of a node that was alone at its first start.
    private static let fileName = BackupRestore.masterKeyName

    /// The present one, then earlier ones. Empty: the nodes of this cluster have no secret in common.
    /// Nil: the node is alone and has none, so it needs `create`.
    static func load(_ configuration: ServerConfiguration) throws -> [String]? {
        let replication = configuration.metadata.engineType == .replicated ? configuration.metadata.replication : nil
        // Whichever was used before opens what it has sealed.
        let secrets = configuration.masterSecrets
        let directory = AbsolutePath.of(configuration.dataDirectory)
        let path = "\(directory)/\(fileName)"
        let fileSystem = POSIXFileSystem()
        // A node that was alone may have a secret in common with others by now.
        if try fileSystem.exists(path) { return secrets + (try SecretFile(path).secrets) }
        let isAlone = replication.map { $0.nodes.count == 1 && !$0.joins } ?? true
        guard secrets.isEmpty, isAlone else { return secrets }
        guard try !fileSystem.list(directory).contains(fileName) else {
            throw ValueProblem("\(path) does not lead to a file. If it is a link, check that its disk is mounted")
        }
        return nil
    }

    /// Only once the engine has accepted the directory. In that of a cluster's member, it would leave a key that the peers lack.
    static func create(_ configuration: ServerConfiguration) throws -> [String] {
        let directory = AbsolutePath.of(configuration.dataDirectory)
        let bytes = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
        let secret = String(decoding: Hexadecimal.encode(bytes), as: UTF8.self)
        try POSIXFileSystem().replaceFile("\(directory)/\(fileName)", in: directory, with: Array("\(secret)\n".utf8))
        return [secret]
    }

    /// Lets backups carry those of the secrets that are not in the configuration.
    static func carried(_ secrets: [String], _ configuration: ServerConfiguration) -> BackupSource.MasterKey {
        { records in
            CarriedKey.make(
                for: records, generated: secrets, configured: configuration.masterSecrets,
                passwords: configuration.backupPasswords())
        }
    }

    /// Has the present one open the secret keys of users, if any of this node's secrets does.
    static func takeOver(_ store: IAMStore<some ObjectEngine>, _ logger: Logger) async throws(IAMError) {
        do throws(IAMError) {
            if try await store.renewSealingKey() {
                logger.audit(
                    "The secret keys of users can now be decrypted with the current master key",
                    metadata: ["by": "the configuration"])
            }
        } catch {
            // The worker below logs a missing key.
            if error != .masterKeyMissing { throw error }
        }
    }

    /// Makes a missing master key known to the log, the metrics and the cluster. A restore or another node can
    /// change the key of the state at any time.
    static func worker(
        _ store: IAMStore<some ObjectEngine>, of engine: some ServedEngine, _ metrics: PrometheusMetricsFactory,
        _ logger: Logger
    ) -> Worker {
        metrics.registerCollector {
            [
                .gauge(
                    "master_key_missing",
                    "1 while this node rejects all users because it lacks the master key for their secret keys.",
                    store.isMasterKeyMissing ? 1 : 0)
            ]
        }
        return Worker("master-key", WorkerSchedule(every: .seconds(1)), state: false) { wasMissing, _ in
            if store.isMasterKeyMissing != wasMissing {
                wasMissing.toggle()
                (engine as? ReplicatedEngine)?.node.report(isMasterKeyMissing: wasMissing)
                if wasMissing {
                    logger.error(
                        "Requests from users are rejected", metadata: ["reason": "\(IAMError.masterKeyMissing.message)"])
                } else {
                    logger.notice("The master key is no longer missing")
                }
            }
            return .idle
        }
    }
}
