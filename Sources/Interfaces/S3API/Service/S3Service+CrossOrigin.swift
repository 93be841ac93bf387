import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1

/// What browsers ask and are told when a page of another origin uses a bucket.
extension S3Service {
    /// Each is compared with each that a rule allows.
    private static var askedHeaderCountMax: Int { 100 }

    /// The answer to a preflight, which browsers do not sign.
    ///
    /// - Throws: `AccessForbidden` if no rule of the bucket allows the request that is announced.
    func preflight(_ request: HTTPRequest) async throws(S3Error) -> HTTPResponse {
        guard let origin = request.headers.first(name: "origin") else {
            throw S3Error("BadRequest", .badRequest, "Insufficient information. Origin request header needed.")
        }
        let method = request.headers.first(name: "access-control-request-method") ?? ""
        let asked = Set(
            request.headers["access-control-request-headers"].flatMap { $0.split(separator: ",") }.map {
                $0.filter { $0 != " " }.lowercased()
            }
        ).sorted()
        guard asked.count <= Self.askedHeaderCountMax else {
            throw .crossOriginForbidden("The preflight request lists too many headers.", method)
        }
        guard let configuration = try await crossOriginRules(for: request) else {
            throw .crossOriginForbidden("CORS is not enabled for this bucket.", method)
        }
        guard var headers = configuration.responseHeaders(origin: origin, method: method, headers: asked) else {
            throw .crossOriginForbidden(
                "This CORS request is not allowed. No rule of the bucket matches its origin, method and headers.",
                method)
        }
        headers.addCrossOriginVary()
        return HTTPResponse(status: .ok, headers: headers)
    }

    /// What the answer to the request, whatever it is, says to the browser; empty: nothing, and the page does not see the answer.
    func crossOriginHeaders(for request: HTTPRequest, origin: String) async -> HTTPResponseHeaders {
        let configuration = try? await crossOriginRules(for: request)
        var headers = configuration?.responseHeaders(origin: origin, method: request.method.rawValue) ?? [:]
        if configuration != nil { headers.addCrossOriginVary() }
        return headers
    }

    /// Those of the bucket that the request names, as this node knows them; nil: it has none.
    private func crossOriginRules(for request: HTTPRequest) async throws(S3Error) -> CORSConfiguration? {
        let target = try S3Target(
            parsing: request.target, host: request.headers.first(name: "host"), domains: configuration.domains)
        guard BucketName.fault(of: target.bucket) == nil else { return nil }
        do throws(EngineError) {
            return try await operations.access.crossOriginRules(of: target.bucket)
        } catch { throw S3Error(error, bucket: target.bucket) }
    }
}

extension HTTPResponseHeaders {
    /// Caches must not give one origin the answer to another.
    fileprivate mutating func addCrossOriginVary() {
        add(name: "Vary", value: "Origin, Access-Control-Request-Headers, Access-Control-Request-Method")
    }
}
