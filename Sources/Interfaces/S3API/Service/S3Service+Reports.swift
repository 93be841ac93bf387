import Authorization
package import HTTP1Server
import NIOCore
import NIOHTTP1
import RequestLog

/// The records of requests that never reach an operation.
extension S3Service {
    package func note(_ unserved: HTTPUnservedRequest) {
        var request = HTTPRequest(
            method: unserved.head?.method ?? .GET, target: unserved.head?.uri ?? "/", headers: unserved.head?.headers ?? [:],
            body: .collected(ByteBuffer()), remoteAddress: unserved.remoteAddress, isSecure: false,
            eventLoop: unserved.eventLoop)
        request.headArrival = unserved.headArrival
        let requestID = unserved.response?.headers.first(name: "x-amz-request-id") ?? requestIDs.next()
        let report = RequestReport(request, requestID: requestID, to: reports)
        if unserved.head != nil, let target = report.target {
            report.routed = try? S3Router.route(method: request.method, target: target, headers: request.headers)
        }
        report.errorCode = unserved.violation.map { S3Error($0).code }
        report.end(unserved.response, unserved.transfer)
    }

    /// Records a request on this port that something else answers.
    func recording(_ reply: HTTPReply, to request: HTTPRequest, as name: String) -> HTTPReply {
        let report = RequestReport(request, requestID: requestIDs.next(), to: reports)
        report.name = name
        report.subject = RequestReport.Subject()
        return reply.map { response in
            var response = response
            response.observer = report
            return response
        }
    }

    /// Names the caller of a request that may have been refused for its headers, after its signature had been verified.
    func identifyCaller(of report: RequestReport, refusedWith refusal: S3Error) {
        guard case nil = report.subject, refusal.status != .forbidden, reports.hub.wants(nanoseconds: 0),
            let target = report.target
        else { return }
        var subject = report.subjectOfTarget
        subject.identity = try? verifier.verify(
            method: report.request.method, target: target, headers: report.request.headers,
            nowMilliseconds: configuration.clock()
        ).identity
        report.subject = subject
    }
}
