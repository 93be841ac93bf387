package import Engines
package import HTTP1Server
import NIOCore
import NIOHTTP1

/// Stands before the S3 service, and answers what MinIO has below `/minio/`: health probes, and its administration interface.
///
/// A bucket may be named `minio`. It gets all requests to a virtual host, and all that S3 clients sign.
package struct MinIOPaths<Engine: ObjectEngine>: HTTPRequestHandler {
    private let s3: S3Service<Engine>
    private let passes: @Sendable (HealthProbe) async -> Bool

    package init(before s3: S3Service<Engine>, passes: @escaping @Sendable (HealthProbe) async -> Bool) {
        (self.s3, self.passes) = (s3, passes)
    }

    package func reply(to request: HTTPRequest) -> HTTPReply {
        if request.target.hasPrefix("/minio/"), let reply = ownReply(to: request) { return reply }
        return s3.reply(to: request)
    }

    package func refusal(ofHost request: HTTPRequest) -> HTTPReply? { s3.refusal(ofHost: request) }

    package func respond(toMalformed reason: HTTPProtocolViolation) -> HTTPResponse { s3.respond(toMalformed: reason) }

    package func note(_ unserved: HTTPUnservedRequest) { s3.note(unserved) }

    private func ownReply(to request: HTTPRequest) -> HTTPReply? {
        let host = request.headers.first(name: "host")
        guard let target = try? S3Target(parsing: request.target, host: host, domains: s3.configuration.domains),
            !target.isVirtualHosted
        else { return nil }
        let key = String(decoding: target.key, as: UTF8.self)
        if let authorization = request.headers.first(name: "authorization") {
            // MinIO's administration clients sign for an empty region, which no request for an object can have.
            let scope = authorization.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
            let isAdministration = (key.hasPrefix("admin/") || key.hasPrefix("kms/")) && scope.count == 4 && scope[2].isEmpty
            return isAdministration ? s3.recording(.now(Self.noAdministration), to: request, as: "MinIOAdmin") : nil
        }
        guard request.method == .GET || request.method == .HEAD, !target.query.contains("X-Amz-Signature"),
            !target.query.contains("Signature")
        else { return nil }
        let probe: HealthProbe
        switch key {
        case "health/live": probe = .live
        case "health/ready", "health/cluster/read": probe = .ready
        case "health/cluster": probe = target.query.string("maintenance") == "true" ? .dispensable : .ready
        default: return nil
        }
        let reply = HTTPReply.later { [passes] in
            let failure: HTTPResponseStatus = probe == .dispensable ? .preconditionFailed : .serviceUnavailable
            // Without a reason: this port is open to people who may not reach the administration endpoint.
            return HTTPResponse(status: await passes(probe) ? .ok : failure, headers: ["Cache-Control": "no-store"])
        }
        return s3.recording(reply, to: request, as: "HealthProbe")
    }

    /// Not 501: `mc stat` and others ask in passing, and that must not look like a failure of the server in the metrics.
    private static var noAdministration: HTTPResponse {
        let message =
            "This server is rustfs-metadata, and does not have MinIO's administration interface. Use rustfs-admin in place of mc admin."
        return HTTPResponse(
            status: .badRequest, headers: ["Content-Type": "application/json"],
            body: .bytes(ByteBuffer(string: "{\"Code\":\"NotImplemented\",\"Message\":\"\(message)\"}")))
    }
}

/// What a probe wants to know of a node.
package enum HealthProbe: Sendable {
    /// No restart is called for.
    case live
    /// It serves requests.
    case ready
    /// The cluster would keep its quorum without it.
    case dispensable
}
