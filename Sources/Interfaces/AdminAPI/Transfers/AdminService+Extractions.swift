import Extraction
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1

extension AdminService {
    /// One step of `snapshot extract`, which gets one audit line.
    func extract(_ request: HTTPRequest, by caller: AdminCaller?, on node: AdministeredNode) async -> HTTPResponse {
        let service = ExtractionService(
            node.coordinator, keys: node.keys, owners: node.owners, readThrough: node.readThrough,
            operatorName: caller?.operatorName)
        let body = CheckedBody(request.body, RepeatedCheck(credentials, request))
        var event = AuditEvent(action: TransferRoute.extract.action, isCommand: true)
        do {
            let answer = try await service.respond(to: { try await body.next() }, subject: { event.target = $0 })
            audit.write(request, event, caller, "done")
            return reply(.ok, "application/octet-stream", answer, request)
        } catch {
            let failure = AdminError(ofExtraction: error)
            audit.write(request, event, caller, failure.code)
            return self.error(failure, request)
        }
    }
}

/// The body of a request, for as long as its credentials hold.
private actor CheckedBody {
    private var body: HTTPRequestBody?
    private var check: RepeatedCheck

    init(_ body: HTTPRequestBody, _ check: RepeatedCheck) { (self.body, self.check) = (body, check) }

    func next() async throws(AdminError) -> ByteBuffer? {
        switch body {
        case nil: return nil
        case .collected(let bytes):
            body = nil
            return bytes
        case .streamed(let stream):
            let bytes: ByteBuffer?
            do { bytes = try await stream.next() } catch { throw .transferBroken }
            if bytes == nil { body = nil }
            var due = check
            try await due.runIfDue()
            check = due
            return bytes
        }
    }
}

extension AdminError {
    /// `Refused` concerns only this request, so the client goes on with the next object.
    fileprivate init(ofExtraction error: any Error) {
        switch error {
        case let error as AdminError: self = error
        case is MalformedExtraction: self = .malformed("The request cannot be used: \(error).")
        case let error as EngineError:
            self.init(error, ifUnknown: "Run the command again to resume.")
            if status.code < 500 { (status, code) = (.conflict, "Refused") }
        default: self.init(.conflict, "Refused", "\(error)")
        }
    }
}
