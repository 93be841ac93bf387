import Foundation
import Logging
import RustFSMetadata
import Telemetry

/// The audit line of a command that works on a data directory. No server runs, so the line goes to standard error.
enum OfflineAudit {
    static func write(_ action: String, directory: String, target: String? = nil) {
        let logger = Logger(label: "rustfs-metadata") { label in
            LineLogHandler(label: label, level: .notice, format: .logfmt, writer: .standardError)
        }
        var metadata: Logger.Metadata = [
            "action": "\(action)", "by": "uid \(getuid())", "data_dir": "\(AbsolutePath.of(directory))", "outcome": "done",
        ]
        if let target { metadata["target"] = "\(target)" }
        // These commands run as the server's user, who says nothing about the operator.
        if let name = ProcessInfo.processInfo.environment["SUDO_USER"] { metadata["sudo_user"] = "\(name)" }
        logger.audit("offline command", metadata: metadata)
        if geteuid() == 0, let user = serverUser(of: directory) {
            LineWriter.standardError.write(
                "rustfs-metadata: the new files belong to root. If the server runs as user \(user), first run "
                    + "`chown -R \(user) \(directory)`, and do the same for any of its stores that lie elsewhere.")
        }
    }

    /// The directory's owner unless that is root, or else the user that the packages create.
    private static func serverUser(of directory: String) -> String? {
        var status = stat()
        if unsafe stat(directory, &status) == 0, status.st_uid != 0 { return "\(status.st_uid)" }
        return unsafe getpwnam("rustfs") == nil ? nil : "rustfs"
    }
}
