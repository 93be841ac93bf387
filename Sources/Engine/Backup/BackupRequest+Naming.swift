import FoundationEssentials

extension BackupRequest {
    /// An absolute path in the directory, named by the time.
    package static func newPath(in directory: String) -> String {
        let time: String = Date.ISO8601FormatStyle(includingFractionalSeconds: true).format(Date())
        let stamp: String = time.filter { $0 != "-" && $0 != ":" }
        return URL(fileURLWithPath: "\(directory)/snapshot-\(stamp)\(BackupFormat.nameSuffix)").standardizedFileURL.path
    }
}
