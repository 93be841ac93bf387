import ArgumentParser
import Foundation

/// Exit codes after sysexits.h. Usage errors are swift-argument-parser's own 64.
extension ExitCode {
    /// Something differs from what it should be.
    static let differs = ExitCode(1)
    /// A search has given up.
    static let undecided = ExitCode(2)
    /// A mistake in a script, like one on the command line: EX_USAGE.
    static let mistake = ExitCode(64)
    /// A file cannot be read: EX_NOINPUT.
    static let noInput = ExitCode(66)
    /// A file cannot be written: EX_CANTCREAT.
    static let cannotWrite = ExitCode(73)

    static let transcriptCodes =
        "Exit codes: 0 success, 1 --check found a difference, 64 invalid file, 66 no such file, 73 --rewrite failed."

    /// Writes the reason to standard error, and returns this code to be thrown.
    func saying(_ reason: String) -> ExitCode {
        StandardError.write(reason)
        return self
    }
}

/// Reads a file that the command line names.
func contents(of file: String) throws -> Data {
    do { return try Data(contentsOf: URL(fileURLWithPath: file)) } catch {
        throw ExitCode.noInput.saying("\(file): cannot be read: \(error.localizedDescription)")
    }
}

enum StandardError {
    static func write(_ line: String) {
        FileHandle.standardError.write(Data((line + "\n").utf8))
    }
}
