import ArgumentParser
import Foundation
package import KeyManagement
package import ServerSettings

/// The secrets that an operator has kept, for the commands that open a snapshot without a server.
package struct KeyOptions: ParsableArguments, Sendable {
    @Option(
        help: ArgumentHelp(
            "A file with a secret from the time of the snapshot: the admin token, the root secret key, master.key or the cluster secret. Can be repeated.",
            valueName: "file"))
    var keyFile: [String] = []

    package init() {}

    /// An operator's shell has the admin token for `rustfs-admin`. It would conflict with the one in a configuration file.
    package static var environment: [String: String] {
        ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("RUSTFS_ADMIN_TOKEN") }
    }

    /// - Parameter path: nil: only the environment has a configuration.
    package static func configuration(in path: String?) throws(TransferError) -> ServerConfiguration {
        do throws(InvalidConfiguration) {
            return try ServerConfiguration.load(file: path, environment: environment).configuration
        } catch {
            throw TransferError(.usage, error.description)
        }
    }

    /// Tries the keys of the configuration, those in the files, and the admin token of the command or the shell. Blocks.
    package func makeTrial(_ configuration: ServerConfiguration, token: String? = nil) throws(TransferError) -> KeyTrial {
        let shell = ServerConfiguration.Admin.Token(in: ProcessInfo.processInfo.environment)
        var kept = (configuration.backupPasswords() + [token ?? shell?.secret]).compactMap { $0 }
        for path in keyFile {
            do throws(ValueProblem) { kept += try CredentialFile.secrets(in: path) } catch {
                throw TransferError(.usage, "--key-file: \(error.message)")
            }
        }
        return KeyTrial(configuration.encryption, masterSecrets: configuration.masterSecrets, kept: kept)
    }
}
