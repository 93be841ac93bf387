import Authorization
import MetadataState
import Testing

@Suite("The audit column of the operations")
struct AuditRuleTests {
    @Test("Only writes that grant nothing and destroy at most one object are never audited")
    func unaudited() {
        let writes = S3Operation.implemented.filter { $0.row.route?.method != .get && $0.row.route?.method != .head }
        let expected: [S3Operation] = [
            .restoreObject, .renameObject, .uploadPart, .uploadPartCopy, .completeMultipartUpload, .abortMultipartUpload,
        ]
        #expect(writes.filter { $0.row.audit == .never } == expected)
    }

    @Test("A change that may have happened is recorded even for an anonymous caller")
    func unknownOutcome() {
        let error = S3Error(EngineError(.unknownTimeout))
        #expect(AuditResult(error) == .unknown(code: error.code))
        #expect(AuditResult(error).isRecorded(for: .anonymous))
        #expect(!AuditResult(S3Error.accessDenied()).isRecorded(for: .anonymous))
    }
}
