import AdminDocuments
import Authorization
import Engines
import MetadataState
import NIOHTTP1
import S3API
import TextFormats

extension AdminError {
    /// In the words that clients of S3 get. - Parameter advice: what to do if the outcome is unknown.
    init(_ error: EngineError, ifUnknown advice: String) {
        let told = S3Error(error)
        if error.isOutcomeUnknown {
            self.init(.gatewayTimeout, AdminErrorDocument.unknownOutcome, "\(told.message) \(advice)")
        } else if error.code == .outsideStore || error.code == .outsideStoreFull {
            // Unlike a client, an operator is told the store's address and its answer.
            self.init(told.httpStatus, AdminErrorDocument.outsideStore, error.sentence)
        } else {
            self.init(told.httpStatus, told.code, told.message)
        }
        cause = told.cause
    }

    init(_ error: AdministrationError, ifUnknown advice: String) {
        switch error {
        case .engine(let cause): self.init(cause, ifUnknown: advice)
        case .noSuchStore(let name, let configured):
            let names = configured.isEmpty ? "none" : configured.joined(separator: ", ")
            self.init(
                .notFound, "NoSuchStore",
                "This node's configuration has no outside store '\(name.prefix(64))'; it has \(names).")
        case .storeFailedCheck(let name, let step):
            self.init(
                .conflict, "StoreCheckFailed",
                "Nothing was changed, because the store \(name) failed its check at '\(step.name)': \(step.detail)")
        case .moveToSamePlace: self = .malformed("Bodies cannot move from a place to the same place.")
        case .malformedLineage(let text):
            self = .malformed("'\(text.prefix(64))' is not a lineage: it must be 32 hexadecimal digits.")
        case .noSuchLease(let id):
            self.init(.notFound, "NoSuchLease", "The lease \(id) has expired, was revoked or never existed.")
        case .censusRunning:
            self.init(
                .conflict, "Busy", "The census of external bodies is still running. Nothing was changed: try again later.")
        case .clockDiffers(let now):
            self.init(
                .conflict, "Refused",
                "The server's time is \(ISODate.text(milliseconds: now)), which is not the time that you confirmed. Nothing was changed."
            )
        case .futureMoment(let moment): self = .malformed("The time \(moment.text) is in the future.")
        case .stateUnconfirmed(let cause):
            self.init(
                .serviceUnavailable, "NoLeader",
                "No leader has confirmed that this node has all acknowledged writes (\(cause)), so nothing was written. Retry when GET /metadata/status shows a leader. If the cluster cannot recover, use consistency eventual to write this node's local state."
            )
        case .noState:
            self.init(
                .serviceUnavailable, "NoState",
                "This node has not received its cluster's metadata yet, so nothing was written. Use another node.")
        }
    }
}

extension EngineError {
    var sentence: String { detail.asSentence }
}
