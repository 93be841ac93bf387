import Crypto
import Logging
import MetadataState
import NIOPosix
import ServerSettings
import Synchronization

/// The keys of the keyring file, as it was when it was last usable.
final class Keyring: Sendable {
    private let path: String
    private let requiredName: String?
    private let state: Mutex<(file: KeyringFile, keys: KeySet, problem: String?)>

    /// - Parameter requiredName: a file without this key is not usable.
    init(_ file: KeyringFile, requiredName: String?) {
        (path, self.requiredName) = (file.path, requiredName)
        state = Mutex((file, Self.keys(in: file), nil))
    }

    var keys: KeySet { state.withLock { $0.keys } }

    var problem: String? {
        state.withLock { $0.problem }.map { "The keyring cannot be reloaded, so its earlier keys stay in use: \($0)." }
    }

    /// Compares contents, because a modification time misses quick edits and swapped links.
    func reload(_ logger: Logger) async {
        do {
            let file = try await NIOThreadPool.singleton.runIfActive { [path] in try KeyringFile(path) }
            if let requiredName, !file.keys.contains(where: { $0.name == requiredName }) {
                return state.withLock { $0.problem = "'\(path)' lacks the default key '\(requiredName)'" }
            }
            guard state.withLock({ $0.file != file || $0.problem != nil }) else { return }
            let keys = Self.keys(in: file)
            state.withLock { $0 = (file, keys, nil) }
            logger.notice("The keyring was reloaded", metadata: ["keys": "\(keys.all.count)"], source: "audit")
        } catch {
            if let problem = error as? ValueProblem { state.withLock { $0.problem = problem.message } }
        }
    }

    private static func keys(in file: KeyringFile) -> KeySet {
        KeySet(file.keys.map { WrappingKey(.keyring, name: $0.name, key: SymmetricKey(data: $0.bytes)) })
    }
}
