package import Logging
import NIOSSL
import SavedFiles
import Synchronization

/// Reports on the `ca_file` of a service that the node calls. The service's client follows the file by itself.
package final class AuthorityWatch: WatchedCertificates {
    /// More are a public bundle, in which some unrelated authority is often about to expire.
    private static let ownCountMax = 10

    private let name: String
    private let file: TLSFiles.File
    private let loaded: Mutex<AuthorityFile>
    private let warnings = Mutex(ExpiryWarnings())

    /// Blocks.
    package init(name: String, setting: String, path: String) {
        self.name = name
        file = TLSFiles.File(setting: setting, path: path)
        loaded = Mutex(AuthorityFile(path).refreshed())
    }

    package func statuses(at now: Int) -> [CertificateStatus] {
        let content = loaded.withLock { $0 }
        let all = content.certificates
        let decisive = all.count > Self.ownCountMax ? all.lastToExpire : all.nextToExpire(at: now)
        guard let decisive else { return [] }
        let refusal = content.problem.map { TLSFiles.Problem(file, $0.description) }
        return [
            CertificateStatus(
                name: name, file: file, validity: Validity(decisive), serial: decisive.serialText, refusal: refusal)
        ]
    }

    package func poll(at now: Int, logger: Logger) {
        let old = loaded.withLock { $0 }
        let new = old.refreshed()
        loaded.withLock { $0 = new }
        if let problem = new.problem, problem != old.problem {
            logger.error("A CA file cannot be used", metadata: ["key": "\(file.setting)", "error": "it \(problem)"])
        } else if new.certificates != old.certificates {
            logger.notice("A CA file was reloaded", metadata: ["key": "\(file.setting)"])
        }
        let current = statuses(at: now)
        warnings.withLock { $0.log(current, at: now, to: logger) }
    }
}
