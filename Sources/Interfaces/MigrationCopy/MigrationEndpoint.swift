import Migration
import S3Requests

/// The source or the destination as the operator has named it. Most options exist for both, so errors say which one is meant.
package struct MigrationEndpoint: Sendable {
    private let url: String
    private let isSource: Bool

    package init(from url: String) { (self.url, isSource) = (url, true) }
    package init(to url: String) { (self.url, isSource) = (url, false) }

    private var urlOption: String { isSource ? "--from" : "--to" }

    /// Adds the remedy to the text of a failure, if a request to this endpoint has failed because of an option.
    package func explain(_ failure: String) -> String {
        guard let named = failure.firstRange(of: "\(url): ") ?? failure.firstRange(of: "\(url) ") else { return failure }
        let (start, rest) = (isSource ? "--from-" : "--", failure[named.upperBound...])
        if rest.hasPrefix("its certificate is not trusted") { return "\(failure) (see \(start)ca-cert)" }
        if MigrationError.wrongRegionCodes.contains(where: { rest.contains($0) }) { return "\(failure) (see \(start)region)" }
        guard url.hasPrefix("http://"), rest == "returned 400 " else { return failure }
        return "\(failure)(if that port speaks TLS, use https:// in \(urlOption))"
    }

    /// Names the endpoint if it answers a request for its buckets with something else.
    package func asking<Value>(_ request: () async throws -> Value) async throws -> Value {
        do { return try await request() } catch {
            guard (error as? MigrationError)?.kind ?? .unusable == .unusable, !(error is CancellationError) else { throw error }
            throw MigrationError("\(urlOption) \(url) does not answer like an S3 endpoint, so check its port: \(error)")
        }
    }
}
