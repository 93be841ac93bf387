import NIOSSL
import SavedFiles
import ServerSettings
import TLSCertificates

/// Finds out whether the files of a configuration can serve before anything starts with them.
enum TLSFileCheck {
    /// Blocks on the file system.
    static func run(_ configuration: ServerConfiguration, _ report: ServerConfiguration.CheckReport) {
        for files in [TLSFiles.Port.s3, .admin, .peer].compactMap(configuration.tlsFiles) {
            do { checkExpiry(try files.load().validity, of: files.certificate, report) } catch {
                report(.error, error.file.setting, error.description)
            }
        }
        for (index, provider) in configuration.openID.providers.enumerated() {
            if let problem = problem(provider.authorityFile) { report(.error, "openid.providers[\(index)].ca_file", problem) }
        }
        if let problem = problem(configuration.log.access.authorityFile) { report(.error, "log.access.ca_file", problem) }
        // Warnings only: all else works without these.
        for (index, webhook) in configuration.notifications.webhooks.enumerated() {
            guard let problem = problem(webhook.authorityFile) else { continue }
            report(.warning, "notifications.webhooks[\(index)].ca_file", problem)
        }
        if let problem = problem(configuration.readThrough?.server.authorityFile) {
            report(.warning, "read_through.ca_file", problem)
        }
        for (index, mirror) in configuration.mirrors.enumerated() {
            if let problem = problem(mirror.server.authorityFile) { report(.warning, "mirrors[\(index)].ca_file", problem) }
        }
    }

    private static func problem(_ authorityFile: String?) -> String? {
        guard let authorityFile else { return nil }
        do { _ = try PEMFile.certificates(authorityFile) } catch { return "'\(authorityFile)' cannot be used: it \(error)" }
        return nil
    }

    private static func checkExpiry(_ validity: Validity, of file: TLSFiles.File, _ report: ServerConfiguration.CheckReport) {
        let (seconds, day) = (validity.end - Validity.now, validity.endText.prefix(10))
        guard seconds < Validity.noticeSeconds else { return }
        let message = seconds < 0 ? "has expired (\(day)) and will be rejected" : "expires soon (\(day))"
        report(.warning, file.setting, "the certificate in '\(file.path)' \(message): renew it")
    }
}
