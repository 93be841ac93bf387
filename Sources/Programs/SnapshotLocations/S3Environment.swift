package import Addresses
import Foundation
import S3Requests

/// What the environment says about reaching an S3 server: the variables of the AWS CLI, and the server's for its proxy.
package struct S3Environment: Sendable {
    package static var current: S3Environment { S3Environment(ProcessInfo.processInfo.environment) }

    private let variables: [String: String]

    package init(_ variables: [String: String]) { self.variables = variables }

    /// The first that has a value. A Kubernetes secret often ends with a line break.
    subscript(names: String...) -> String? {
        names.compactMap { variables[$0]?.trimmingCharacters(in: .whitespacesAndNewlines) }.first { !$0.isEmpty }
    }

    /// Only for S3 and STS. It does not become the default of the process, since requests to the nodes must not take the proxy.
    /// - Parameter configured: the variables override it, as they do in the server.
    package func outboundPolicy(over configured: OutboundPolicy = .current) throws(TransferError) -> OutboundPolicy {
        var policy = configured
        if let text = self["RUSTFS_PROXY"] {
            do { policy.proxy = try ProxyURL(text) } catch { throw TransferError(.usage, "RUSTFS_PROXY \(error).") }
        }
        if let list = self["RUSTFS_NO_PROXY"] {
            policy.directHosts = []
            for name in list.split(whereSeparator: { $0 == "," || $0 == " " }) {
                do { policy.directHosts.append(try OutboundPolicy.Host(String(name))) } catch {
                    throw TransferError(.usage, "In RUSTFS_NO_PROXY, \(name.debugDescription) \(error).")
                }
            }
        }
        return policy
    }

    /// As in the AWS CLI, keys come before a web identity.
    func keys(for server: ServiceURL, region: String, authorityFile: String?, policy: OutboundPolicy) async throws -> ClientKeys
    {
        let access = key("AWS_ACCESS_KEY_ID")
        if let access, let secret = key("AWS_SECRET_ACCESS_KEY") {
            return try await ClientKeys(access: access, secret: secret, token: key("AWS_SESSION_TOKEN"))
        }
        guard access == nil, let tokenFile = self["AWS_WEB_IDENTITY_TOKEN_FILE"] else {
            throw TransferError(
                .usage,
                "An s3:// location needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or else AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN."
            )
        }
        guard let arn = self["AWS_ROLE_ARN"] else {
            throw TransferError(.usage, "AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN.")
        }
        let role = WebIdentity.Role(
            arn: arn, sessionName: self["AWS_ROLE_SESSION_NAME"] ?? "rustfs-\(Int(Date().timeIntervalSince1970))",
            tokenFile: tokenFile, service: try tokenService(for: server, region: region), authorityFile: authorityFile,
            policy: policy)
        return ClientKeys(try await WebIdentity(role))
    }

    /// Where a web identity's token is exchanged. Whoever gets it can assume the role, so AWS is the only server that is guessed.
    package func tokenService(for server: ServiceURL, region: String) throws(TransferError) -> ServiceURL {
        func amazonDomain(_ url: ServiceURL) -> String? {
            // Not the names of machines and load balancers that somebody runs there.
            let labels = url.address.host.lowercased().split(separator: ".")
            guard labels.contains(where: { $0 == "s3" || $0.hasPrefix("s3-") }), !labels.contains("elb") else { return nil }
            return ["amazonaws.com", "amazonaws.com.cn"].first { labels.joined(separator: ".").hasSuffix(".\($0)") }
        }
        do throws(AddressProblem) {
            if let text = self["AWS_ENDPOINT_URL_STS"] { return try ServiceURL(text, allowsPlainText: true) }
            // One of Amazon's S3 endpoints does not answer for STS.
            let common = try self["AWS_ENDPOINT_URL"].map { (text) throws(AddressProblem) in try ServiceURL(s3Endpoint: text) }
            if let domain = amazonDomain(common ?? server) {
                return try ServiceURL(s3Endpoint: "https://sts.\(region).\(domain)")
            }
            if let common { return common }
        } catch { throw TransferError(.usage, "The STS endpoint is not valid: it \(error). Set AWS_ENDPOINT_URL_STS.") }
        throw TransferError(.usage, "A web identity needs AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL, to exchange its token.")
    }

    private func key(_ name: String) -> ClientKeys.Source? {
        if let path = self["\(name)_FILE"] { return .file(path) }
        return self[name].map { .text($0) }
    }
}
