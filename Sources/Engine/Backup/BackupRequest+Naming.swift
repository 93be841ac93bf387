import Engines
import FoundationEssentials
import TextFormats

extension BackupRequest {
    /// A file on the node's own disk. It leaves more than 2.5 times the reserve free, below which the audit log pauses.
    package static func inDataDirectory(_ directory: String, reservedByteCount: Int, withData: Bool) -> BackupRequest {
        var request = BackupRequest(path: newPath(in: directory), withData: withData)
        request.spareByteCount = 3 * UInt64(reservedByteCount)
        return request
    }

    /// An absolute path in the directory, named by the time.
    private static func newPath(in directory: String) -> String {
        let time = ISODate.text(milliseconds: LocalEngineConfiguration.systemClock())
        let stamp: String = time.filter { $0 != "-" && $0 != ":" }
        return URL(fileURLWithPath: "\(directory)/snapshot-\(stamp)\(BackupFormat.nameSuffix)").standardizedFileURL.path
    }
}
