import Checksum

extension OpenedBackup {
    /// Compares the headers only.
    ///
    /// - Throws: `.wrongBase` unless this is a full backup on its own, or a differential one with its base.
    package func requirePair(with base: OpenedBackup?) throws(BackupError) {
        switch (header.base, base) {
        case (nil, nil): return
        case (nil, let base?):
            let advice = base.header.base == nil ? "Restore it without --base" : "Swap the two files"
            throw .wrongBase(reason: "\(path) is not a differential backup. \(advice)")
        case (let needed?, nil):
            throw .wrongBase(reason: "\(path) is a differential backup. Pass --base with \(needed.summary)")
        case (let needed?, let base?):
            if (try? BackupBase(of: base)) == needed { return }
            throw .wrongBase(reason: "\(base.path) is not the base of \(path), which needs \(needed.summary)")
        }
    }
}

extension BackupBase {
    var summary: String { "the full backup of \(BackupReport.date(created)) with fingerprint \(fingerprint.hexadecimal)" }
}
