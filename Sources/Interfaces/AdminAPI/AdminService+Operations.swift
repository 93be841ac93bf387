package import HTTP1Server
import NIOCore
import NIOHTTP1
import RequestLog

/// The operations: who calls is let in first, then the request is read, then it is carried out.
extension AdminService {
    /// An operation for somebody whose policies let them administer the cluster. That gives no say over users and keys.
    /// - Parameters:
    ///   - principal: an ARN.
    ///   - confirm: throws if they may not any more. It is called after each wait whose length the caller can choose.
    package func respond(to request: HTTPRequest, by principal: String, confirm: () async throws(AdminError) -> Void) async
        -> HTTPResponse
    {
        await respond(
            to: request, with: AdminRoute.all.filter { $0.path != AdminRoute.access.path }, by: .console(principal),
            confirm: confirm)
    }

    /// - Parameter admitted: nil: the credentials of the request decide.
    func respond(
        to request: HTTPRequest, with all: [AdminRoute], by admitted: AdminCaller? = nil,
        confirm: () async throws(AdminError) -> Void = { () async throws(AdminError) in }
    ) async -> HTTPResponse {
        let path = request.target.prefix { $0 != "?" && $0 != "#" }
        let routes = all.compactMap { route in route.match(path).map { (route: route, id: $0) } }
        if routes.isEmpty {
            return error(.notFound, code: "NotFound", "There is no such path; GET / lists the available ones.", request)
        }
        guard let (route, id) = routes.first(where: { $0.route.method == request.method }) else {
            let allowed = routes.map(\.route.method.rawValue).joined(separator: ", ")
            return error(
                AdminError(
                    .methodNotAllowed, "MethodNotAllowed", "This path allows only \(allowed).", headers: ["Allow": allowed]),
                request)
        }
        var caller = admitted
        var event = AuditEvent(action: route.action)
        defer {
            AdminExchange.current?.note { ($0.operation, $0.isOpenEnded) = (event.action, route.isOpenEnded) }
            AdminExchange.current?.note(caller: caller)
        }
        do throws(AdminError) {
            if route.path == AdminRoute.join.path { caller = try await JoinCredentials.check(request, in: cluster) }
            if caller == nil { caller = try await credentials.check(request) }
            if route.path.hasPrefix("/buckets/{id}") {
                AdminExchange.current?.notes.withFacts { $0.subject = RequestNotes.Subject(bucket: String(id)) }
            }
            let call = try await self.call(of: request, route, id, by: caller)
            event = route.event(call, nil)
            if case .streamed = request.body {
                if caller == .token { _ = try await credentials.check(request) }
                try await confirm()
            }
            let answer = try await route.perform(call)
            if route.path == AdminRoute.changes.path {
                if caller == .token { _ = try await credentials.check(request) }
                try await confirm()
            }
            audit.write(request, route.event(call, answer), caller, "done")
            return reply(.ok, "application/json", answer, request)
        } catch {
            audit.write(request, event, caller, error.code)
            return self.error(error, request)
        }
    }

    private func call(
        of request: HTTPRequest, _ route: AdminRoute, _ id: Substring, by caller: AdminCaller?
    ) async throws(AdminError) -> AdminCall {
        if route.refusesCrossSite, request.mayBeCrossSite {
            throw AdminError(
                .forbidden, "CrossSiteRequest", "A browser may have sent this request on behalf of another site: use POST.")
        }
        let query = try RequestQuery.values(of: request.target, known: route.parameters.union(["timeout_ms"]))
        let body = try await Self.body(of: request, upTo: route.bodyByteCountMax)
        if route.hasBody {
            // A form of a web page can send a body without asking first, but not one of this type (fetch.spec.whatwg.org, 2.2.2).
            let type = request.headers.first(name: "Content-Type")?.split(separator: ";").first?.lowercased()
            guard type == "application/json" else {
                throw AdminError(
                    .unsupportedMediaType, "UnsupportedMediaType", "The body must be JSON, with Content-Type: application/json."
                )
            }
        } else if !body.isEmpty {
            throw .malformed("This request must not have a body.")
        }
        return makeCall(by: caller, id: id, query: query, body: body)
    }

    func makeCall(by caller: AdminCaller?, id: Substring = "", query: [String: String], body: [UInt8] = []) -> AdminCall {
        AdminCall(
            clusterIfAny: cluster, snapshotsIfAny: snapshots, accessIfAny: access,
            bucketsIfAny: buckets, nodeIfAny: node,
            tenants: { await tenantList() }, report: { await report() }, caller: caller, pathID: id, query: query, body: body)
    }

    static func body(of request: HTTPRequest, upTo bodyByteCountMax: Int) async throws(AdminError) -> [UInt8] {
        let tooLarge = AdminError(
            .payloadTooLarge, "BodyTooLarge",
            "The body exceeds the limit of \(bodyByteCountMax) bytes.")
        switch request.body {
        case .collected(let bytes):
            guard bytes.readableBytes <= bodyByteCountMax else { throw tooLarge }
            return Array(bytes.readableBytesView)
        case .streamed(let stream):
            var bytes: [UInt8] = []
            while true {
                guard let chunk = try await next(of: stream) else { return bytes }
                bytes.append(contentsOf: chunk.readableBytesView)
                guard bytes.count <= bodyByteCountMax else { throw tooLarge }
            }
        }
    }

    private static func next(of stream: any HTTPBodyStream) async throws(AdminError) -> ByteBuffer? {
        do { return try await stream.next() } catch { throw .malformed("The request body is incomplete.") }
    }
}
