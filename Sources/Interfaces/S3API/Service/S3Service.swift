package import Authorization
package import Encryption
package import Engines
import Fairness
package import HTTP1Server
package import Logging
import MetadataState
package import Metrics
import NIOCore
import NIOHTTP1
package import RequestLog
package import SharedOperations
package import Telemetry
import TextFormats

/// The S3 protocol's front: parses, routes, authenticates and verifies each request, and hands it to its operation.
///
/// What arrives at `S3Operations` is known to come from the identity it names; what leaves is a response of the operation or an
/// error document. It runs on the connection's event loop. An operation that need not wait answers there at once.
package final class S3Service<Engine: ObjectEngine>: HTTPRequestHandler {
    package let engine: Engine
    package let configuration: S3ServiceConfiguration
    package let authority: AccessAuthority<Engine>
    let verifier: SignatureVerifier
    let requestIDs: S3RequestIDs
    let reports: RequestReport.Destination
    private let constantHeaders: HTTPResponseHeaders
    /// The same with the level of a strong read or write, which then costs nothing to add.
    private let readHeaders, writeHeaders: HTTPResponseHeaders
    let metrics: S3Metrics
    package let operations: S3Operations<Engine>
    let hashing: S3HashingPool
    let logger: Logger
    package let failures: FailureLog

    package var iam: IAMStore<Engine> { authority.iam }

    /// - Parameter metricsFactory: what counts the requests.
    package init(
        engine: Engine, configuration: S3ServiceConfiguration, hashing: S3HashingPool, keys: (any KeyService)? = nil,
        logger: Logger, requests: RequestHub = RequestHub(),
        metricsFactory: any MetricsFactory = MetricsSystem.factory
    ) {
        self.engine = engine
        let iam = IAMStore(
            engine: engine, accounts: configuration.credentials,
            sealer: SecretSealer(masterSecrets: configuration.masterSecrets), webIdentities: configuration.webIdentities,
            accountByteCountMax: configuration.iamByteCountMax, weights: configuration.weights)
        authority = AccessAuthority(iam, gate: configuration.gate, clock: configuration.clock, logger: logger)
        let credentials = authority.credentials
        self.operations = S3Operations(
            engine: engine, region: configuration.region, hashing: hashing, credentials: credentials,
            defaultOwnership: configuration.objectOwnership, notificationTargets: configuration.notificationTargets, keys: keys,
            lifecycleDay: configuration.lifecycleDay, allowsCustomerKeysWithoutTLS: configuration.allowsCustomerKeysWithoutTLS,
            turns: configuration.turns, weights: configuration.weights, audit: authority.audit, levels: configuration.levels)
        self.configuration = configuration
        self.verifier = SignatureVerifier(
            region: configuration.region, credentials: credentials, limits: configuration.limits,
            acceptsVersion2: configuration.acceptsSignatureVersion2)
        self.hashing = hashing
        self.requestIDs = S3RequestIDs()
        reports = RequestReport.Destination(requests, domains: configuration.domains)
        let constant: [(String, String)] = [("x-amz-id-2", configuration.hostID), ("Server", "rustfs-metadata")]
        constantHeaders = HTTPResponseHeaders(constant)
        readHeaders = HTTPResponseHeaders(constant + [(AnsweredLevel.header, "linearizable")])
        writeHeaders = HTTPResponseHeaders(constant + [(AnsweredLevel.header, "strong")])
        self.metrics = S3Metrics(factory: metricsFactory)
        self.logger = logger
        failures = FailureLog(logger)
    }

    package func reply(to request: HTTPRequest) -> HTTPReply {
        dispatch(RequestReport(request, requestID: requestIDs.next(), to: reports), request)
    }

    package func refusal(ofHost request: HTTPRequest) -> HTTPReply? {
        guard configuration.acceptsHost?(request) == false else { return nil }
        return .now(response(.failure(.unknownHost), S3Call(RequestReport(request, requestID: requestIDs.next(), to: reports))))
    }

    /// For a request that the console has signed on behalf of its user.
    package func reply(toConsole request: HTTPRequest) -> HTTPReply {
        let report = RequestReport(request, requestID: requestIDs.next(), to: reports)
        report.interface = .console
        return dispatch(report, request)
    }

    /// The request is passed beside its report, because each read of `report.request` can copy it.
    @inline(__always)
    private func dispatch(_ report: RequestReport, _ request: HTTPRequest) -> HTTPReply {
        let call = S3Call(report)
        if isIAMCall(request) {
            return .later { [self, begin = call.begin] in
                let clock = report.timing.clock()
                var response = await clock.run { await answerIAM(report) }
                addCommonHeaders(&response, requestID: report.requestID)
                metrics.record(report.name, status: response.status, error: report.errorCode, since: begin)
                response.observer = report
                return response
            }
        }
        if case .OPTIONS = request.method {
            report.name = "Preflight"
            return .later { [self] in
                await response(call) { () async throws(S3Error) in try await preflight(report.request) }
            }
        }
        guard request.mayHaveOrigin, let origin = request.headers.first(name: "origin") else {
            return reply(to: consume call, request)
        }
        return .promised { [self, call] promise in
            Task {
                var call = call
                let clock = report.timing.clock()
                call.crossOriginHeaders = await clock.run { await crossOriginHeaders(for: report.request, origin: origin) }
                promise.complete { [self, call] in reply(to: call) }
            }
        }
    }

    private func reply(to call: S3Call) -> HTTPReply { reply(to: call, call.request) }

    private func reply(to call: consuming S3Call, _ request: HTTPRequest) -> HTTPReply {
        var call = consume call
        if let target = target(ofForm: request) {
            call.report.routed = RoutedOperation(.postObject)
            return .later { [self, call] in
                await response(call) { () async throws(S3Error) in
                    try await postObject(call.report, to: target)
                }
            }
        }
        do throws(S3Error) {
            var admitted = try AdmittedRequest(
                request, requestID: call.requestID, configuration: configuration, verifier: verifier,
                operation: &call.report.routed
            )
            // The console lists what it has just written.
            if case .console = call.report.interface { admitted.request.facts.write = .strong }
            call.report.admit(admitted.request.facts)
            let account = admitted.request.facts.identity.owner.canonicalID
            if !call.hasRoom, request.room?.enter(as: account) == false { return waitForRoom(of: account, call) }
            if let gate = authority.gate {
                let byteCount = admitted.plan.declaredByteCount ?? (call.hasWholeBody ? 0 : .max)
                call.work = admitted.request.facts.timedWork(byteCount: byteCount)
                call.pass = gate.enter(admitted.request.facts.tenant, byteCount: byteCount)
                if case nil = call.pass { return wait(at: gate, with: admitted, byteCount: byteCount, call) }
            }
            return try reply(to: consume admitted, call)
        } catch { return reply(to: call, refusedWith: error) }
    }

    /// Begins again if the caller only has to be loaded, or may be known in a newer state.
    @inline(never)
    private func reply(to call: S3Call, refusedWith refusal: S3Error) -> HTTPReply {
        if refusal.isColdCaller {
            guard call.loadCount < IAMStore<Engine>.loadCountMax else {
                return .now(response(.failure(.policiesTooCostly), call))
            }
            return .promised { [self] promise in
                Task {
                    var call = call
                    call.loadCount += 1
                    let start = NIODeadline.now()
                    do throws(S3Error) {
                        let caller = try await iam.loadCaller(after: refusal, nowMilliseconds: configuration.clock())
                        call.report.timing.waited(.share, since: start)
                        promise.complete { [self, call] in withExtendedLifetime(caller) { reply(to: call) } }
                    } catch { promise.complete { [self, call] in reply(to: call, refusedWith: error) } }
                }
            }
        }
        // The key may have been made on another node a moment ago.
        guard !call.isNewest, refusal.isUnknownCredential else {
            identifyCaller(of: call.report, refusedWith: refusal)
            return .now(response(.failure(refusal), call))
        }
        return .promised { [self] promise in
            engine.awaitRead(.linearizable) { result in
                call.report.timing.answered(self.engine.answer)
                promise.complete { [self] in
                    var call = call
                    call.isNewest = true
                    do throws(EngineError) { _ = try result.get() } catch {
                        return .now(response(.failure(S3Error(error)), call))
                    }
                    return reply(to: call)
                }
            }
        }
    }

    /// Holds a request until its account has memory for it. It is then verified again, because its caller may have been disabled.
    @inline(never)
    private func waitForRoom(of account: String, _ call: S3Call) -> HTTPReply {
        .promised { [self] promise in
            let start = NIODeadline.now()
            call.request.room?.wait(as: account) { isAdmitted in
                call.report.timing.waited(.share, since: start)
                promise.complete { [self] in
                    guard isAdmitted else { return .now(response(.failure(.beyondShare), call)) }
                    var resumed = call
                    resumed.hasRoom = true
                    return reply(to: resumed)
                }
            }
        }
    }

    /// Holds a request beyond its tenant's share until the gate admits or refuses it.
    @inline(never)
    private func wait(at gate: TenantGate, with admitted: AdmittedRequest, byteCount: UInt64, _ call: S3Call) -> HTTPReply {
        .promised(holding: admitted.heldByteCount) { [self] promise in
            let start = NIODeadline.now()
            gate.wait(admitted.request.facts.tenant, byteCount: byteCount, on: call.request.eventLoop) { pass in
                call.report.timing.waited(.share, since: start)
                promise.complete { [self] in
                    guard let pass else { return .now(response(.failure(.throttled), call)) }
                    var resumed = call
                    resumed.pass = pass
                    do throws(S3Error) { return try reply(to: admitted, resumed) } catch {
                        return .now(response(.failure(error), resumed))
                    }
                }
            }
        }
    }

    private func reply(to admitted: consuming AdmittedRequest, _ call: S3Call) throws(S3Error) -> HTTPReply {
        let (body, eventLoop) = (call.report.request.body, call.report.request.eventLoop)
        var right = operations.access.rightAtHand(of: admitted.request.facts)
        // The body may take longer than the access records stay as they are.
        if case .streamed = body, right?.access != nil { right = nil }
        guard let decided = right, call.hasWholeBody || configuration.turns == nil,
            let verified = try S3RequestBody(atOnce: body, plan: admitted.plan, hashing: hashing, eventLoop: eventLoop)
        else {
            let (waiting, plan, right) = (admitted.request, admitted.plan, right)
            return .later(holding: admitted.heldByteCount) { [self] in
                await response(call) { () async throws(S3Error) in
                    var request = waiting
                    // The body of a request that is refused is not read.
                    let decided = if let right { right } else { try await rightInTurn(of: request) }
                    request.facts.admit(decided)
                    // Even a small body is streamed if its client waits for `100 Continue`.
                    var timed: TimedBodyStream?
                    if call.work == .write, case .streamed(let source) = body { timed = TimedBodyStream(source) }
                    let source = timed.map { HTTPRequestBody.streamed($0) } ?? body
                    request.body = try await S3RequestBody(
                        source, plan: plan, hashing: hashing, eventLoop: eventLoop,
                        line: operations.objects.line(of: request.identity, bucket: request.facts.bucket))
                    if request.operation.row.body == .document, case .streamed = request.body {
                        // As long as it takes, the caller's rights may go.
                        let document = try await request.body.collect(upTo: AdmittedRequest.documentByteCountMax)
                        request.body = .collected(document.bytes, document.digests)
                        try await authority.credentials.requireValid(request.identity)
                        request.facts = try await operations.access.decidedAgain(request.facts)
                    }
                    let answer = try await perform(request)
                    if let timed { authority.gate?.record(.write, since: timed.lastArrival) }
                    return answer
                }
            }
        }
        admitted.request.facts.admit(decided)
        admitted.request.body = verified
        let exchange = S3Exchange(consume admitted, call)
        return reply(in: exchange) { () throws(S3Error) in try operations.answer(exchange.request) }
    }

    private func reply(in exchange: S3Exchange, _ answer: () throws(S3Error) -> S3Answer) -> HTTPReply {
        let answered: S3Answer
        do throws(S3Error) { answered = try answer() } catch { return reply(error, in: exchange) }
        switch answered {
        case .now(let answer): return .now(response(.success(answer), exchange.call))
        case .put(let put):
            return .promised { [self] promise in
                engine.write(put, consistency: exchange.request.facts.write) { result in
                    exchange.call.report.timing.answered(self.engine.answer)
                    promise.complete { [self] in
                        switch result {
                        case .success(let result):
                            .now(response(.success(operations.response(result, to: put, exchange.request)), exchange.call))
                        case .failure(let error): reply(S3Error(error, for: exchange.request.facts), in: exchange)
                        }
                    }
                }
            }
        case .afterWaiting(let answer):
            return .promised(holding: exchange.admitted.heldByteCount) { [self] promise in
                engine.awaitRead(exchange.request.read) { result in
                    exchange.call.report.timing.answered(self.engine.answer)
                    promise.complete { [self] in
                        reply(in: exchange) { () throws(S3Error) in
                            switch result {
                            case .success(let read): return try answer(exchange.request, read)
                            case .failure(let error): throw S3Error(error, for: exchange.request.facts)
                            }
                        }
                    }
                }
            }
        case .later(let produce):
            return .later(holding: exchange.admitted.heldByteCount) { [self] in
                await response(exchange.call) { () async throws(S3Error) in
                    if takesTurn(exchange.request.operation) { return try await perform(exchange.request) }
                    do throws(S3Error) { return try await produce() } catch {
                        return try await retry(exchange.request, after: error)
                    }
                }
            }
        }
    }

    private func reply(_ error: S3Error, in exchange: S3Exchange) -> HTTPReply {
        guard error == .accessChanged else {
            return .now(
                response(.failure(operations.access.disclosing(error, to: exchange.request.facts)), exchange.call))
        }
        return .later(holding: exchange.admitted.heldByteCount) { [self] in
            await response(exchange.call) { () async throws(S3Error) in try await retry(exchange.request, after: error) }
        }
    }

    /// Whether all of an operation is one costly step. The others are cheap, or take a turn for each piece of their bodies.
    private func takesTurn(_ operation: S3Operation) -> Bool {
        switch operation {
        case .getObject, .headObject, .putObject, .deleteObject, .uploadPart, .copyObject, .uploadPartCopy: false
        default: configuration.turns != nil
        }
    }

    /// Deciding may have to load and compile the bucket's documents.
    private func rightInTurn(of request: S3Request) async throws(S3Error) -> BucketRight {
        let turn =
            takesTurn(request.operation)
            ? await operations.objects.line(of: request.identity, bucket: request.facts.bucket)?.take() : nil
        defer { turn?.end() }
        return try await operations.access.right(of: request.facts)
    }

    func perform(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard takesTurn(request.operation) else { return try await performAndRetry(request) }
        // Retries keep the turn. At the end of the line, their decisions would be outdated again.
        return try await operations.objects.inTurn(of: request.identity, bucket: request.facts.bucket) {
            () async throws(S3Error) -> HTTPResponse in
            try await performAndRetry(request)
        }
    }

    private func performAndRetry(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        do throws(S3Error) { return try await operations.perform(request) } catch {
            return try await retry(request, after: error)
        }
    }

    /// Decides once more who may do it, if that was decided by documents that the bucket does not have any more.
    /// A tool such as Terraform changes many policies at once, so one more decision may not be enough.
    private func retry(_ request: S3Request, after error: S3Error, countLeft: Int = 16) async throws(S3Error) -> HTTPResponse {
        // Of a body that was read from the client there is nothing left.
        guard error == .accessChanged, countLeft > 0, case .collected = request.body else {
            throw operations.access.disclosing(error, to: request.facts)
        }
        var request = request
        request.facts.admit(try await operations.access.right(of: request.facts))
        do throws(S3Error) { return try await operations.perform(request) } catch {
            return try await retry(request, after: error, countLeft: countLeft - 1)
        }
    }

    private func response(
        _ call: S3Call, _ produce: () async throws(S3Error) -> HTTPResponse
    ) async -> HTTPResponse {
        let answered: Result<HTTPResponse, S3Error>
        let clock = call.report.timing.clock()
        do throws(S3Error) { answered = .success(try await clock.run(produce)) } catch { answered = .failure(error) }
        return response(answered, call)
    }

    /// The last step of every request of S3: it is counted here.
    private func response(_ answered: consuming Result<HTTPResponse, S3Error>, _ call: S3Call) -> HTTPResponse {
        var response = self.response(to: call, answered)
        if !call.crossOriginHeaders.isEmpty { response.headers.add(contentsOf: call.crossOriginHeaders) }
        response.observer = call.report
        return response
    }

    private func response(to call: S3Call, _ answered: consuming Result<HTTPResponse, S3Error>) -> HTTPResponse {
        switch consume answered {
        case .success(var response):
            // Ranges and large bodies may have waited for an outside store.
            var isTimed = if case .partialContent = response.status { false } else { true }
            if case .streamed = response.body {
                watch(bodyOf: &response, call.report)
                isTimed = false
            }
            call.leaveGate(isTimed: isTimed)
            addCommonHeaders(&response, requestID: call.requestID, levelOf: call.report)
            metrics.record(successOf: call.routed, status: response.status, since: call.begin)
            if call.report.isAudited {
                authority.audit.write(call.report, answered: &response, by: engine)
            }
            return response
        case .failure(let error):
            call.leaveGate(isTimed: error.status.code == 404)
            metrics.record(call.routed?.metricsName, status: error.httpStatus, error: error.code, since: call.begin)
            authority.audit.write(error, call.request, requestID: call.requestID)
            call.report.fail(with: error)
            if call.report.isAudited { authority.audit.write(call.report, result: AuditResult(error), by: engine) }
            var response = errorResponse(error, call.request, requestID: call.requestID)
            // These errors describe the state.
            if [404, 405, 412, 416].contains(error.status.code), let isRead = call.report.isRead {
                let level = call.report.level?.answer() ?? (isRead ? "linearizable" : "strong")
                response.headers.add(name: AnsweredLevel.header, value: level)
            }
            // Clients look for a bucket's region by a HEAD that may well be refused.
            if call.routed?.operation == .headBucket {
                response.headers.replaceOrAdd(name: "x-amz-bucket-region", value: configuration.region)
            }
            return response
        }
    }

    /// The HTTP server adds `Date`.
    func addCommonHeaders(_ response: inout HTTPResponse, requestID: String, levelOf report: RequestReport? = nil) {
        response.headers.add(name: "x-amz-request-id", value: requestID)
        if let level = report?.level {
            response.headers.add(contentsOf: constantHeaders)
            response.headers.add(name: AnsweredLevel.header, value: level.answer())
        } else if let isRead = report?.isRead {
            response.headers.add(contentsOf: isRead ? readHeaders : writeHeaders)
        } else {
            response.headers.add(contentsOf: constantHeaders)
        }
        // At least the state that was read or written: a client that asks for that much elsewhere sees it there.
        if let index = engine.appliedIndex {
            response.headers.add(name: S3Consistency.appliedIndexHeader, byteCountMax: 20) { $0.append(index) }
        }
    }
}

