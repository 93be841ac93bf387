package import Authorization
package import HTTP1Server
import Logging
import MetadataState
import NIOCore
package import NIOHTTP1
import RequestLog
import SharedOperations
import Telemetry

/// Error responses, and the log of failures.
extension S3Service {
    package func respond(toMalformed reason: HTTPProtocolViolation) -> HTTPResponse {
        let error = S3Error(reason)
        metrics.record(nil, status: error.httpStatus, error: error.code, since: .now())
        return errorResponse(error, method: .GET, target: "/", requestID: requestIDs.next())
    }

    func errorResponse(_ error: S3Error, _ request: HTTPRequest, requestID: String) -> HTTPResponse {
        var response = errorResponse(error, method: request.method, target: request.target, requestID: requestID)
        if case .bytes(let document) = response.body, S3Control.isAddressed(target: request.target, headers: request.headers) {
            response.body = .bytes(S3Control.errorDocument(wrapping: document))
        }
        return response
    }

    private func errorResponse(_ error: S3Error, method: HTTPMethod, target: String, requestID: String) -> HTTPResponse {
        logFailure(error, requestID: requestID)
        var headers = HTTPResponseHeaders()
        for header in error.headers { headers.add(name: header.name, value: header.value) }
        // A reply to HEAD has no body: the status and the request id must do.
        var response = HTTPResponse(status: error.httpStatus, headers: headers, closesConnection: error.closesConnection)
        if method != .HEAD {
            response.headers.add(name: "Content-Type", value: "application/xml")
            let resource = String(Substring(target.utf8.prefix { $0 != UInt8(ascii: "?") }))
            response.body = .bytes(
                S3ErrorDocument.encode(error, resource: resource, requestID: requestID, hostID: configuration.hostID))
        }
        addCommonHeaders(&response, requestID: requestID)
        return response
    }

    /// If it is the server's fault.
    func logFailure(_ error: S3Error, of interface: String = "S3", requestID: String) {
        guard error.status.code >= 500 else { return }
        failures.write(
            interface, status: Int(error.status.code), code: error.code, cause: error.cause ?? error.message,
            request: ["request-id": "\(requestID)"])
    }

    /// A body that fails after the status was sent only breaks the transfer off. The log says why, as for a 500.
    func watch(bodyOf response: inout HTTPResponse, _ report: RequestReport) {
        guard case .streamed(let byteCount, let produce) = response.body else { return }
        let clock = report.timing.clock()
        response.body = .streamed(byteCount: byteCount) { [self] writer in
            do {
                try await clock.run { () async throws in try await produce(writer) }
            } catch let error as EngineError {
                report.fail(with: S3Error(error))
                logFailure(S3Error(error), requestID: report.requestID)
                throw error
            }
        }
    }
}

extension S3Error {
    package var httpStatus: HTTPResponseStatus { HTTPResponseStatus(statusCode: Int(status.code)) }

    /// What the HTTP server refuses by itself, as an error of S3.
    package init(_ violation: HTTPProtocolViolation) {
        switch violation {
        case .malformedRequest:
            self.init("BadRequest", .badRequest, "An error occurred when parsing the HTTP request.", closesConnection: true)
        case .requestLineTooLong:
            self.init("RequestURITooLong", .uriTooLong, "The request line is too long.", closesConnection: true)
        case .headersTooLarge, .tooManyHeaders:
            self.init(
                "RequestHeaderSectionTooLarge", .badRequest,
                "Your request header section exceeds the maximum allowed request header section size.",
                closesConnection: true)
        case .headTimeout: self = .requestTimedOut
        }
    }
}
