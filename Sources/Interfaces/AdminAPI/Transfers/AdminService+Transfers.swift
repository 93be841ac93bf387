import AdminDocuments
import Backup
import HTTP1Server
import NIOHTTP1

/// The routes that move snapshots and traces. They reach every tenant's data, so they need the token or a certificate even on a
/// loopback address. The console does not offer them: the right to administer a cluster includes no access to objects or keys.
package enum TransferRoute: String, CaseIterable, Sendable {
    case download = "/metadata/snapshots/download"
    case confirm = "/metadata/snapshots/confirm"
    case upload = "/metadata/restores/upload"
    case extract = "/metadata/extractions"
    case trace = "/trace"

    var action: String { self == .trace ? "trace" : "\(self)-snapshot" }

    fileprivate var parameters: Set<String> {
        switch self {
        case .download:
            [
                "with_data", "self_contained", "skip_lost", "without_claim", "without_copy", "rate_mib", "consistency",
                "upload_mark",
            ]
        case .confirm: ["id", "timeout_ms"]
        case .upload: ["skip_lost", "base_bytes"]
        case .extract, .trace: []
        }
    }
}

extension AdminService {
    /// Longer than a client waits for its own S3 server.
    private static let pauseMax = Duration.seconds(600)

    func respond(to request: HTTPRequest, transfer route: TransferRoute) async -> HTTPResponse {
        var caller: AdminCaller?
        AdminExchange.current?.note { ($0.operation, $0.isOpenEnded) = (route.action, true) }
        defer { AdminExchange.current?.note(caller: caller) }
        do throws(AdminError) {
            guard request.method == .POST else {
                throw AdminError(
                    .methodNotAllowed, "MethodNotAllowed", "This path allows only POST.", headers: ["Allow": "POST"])
            }
            guard credentials.token != nil || credentials.acceptsCertificates else {
                let reason =
                    route == .trace
                    ? "A trace shows every tenant's requests, so it" : "A snapshot holds all data, so transferring one"
                throw AdminError(
                    .forbidden, "CredentialsRequired",
                    "\(reason) needs credentials, even on a loopback address: set admin.token_file (or admin.token), or admin.tls.client_ca_file."
                )
            }
            caller = try await credentials.check(request)
            // A browser shows its client certificate for any page.
            if request.mayBeCrossSite {
                throw AdminError(.forbidden, "CrossSiteRequest", "A browser may have sent this request for another site.")
            }
            let call = makeCall(by: caller, query: try RequestQuery.values(of: request.target, known: route.parameters))
            request.room?.allowPauses(upTo: Self.pauseMax)
            switch route {
            case .download: return try await download(request, call)
            case .upload: return try await upload(request, call)
            case .extract: return await extract(request, by: caller, on: try call.node)
            case .trace: return try await trace(request, call)
            case .confirm:
                let id = try await downloads.confirm(call.query["id"], on: call.node)
                note(route, request, caller, "done", "id=\(id)")
                return reply(.ok, "application/json", AdminJSON.encode(OutcomeDocument.done), request)
            }
        } catch {
            note(route, request, caller, error.code)
            return self.error(error, request)
        }
    }

    private func download(_ request: HTTPRequest, _ call: AdminCall) async throws(AdminError) -> HTTPResponse {
        let (node, caller) = (try call.node, call.caller)
        guard let consistency = SnapshotFileRequest.Consistency(rawValue: call.query["consistency"] ?? "linearizable") else {
            throw .malformed("consistency must be linearizable or eventual.")
        }
        // A client that looks only at the status would take an incomplete file for a good one.
        let notices = request.headers.first(name: SnapshotExportDocument.incompleteHeader) == "accept"
        var options = SnapshotFileRequest(
            path: "download", withData: call.query["with_data"] == nil ? true : try call.flag("with_data"),
            rateMib: try call.number("rate_mib", in: 1...100_000), consistency: consistency,
            skipLost: notices && call.query["skip_lost"] == nil ? nil : try call.flag("skip_lost"))
        (options.withoutClaim, options.selfContained) = (try call.flag("without_claim"), try call.flag("self_contained"))
        options.withoutCopy = try call.flag("without_copy")
        let base = try await Self.body(of: request, upTo: BackupBase.byteCountMax)
        if options.withData == false, options.skipLost == true || options.selfContained == true || !base.isEmpty {
            throw .malformed("skip_lost, self_contained and a base cannot be combined with with_data=false.")
        }
        let export = try await StreamedExport(
            options, base: base, uploadMark: call.query["upload_mark"], on: node, noting: downloads)
        note(.download, request, caller, "started", "bytes=\(export.byteCount)")
        let body = HTTPResponseBody.streamed(byteCount: export.byteCount) { writer in
            do throws(AdminError) {
                let id = try await export.send(to: writer, RepeatedCheck(credentials, request))
                note(.download, request, caller, "done", "id=\(id)")
            } catch {
                note(.download, request, caller, error.code)
                throw error
            }
        }
        var headers: HTTPResponseHeaders = ["Content-Type": "application/octet-stream", "Cache-Control": "no-store"]
        headers.add(name: SnapshotExportDocument.exportIdHeader, value: export.id)
        if export.isIncomplete { headers.add(name: SnapshotExportDocument.incompleteHeader, value: "true") }
        return HTTPResponse(status: .ok, headers: headers, body: body, closesConnection: true)
    }

    private func upload(_ request: HTTPRequest, _ call: AdminCall) async throws(AdminError) -> HTTPResponse {
        let length = request.headers.first(name: "Content-Length").flatMap { UInt64($0) } ?? 0
        guard (1...BackupFormat.byteCountMax).contains(length) else {
            throw .malformed("The body must be a snapshot, with a Content-Length.")
        }
        let (baseLength, skipsLost) = (try call.number("base_bytes", in: 0...length - 1) ?? 0, try call.flag("skip_lost"))
        let files = try UploadedFiles(byteCount: length - baseLength, baseByteCount: baseLength, on: call.node)
        note(.upload, request, call.caller, "started", "bytes=\(length)")
        let restore = try await files.restore(from: request.body, skipsLost: skipsLost, RepeatedCheck(credentials, request))
        note(.upload, request, call.caller, "done", "file=\(restore.path)")
        return reply(.ok, "application/json", AdminJSON.encode(restore), request)
    }

    private func note(
        _ route: TransferRoute, _ request: HTTPRequest, _ caller: AdminCaller?, _ outcome: String, _ target: String = ""
    ) {
        audit.write(request, AuditEvent(action: route.action, target: target), caller, outcome)
    }
}

extension AdminCall {
    fileprivate func number(_ name: String, in range: ClosedRange<UInt64>) throws(AdminError) -> UInt64? {
        guard let text = query[name] else { return nil }
        guard let value = UInt64(text), range.contains(value) else {
            throw .malformed("\(name) is '\(text)'; it must be a number from \(range.lowerBound) to \(range.upperBound).")
        }
        return value
    }
}
