package import AccessPolicy
package import Authorization
import Crypto
package import HTTP1Server
import IAM
import Logging
import MetadataState
import NIOCore
import NIOHTTP1
import RequestLog
import SharedOperations
import Telemetry
import TextFormats

/// The endpoint of IAM and STS: forms and queries that are sent to the service itself, where S3 has nothing like them.
extension S3Service {
    /// Of a form. A policy has at most 10 KiB, and percent-encoding makes it three times as long.
    private static var formByteCountMax: Int { 64 << 10 }
    /// Reserved for an action that reads: a page has up to 1,000 items, which may hold a policy each.
    private static var answerByteCount: Int { 4 << 20 }

    func isIAMCall(_ request: HTTPRequest) -> Bool {
        let target = request.target.utf8
        guard target.count == 1 || target.starts(with: "/?".utf8), request.method == .POST || request.method == .GET else {
            return false
        }
        let type = request.headers.first(name: "content-type") ?? ""
        let isForm = request.method == .POST && ASCIICase.hasPrefix(type, "application/x-www-form-urlencoded")
        guard isForm || (try? S3Target(parsing: request.target))?.query.contains("Action") == true else { return false }
        return request.headers.first(name: "host").flatMap { configuration.domains.bucket(host: $0) } == nil
    }

    /// The report gets a name only if there is such an action, and the signature is right.
    func answerIAM(_ report: RequestReport) async -> HTTPResponse {
        let (request, requestID) = (report.request, report.requestID)
        let headers: HTTPResponseHeaders = ["Content-Type": "text/xml"]
        if report.interface == .s3 { report.interface = .iam }
        var known: IAMCall?
        do throws(IAMError) {
            let call: IAMCall
            do throws(S3Error) { call = try await iamCall(request) } catch { throw IAMError(error) }
            report.subject = RequestReport.Subject(identity: call.identity)
            // Not before: strangers could have each action counted with each error of a signature, and fill the metric.
            if let service = IAMRequest.service(of: call.action) {
                known = call
                report.name = call.action
                if service == .sts, report.interface == .iam { report.interface = .sts }
            }
            let value = try await iam.perform(call)
            audit(call, value, .done, report)
            let document = IAMDocument.answer(value, to: call.action, requestID: requestID)
            return HTTPResponse(status: .ok, headers: headers, body: .bytes(document))
        } catch {
            let failure = S3Error(error)
            report.fail(with: failure)
            if let known { audit(known, nil, AuditResult(failure), report) }
            authority.audit.write(failure, request, requestID: requestID)
            logFailure(failure, of: "IAM", requestID: requestID)
            return HTTPResponse(
                status: HTTPResponseStatus(statusCode: error.status), headers: headers,
                body: .bytes(IAMDocument.error(error, requestID: requestID)))
        }
    }

    /// Who changed what, or tried to.
    private func audit(_ call: IAMCall, _ answer: IAMValue?, _ result: AuditResult, _ report: RequestReport) {
        guard !IAMRequest.isReading(call.action) else { return }
        let target = IAMRequest.subject(of: call.action) { name in
            // Who makes an access key need not have chosen its id.
            call.parameters.first { $0.name == name }?.value ?? answer?.text("AccessKey", name)
        }
        var metadata = AuditLog.fields(
            action: call.action, by: call.identity, from: report.request.remoteAddress, requestID: report.requestID)
        metadata["target"] = .string(target)
        metadata["result"] = .string(result.text)
        // These lead from the requests of a session back to whoever opened it.
        if let key = answer?.text("Credentials", "AccessKeyId") { metadata["session_key"] = .string(key) }
        if case .fields(let fields)? = answer,
            case .text(let subject)? = fields.first(where: { $0.name == "SubjectFromWebIdentityToken" })?.value
        {
            metadata["subject"] = .string(subject)
        }
        report.hasAuditLine = authority.audit.record(
            result, by: call.identity, done: "IAM action carried out", attempt: "IAM action", metadata)
    }

    /// The call that the form makes, once its signature has been verified.
    private func iamCall(_ request: HTTPRequest) async throws(S3Error) -> IAMCall {
        let now = configuration.clock()
        let target = try S3Target(parsing: request.target)
        let plan = try BodyPlan(
            operation: .absentFeature, contentLength: request.headers.first(name: "content-length"),
            headers: request.headers,
            signature: VerifiedSignature(identity: .anonymous, payloadHash: .unsigned), limits: configuration.limits)
        let body = try await S3RequestBody(request.body, plan: plan, hashing: hashing, eventLoop: request.eventLoop)
        let tooLarge = S3Error("LimitExceeded", .conflict, "The request is larger than \(Self.formByteCountMax) bytes.")
        let form = Array(try await body.collect(upTo: Self.formByteCountMax, else: tooLarge).bytes.readableBytesView)
        let hash = String(decoding: Hexadecimal.encode(SHA256.hash(data: form)), as: UTF8.self)
        func verify() throws(S3Error) -> S3Identity {
            try verifier.verify(
                method: request.method, target: target, headers: request.headers, nowMilliseconds: now, isForAnyRegion: true,
                formHash: hash
            ).identity
        }
        let identity: S3Identity
        do throws(S3Error) { identity = try await authority.loadingCaller(verify) } catch {
            // The key may have been made on another node a moment ago, or made anew with another secret. Whether a key that is
            // known here has ended there shows when the call is performed.
            guard error.isUnknownCredential || error.code == "SignatureDoesNotMatch" else { throw error }
            try await engine.awaitNewest()
            identity = try await authority.loadingCaller(verify)
        }
        let fields = S3Query(items: target.query.items + (try S3Target.parseQuery(form[...]).items))
        let action = fields.string("Action") ?? ""
        let byteCount = IAMRequest.isReading(action) ? Self.answerByteCount : 2 * Self.formByteCountMax
        if await request.room?.admit(as: identity.owner.canonicalID, reserving: byteCount) == false { throw .beyondShare }
        return IAMCall(
            action,
            fields.items.map { (name: $0.name, value: String(decoding: $0.value ?? [], as: UTF8.self)) },
            identity: identity, nowMilliseconds: configuration.clock(), context: context(of: request, by: identity))
    }

    /// What conditions ask of a request that is no operation of S3.
    package func context(of request: HTTPRequest, by identity: S3Identity) -> @Sendable (ContextKey) -> ContextValue? {
        var sent = ClientRequest(
            .notImplemented, bucket: "", key: [], by: identity,
            from: RequestOrigin(address: request.remoteAddress, isSecure: request.isSecure),
            nowMilliseconds: configuration.clock())
        sent.add(request.headers)
        return { [sent, region = configuration.region] in sent.globalValue(of: $0, region: region) }
    }
}

extension S3Error {
    fileprivate init(_ error: IAMError) {
        self.init(error.code, Status(UInt(error.status)), error.message)
        (cause, isOutcomeUnknown) = (error.cause, error.isOutcomeUnknown)
    }
}
