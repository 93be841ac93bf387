package import ArgumentParser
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
        exit(withError: failure)
    }
}
