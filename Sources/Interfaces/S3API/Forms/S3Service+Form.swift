import Authorization
import Fairness
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// PostObject: a PutObject that a browser sends as a form.
extension S3Service {
    /// The bucket that a form is posted to; `nil`: the POST is something else.
    func target(ofForm request: HTTPRequest) -> S3Target? {
        guard ASCIICase.hasPrefix(request.headers.first(name: "content-type") ?? "", "multipart/form-data"),
            let target = try? S3Target(
                parsing: request.target, host: request.headers.first(name: "host"), domains: configuration.domains),
            let headers = try? PresignedHeaders.merged(request.headers, with: target.query),
            (try? S3Router.route(method: request.method, target: target, headers: headers))?.operation == .postObject
        else { return nil }
        return target
    }

    /// Reads the fields, and decides by them before it reads the file.
    func postObject(_ report: RequestReport, to target: S3Target) async throws(S3Error) -> HTTPResponse {
        let (request, requestID) = (report.request, report.requestID)
        let body = try FormBody(of: request)
        let fields = try await body.fields()
        report.subject = RequestReport.Subject(bucket: target.bucket, key: Array((fields["key"] ?? "").utf8))
        // Who signed it may have been made on another node a moment ago.
        try await engine.awaitNewest()
        let admitted = try await authority.loadingCaller { () throws(S3Error) -> AdmittedRequest in
            try AdmittedRequest(
                fields, to: target, of: request, requestID: requestID, configuration: configuration, verifier: verifier,
                signer: { report.subject?.identity = $0 })
        }
        report.admit(admitted.request.facts)
        if await request.room?.admit(as: admitted.request.identity.owner.canonicalID) == false { throw .beyondShare }
        return try await authority.throughGate(of: admitted.request.facts.tenant, byteCount: .max, on: request.eventLoop) {
            () async throws(S3Error) -> HTTPResponse in
            var put = admitted.request
            put.facts.admit(try await operations.access.decide(put.facts))
            put.body = try await S3RequestBody(
                .streamed(body), plan: admitted.plan, hashing: hashing, eventLoop: request.eventLoop,
                line: operations.objects.line(of: put.identity, bucket: put.bucket))
            do throws(S3Error) {
                return HTTPResponse(toForm: fields, of: put, stored: try await perform(put))
            } catch { throw body.failure ?? error }
        }
    }
}
