import AdminAPI
import AdminDocuments
import Authorization
import MetadataState
import NIOHTTP1
import S3API

extension AdminError {
    /// In the words that clients of S3 get. - Parameter advice: what to do if the outcome is unknown.
    init(_ error: EngineError, ifUnknown advice: String) {
        let told = S3Error(error)
        if error.isOutcomeUnknown {
            self.init(.gatewayTimeout, AdminErrorDocument.unknownOutcome, "\(told.message) \(advice)")
        } else if error.code == .outsideStore {
            // Unlike a client, an operator is told the store's address and its answer.
            self.init(told.httpStatus, AdminErrorDocument.outsideStore, error.sentence)
        } else {
            self.init(told.httpStatus, told.code, told.message)
        }
        cause = told.cause
    }
}

extension EngineError {
    var sentence: String { detail.asSentence }
}