/// A request that has come in, and since when.
private struct S3Call: Sendable {
    let report: RequestReport
    /// For the metrics, which leave out the wait for a small body.
    let begin: NIODeadline
    /// It has waited for its account's memory, and got it.
    var hasRoom = false
    /// This node has a state of the cluster that was the newest after the request had come.
    var isNewest = false
    /// How often its caller was cold.
    var loadCount: UInt8 = 0
    /// What a browser is told of its page's right to see the answer.
    var crossOriginHeaders = HTTPResponseHeaders()
    /// Ends when the response's head is ready, so a slow download holds none.
    var pass: TenantGate.Pass?
    var work: TimedWork?

    init(_ report: RequestReport) {
        self.report = report
        begin = report.request.headArrival == nil ? report.timing.begin : .now()
    }

    var request: HTTPRequest { @inline(__always) _read { yield report.request } }
    var requestID: String { report.requestID }
    /// Nil: the request names none.
    var routed: RoutedOperation? { report.routed }
    var hasWholeBody: Bool { if case .collected = report.request.body { true } else { false } }

    /// A write with a streamed body is timed from the body's end instead.
    func leaveGate(isTimed: Bool) { pass?.end(after: isTimed && (work == .read || hasWholeBody) ? work : nil) }
}

/// An admitted request until its response. The callbacks on its way share it: each would otherwise copy some thirty references.
private final class S3Exchange: Sendable {
    /// Whole, as a part of it could only be copied.
    let admitted: AdmittedRequest
    let call: S3Call

    var request: S3Request { @inline(__always) _read { yield admitted.request } }

    init(_ admitted: consuming AdmittedRequest, _ call: S3Call) {
        self.admitted = admitted
        self.call = call
    }
}
