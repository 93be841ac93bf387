import AdminDocuments
import Backup
import SnapshotLocations

extension AdminFailure {
    init(ofTransfer error: any Error) {
        switch error {
        case let failure as AdminFailure: self = failure
        case let error as BackupError where error.isOfFile: self = .badSnapshotFile("\(error)")
        case let error as TransferError where error.kind == .usage: self = .usage("\(error)")
        case let error as TransferError where error.kind == .unreadable: self = .unreadableFile("\(error)")
        case let error as TransferError where error.kind == .mayBeStored: self = .unknown("\(error)")
        default: self = .transferFailed("\(error)")
        }
    }

    static func transferFailed(_ message: String) -> AdminFailure {
        .answered(status: 409, AdminErrorDocument(code: "TransferFailed", message: message))
    }
}
