import Addresses
package import ArgumentParser
import Foundation
import KeyValueStore

extension AsyncParsableCommand {
    /// Does what ArgumentParser's `main` does, but exits safely while another thread still has a store open.
    package static func runAndExit(_ arguments: [String]? = nil) async -> Never {
        var failure: (any Error)?
        do {
            var command = try await asyncParseAsRoot(arguments)
            if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
        } catch { failure = error }
        RocksDBExit.prepare()
        if let failure {
            // The parser repeats arguments that it does not understand.
            let message = fullMessage(for: failure)
            let hidden = message.hidingCredentialsOfArguments
            if hidden != message {
                try? FileHandle.standardError.write(contentsOf: Data("\(hidden)\n".utf8))
                exit(withError: exitCode(for: failure))
            }
        }
        exit(withError: failure)
    }
}

extension String {
    /// An error message without the passwords of URLs on the command line.
    package var hidingCredentialsOfArguments: String {
        let values = CommandLine.arguments.map { $0.hasPrefix("--") ? String($0.drop { $0 != "=" }.dropFirst()) : $0 }
        return hidingCredentials(of: values)
    }
}
