import Foundation
import Synchronization
import Telemetry
import TextFormats

/// Standard output has the answer, standard error whatever else there is to say.
///
/// Keys, names and messages come from others, and must not steer the terminal: their control characters are escaped here.
enum Console {
    static var isInteractive: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }
    static var showsProgress: Bool { isatty(STDERR_FILENO) == 1 }

    private static let hasProgressLine = Atomic(false)
    private static let hasLeftOutput = Atomic(false)

    /// Standard output carries a snapshot, so answers go to standard error.
    static func leaveStandardOutput() { hasLeftOutput.store(true, ordering: .relaxed) }

    static func write(_ line: String) { write(bytes: Array("\(line)\n".utf8)) }

    /// - Parameter bytes: JSON, which means the same with the escapes.
    static func write(bytes: [UInt8]) {
        if hasProgressLine.load(ordering: .relaxed) { redraw("") }
        let writer = hasLeftOutput.load(ordering: .relaxed) ? LineWriter.standardError : LineWriter.standardOutput
        writer.write(line: printableBytes(String(decoding: bytes, as: UTF8.self)))
    }

    static func warn(_ line: String) { LineWriter.standardError.write(line: printableBytes("\(line)\n")) }

    private static func printableBytes(_ text: String) -> [UInt8] { Array(text.printableLines.utf8) }

    /// In the place of the line that the cursor is in. Without a terminal nothing is written.
    static func redraw(_ line: String) {
        hasProgressLine.store(!line.isEmpty, ordering: .relaxed)
        if showsProgress { LineWriter.standardError.write(line: Array("\r\u{1B}[K\(line.printable)".utf8)) }
    }

    /// Asks a person. Where there is none, and nothing was said ahead by `--yes`, nothing is done.
    static func confirm(_ question: String, isGiven: Bool) throws(AdminFailure) {
        if isGiven { return }
        guard isInteractive else {
            throw .usage(
                "This command requires confirmation, but there is no terminal: add --yes to confirm. Nothing was changed."
            )
        }
        LineWriter.standardError.write(line: Array("\(question.printableLines) [y/N] ".utf8))
        let answer = readLine()?.trimmingCharacters(in: .whitespaces).lowercased()
        guard answer == "y" || answer == "yes" else { throw .usage("Nothing was changed.") }
    }
}
