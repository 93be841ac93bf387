package import OpenID

/// What the console must know of its node.
package struct ConsoleSettings: Sendable {
    /// Of the file system with the data.
    package struct Disk: Encodable, Sendable {
        var totalBytes: UInt64
        var availableBytes: UInt64

        package init(totalBytes: UInt64, availableBytes: UInt64) {
            (self.totalBytes, self.availableBytes) = (totalBytes, availableBytes)
        }
    }

    /// The address is that of the administration endpoint, which gets all other paths.
    package var sharesAddress = true
    /// Access keys whose secrets are public, where others than this machine reach the console.
    package var barredKeys: Set<String> = []
    /// The ARNs that notifications of buckets may name.
    package var webhooks: [String] = []
    /// Whoever signs in by the provider assumes the first of the roles (ARNs) that trusts them.
    package var openID: (client: OpenIDClient, roles: [String])?
    /// Where others reach the S3 endpoint. `{host}` stands for the name by which the browser knows this node.
    let s3URL: @Sendable () -> String
    let disk: @Sendable () async -> Disk?

    package init(s3URL: @escaping @Sendable () -> String, disk: @escaping @Sendable () async -> Disk?) {
        (self.s3URL, self.disk) = (s3URL, disk)
    }
}
