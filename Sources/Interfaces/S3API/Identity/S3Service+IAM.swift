package import AccessPolicy
package import Authorization
import Crypto
package import HTTP1Server
import IAM
import Logging
import MetadataState
import NIOCore
import NIOHTTP1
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

    /// - Returns: also what it is counted by: the action (nil: there is none of that name, or the signature is wrong) and the
    ///   code of the error.
    func answerIAM(
        _ request: HTTPRequest, requestID: String
    ) async -> (response: HTTPResponse, action: String?, error: String?) {
        let headers: HTTPResponseHeaders = ["Content-Type": "text/xml"]
        var action: String?
        do throws(IAMError) {
            let call: IAMCall
            do throws(S3Error) { call = try await iamCall(request) } catch { throw IAMError(error) }
            // Not before: strangers could have each action counted with each error of a signature, and fill the metric.
            if IAMRequest.service(of: call.action) != nil { action = call.action }
            let value = try await iam.perform(call)
            log(call, value, requestID: requestID)
            let document = IAMDocument.answer(value, to: call.action, requestID: requestID)
            return (HTTPResponse(status: .ok, headers: headers, body: .bytes(document)), action, nil)
        } catch {
            authority.audit.write(S3Error(error), request, requestID: requestID)
            logFailure(S3Error(error), of: "IAM", requestID: requestID)
            let response = HTTPResponse(
                status: HTTPResponseStatus(statusCode: error.status), headers: headers,
                body: .bytes(IAMDocument.error(error, requestID: requestID)))
            return (response, action, error.code)
        }
    }

    /// Who changed what; reads are not logged.
    private func log(_ call: IAMCall, _ answer: IAMValue, requestID: String) {
        guard !IAMRequest.isReading(call.action) else { return }
        let target = IAMRequest.subject(of: call.action) { name in
            // Who makes an access key need not have chosen its id.
            call.parameters.first { $0.name == name }?.value ?? answer.text("AccessKey", name)
        }
        logger.audit(
            "IAM action carried out",
            metadata: [
                "action": "\(call.action)", "by": "\(call.identity.principal.arn ?? "anonymous")",
                "target": "\(target)", "request-id": "\(requestID)",
            ])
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
        cause = error.cause
    }
}
