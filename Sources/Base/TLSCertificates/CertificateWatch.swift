package import Logging
import NIOSSL
import Synchronization

/// Holds the identity that a port uses, and replaces it when its files are renewed.
///
/// It polls, because inotify sees neither a swapped link further up the path nor another machine's writes to a shared disk.
package final class CertificateWatch: WatchedCertificates {
    package typealias Objection = @Sendable (_ new: TLSIdentity, _ old: TLSIdentity, _ isSignalled: Bool) -> TLSFiles.Problem?
    package typealias Installer = @Sendable (TLSIdentity) throws -> Void

    private struct Polling {
        var installers: [Installer] = []
        var lastStamp: [Int]?
        /// Nil while the files are refused. They are tried again, since a clock or a failed read can be the cause.
        var loadedStamp: [Int]?
        var warnings = ExpiryWarnings()
    }

    private let files: TLSFiles
    private let objection: Objection
    /// Held while files are read, so the status must not need it.
    private let polling = Mutex(Polling())
    private let loaded: Mutex<(identity: TLSIdentity, refusal: TLSFiles.Problem?)>

    /// Blocks.
    /// - Parameter objection: a further check of renewed files.
    package init(_ files: TLSFiles, objection: @escaping Objection = { _, _, _ in nil }) throws(TLSFiles.Problem) {
        let identity = try files.load()
        (self.files, self.objection) = (files, objection)
        loaded = Mutex((identity, nil))
    }

    package var identity: TLSIdentity { loaded.withLock { $0.identity } }

    /// Call this before the first poll.
    package func onRenewal(_ install: @escaping Installer) { polling.withLock { $0.installers.append(install) } }

    package func statuses(at now: Int) -> [CertificateStatus] {
        let (identity, refusal) = loaded.withLock { $0 }
        return CertificateStatus.all(of: identity, in: files, refusal: refusal, at: now)
    }

    /// Loads changed files once they have stayed the same since the previous call, so that their writer can finish. Blocks.
    package func poll(at now: Int, logger: Logger) {
        polling.withLock { polling in
            let stamp = files.stamp()
            if stamp == polling.lastStamp, stamp != polling.loadedStamp { load(&polling, stamp, signal: nil, now, logger) }
            polling.lastStamp = stamp
            polling.warnings.log(statuses(at: now), at: now, to: logger)
        }
    }

    /// Loads the files at once, and logs the outcome even if it is no news. Blocks.
    package func reload(on signal: String, at now: Int, logger: Logger) {
        polling.withLock { load(&$0, files.stamp(), signal: signal, now, logger) }
    }

    private func load(_ polling: inout Polling, _ stamp: [Int], signal: String?, _ now: Int, _ logger: Logger) {
        func log(_ level: Logger.Level, _ text: String, error: TLSFiles.Problem? = nil) {
            var metadata: Logger.Metadata = ["section": "\(files.port.section)", "expires": "\(identity.validity.endText)"]
            if let error { metadata["error"] = "\(error)" }
            let opening = signal.map { "\($0): the" } ?? "The"
            logger.log(level: level, "\(opening) \(text)", metadata: metadata)
        }
        let (old, oldRefusal) = loaded.withLock { $0 }
        do throws(TLSFiles.Problem) {
            let new = try files.load()
            guard files.stamp() == stamp else { return log(.info, "certificates are still being written") }
            let isRenewed = new.chain != old.chain || new.authorities != old.authorities
            if isRenewed {
                if let problem = new.regression(from: old, in: files, at: now) ?? objection(new, old, signal != nil) {
                    throw problem
                }
                if signal == nil, let doubt = new.doubt(after: old, in: files, at: now) { throw doubt }
                do { for install in polling.installers { try install(new) } } catch {
                    throw TLSFiles.Problem(files.certificate, "cannot be installed: \(error)")
                }
            }
            loaded.withLock { $0 = (new, nil) }
            polling.loadedStamp = stamp
            if isRenewed {
                log(.notice, "certificates were reloaded")
                let dropped = new.hostsDropped(from: old).joined(separator: ", ")
                if !dropped.isEmpty {
                    logger.warning(
                        "The new certificate no longer names some hosts",
                        metadata: ["section": "\(files.port.section)", "hosts": "\(dropped)"])
                }
            } else if signal != nil || oldRefusal != nil {
                log(.notice, "certificates on disk are already in use")
            }
        } catch {
            loaded.withLock { $0.refusal = error }
            polling.loadedStamp = nil
            guard signal != nil || error != oldRefusal else { return }
            log(.error, "new certificates cannot be used; keeping the old ones", error: error)
        }
    }
}
