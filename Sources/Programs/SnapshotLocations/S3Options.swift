import Addresses
import ArgumentParser
import S3Requests

/// How to reach the server of an `s3://` location. The variables are those of the AWS CLI.
package struct S3Options: ParsableArguments, Sendable {
    @Option(
        name: .customLong("s3-endpoint"),
        help: ArgumentHelp(
            "Server of s3:// locations. The keys come from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN; append _FILE to name a file. Without them, AWS_WEB_IDENTITY_TOKEN_FILE is exchanged for the keys of AWS_ROLE_ARN. RUSTFS_PROXY names an HTTP proxy. (environment: AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL)",
            valueName: "url"))
    var endpoint: String?

    @Option(
        name: .customLong("s3-region"),
        help: ArgumentHelp("Its region. (environment: AWS_REGION or AWS_DEFAULT_REGION; default: us-east-1)", valueName: "name")
    )
    var region: String?

    @Option(
        name: .customLong("s3-ca-cert"),
        help: ArgumentHelp("Its CA certificates (PEM). (environment: AWS_CA_BUNDLE; default: the system's)", valueName: "file"))
    var authorityFile: String?

    @Flag(name: .customLong("s3-virtual-hosted"), help: "Put the bucket into the host name instead of the path.")
    var isVirtualHosted = false

    package init() {}

    func file(bucket: String, key: String) async throws -> S3File {
        let environment = S3Environment.current
        guard let endpoint = endpoint ?? environment["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"] else {
            throw TransferError(.usage, "An s3:// location needs --s3-endpoint or AWS_ENDPOINT_URL.")
        }
        let url: ServiceURL
        do { url = try ServiceURL(s3Endpoint: endpoint) } catch {
            throw TransferError(.usage, "The S3 endpoint is not valid: it \(error). Use http://host:port or https://host:port.")
        }
        let policy = try environment.outboundPolicy()
        let region = region ?? environment["AWS_REGION", "AWS_DEFAULT_REGION"] ?? "us-east-1"
        let authorityFile = authorityFile ?? environment["AWS_CA_BUNDLE"]
        let client: S3Client
        do {
            let keys = try await environment.keys(for: url, region: region, authorityFile: authorityFile, policy: policy)
            client = try await S3Client(
                url, hostedBucket: isVirtualHosted ? bucket : nil, region: region, keys: keys, authorityFile: authorityFile,
                policy: policy)
        } catch { throw error as? TransferError ?? TransferError(.unreadable, "\(error)") }
        guard !key.isEmpty, let file = try? S3File(client, bucket: bucket, key: key) else {
            throw TransferError(.usage, "The key after s3://\(bucket)/ must have 1 to 1,024 bytes.")
        }
        return file
    }
}
