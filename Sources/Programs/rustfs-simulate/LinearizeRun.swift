import ArgumentParser
import Foundation
import SimulationKit

/// `rustfs-simulate linearize FILE`.
struct LinearizeRun: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "linearize",
        abstract: "Check a recorded history for linearizability.",
        discussion: """
            Each line of the file is one operation in JSON (docs/internals/chaos.md). The command prints `linearizable`, \
            or the object that violates linearizability with the longest valid partial order, or the objects for which the \
            search gave up.

            Exit codes: 0 linearizable, 1 not linearizable, 2 undecided, 64 invalid file, 66 no such file.
            """
    )

    @Option(help: ArgumentHelp("Maximum number of search steps for each object.", valueName: "count"))
    var steps = 20_000_000

    @Argument(help: "The history file.")
    var file: String

    func validate() throws {
        guard steps > 0 else { throw ValidationError("--steps must be positive.") }
    }

    func run() throws {
        let history = try read()
        let summary = "\(history.operationCount) operations on \(history.objectCount) objects"
        switch history.check(stepCountMax: steps) {
        case .linearizable: print("linearizable: \(summary)")
        case .violation(let object, let violation):
            print("NOT linearizable: \(object) of \(summary)\n\(violation)")
            throw ExitCode.differs
        case .unknown(let objects):
            print("undecided: \(objects.map(\.description).joined(separator: " ")) of \(summary)")
            throw ExitCode.undecided
        }
    }

    private func read() throws -> KeyedHistory {
        let data = try contents(of: file)
        var history = KeyedHistory()
        let decoder = JSONDecoder()
        for (number, line) in data.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated()
        where !line.isEmpty {
            do {
                let recorded = try decoder.decode(RecordedOperation.self, from: line)
                history.add(recorded.operation, on: recorded.object)
            } catch {
                throw ExitCode.mistake.saying("\(file):\(number + 1): \(error)")
            }
        }
        return history
    }
}
