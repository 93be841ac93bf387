import Backup
import MetadataState

extension LastBackup {
    /// Nil unless every object can be restored from the file, with its base and its claim.
    init?(_ file: BackupFile) {
        let header = file.header
        let needsClaim = !header.isSelfContained && (header.outside?.stores ?? []).contains { $0.bodies.count > 0 }
        guard file.lost.isEmpty, header.hasBodies || header.figures.bodies == 0, !needsClaim || header.outside?.claim != nil,
            header.carriesMasterKey != false
        else { return nil }
        self.init(
            id: file.end.id, createdMilliseconds: header.created, index: header.index, byteCount: header.fileByteCount,
            isDifferential: header.base != nil)
    }
}
