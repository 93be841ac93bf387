import ArgumentParser
import Glibc
import KeyValueStore
import ProgramMain
import Synchronization
import Testing

/// Leaves a store open. An exit handler that runs nevertheless makes the exit code 8.
private struct Careless: AsyncParsableCommand {
    private static let store = Mutex<RocksDBStore?>(nil)

    @Flag var fails = false

    func run() async throws {
        atexit { _exit(8) }
        var options = RocksDBOptions()
        options.isInMemory = true
        let opened = try RocksDBStore(path: "/careless", families: [], options: options)
        Self.store.withLock { $0 = opened }
        print("the result")
        if fails { throw ExitCode(7) }
    }
}

@Suite("A command that leaves a store open")
struct ExitingTests {
    @Test("It skips the exit handlers, and its buffered output arrives")
    func success() async throws {
        let result = try await #require(processExitsWith: .success, observing: [\.standardOutputContent]) {
            await Careless.runAndExit([])
        }
        #expect(String(decoding: result.standardOutputContent, as: UTF8.self).contains("the result\n"))
    }

    @Test("It keeps the exit code of its error")
    func failure() async {
        await #expect(processExitsWith: .exitCode(7)) { await Careless.runAndExit(["--fails"]) }
    }
}
