extension ClusterConfiguration {
    /// A join token, and the way to a node of the cluster that issued it.
    public struct Invitation: Sendable {
        /// What a new node sends to a member. It contains the token, so keep it secret.
        public struct Request: Codable, Sendable {
            /// Nil over HTTP, where it is a header.
            var token: String?
            var address: String
            var incarnation: String
            var supportedVersion: UInt32
            var site: String?
            var zone: String?
            var id: UInt64?
            var clusterId: String?
        }

        /// What the member sends back.
        public struct Answer: Codable, Sendable {
            var id: UInt64
            var clusterId: String
            var role: String
            var site: String
            var members: [Node]
        }

        enum Route: Sendable {
            case server(url: String, tokenFile: String, authorityFile: String?)
            case call(token: String, @Sendable (Request) async throws -> Answer)
        }

        /// How long to keep trying while the cluster is unavailable, or `nil` to try until the task is cancelled.
        public var timeout: Duration? = .seconds(60)
        let route: Route

        /// Joins through a `rustfs-metadata` server.
        ///
        /// - Parameters:
        ///   - url: The server's admin address, such as `https://admin.example.com:9100`.
        ///   - tokenFile: A file that contains the token.
        ///   - authorityFile: A PEM file with the certificate authorities to trust instead of the system's.
        public init(url: String, tokenFile: String, authorityFile: String? = nil) {
            route = .server(url: url, tokenFile: tokenFile, authorityFile: authorityFile)
        }

        /// Joins through another engine, in this process or behind your own protocol.
        ///
        /// - Parameters:
        ///   - token: From ``ReplicatedMetadataEngine/createJoinToken(role:site:lifetime:nodeCountMax:)``.
        ///   - send: Passes the request to ``ReplicatedMetadataEngine/admit(_:)`` on any member. It is called again after any
        ///     error, except for a ``MetadataError`` that refuses the node.
        public init(token: String, send: @escaping @Sendable (Request) async throws -> Answer) {
            route = .call(token: token, send)
        }
    }
}
