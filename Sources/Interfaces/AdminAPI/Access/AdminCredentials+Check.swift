import HTTP1Server
import NIOHTTP1

extension AdminCredentials {
    /// Lets the request in, or says why not (RFC 6750, section 3: `Bearer`).
    func check(_ request: HTTPRequest) async throws(AdminError) -> AdminCaller {
        if acceptsCertificates, let subject = request.peerCertificate { return .certificate(subject) }
        guard token != nil || acceptsCertificates else { return try await checkLocal(request) }
        let fields = request.headers["Authorization"]
        guard let token, fields.count == 1, let given = Self.bearer(fields[0]) else { throw unauthorized(nil) }
        switch await token() {
        case .success(let expected) where Self.isEqual(given, expected): return .token
        case .success: throw unauthorized("error=\"invalid_token\"")
        case .failure:
            throw AdminError(
                .serviceUnavailable, "CredentialsUnavailable",
                "This node cannot read its admin token (admin.token_file), so it rejects all callers. See its log for the cause."
            )
        }
    }

    /// Whether the request has a certificate or either token.
    func areShown(by request: HTTPRequest) async -> Bool {
        if acceptsCertificates, request.peerCertificate != nil { return true }
        let fields = request.headers["Authorization"]
        guard fields.count == 1, let given = Self.bearer(fields[0]) else { return false }
        for case let source? in [metricsToken, token] {
            if case .success(let expected) = await source(), Self.isEqual(given, expected) { return true }
        }
        return false
    }

    /// Whether the caller may administer the node without showing anything.
    func areNeedless(for request: HTTPRequest) async -> Bool {
        guard token == nil, !acceptsCertificates else { return false }
        return (try? await checkLocal(request)) != nil
    }

    private func unauthorized(_ detail: String?) -> AdminError {
        let ways = [
            token != nil ? "the token from admin.token or admin.token_file (Authorization: Bearer …)" : nil,
            acceptsCertificates ? "a client certificate signed by a CA in admin.tls.client_ca_file" : nil,
        ]
        let challenge = "Bearer realm=\"rustfs-metadata\"" + (detail.map { ", \($0)" } ?? "")
        let what =
            detail == nil
            ? "This request requires" : "The token is wrong or no longer valid on this node. This request requires"
        return AdminError(
            .unauthorized, "Unauthorized", "\(what) \(ways.compactMap { $0 }.joined(separator: ", or ")).",
            headers: ["WWW-Authenticate": challenge])
    }

    /// A caller on a loopback address may be any user of this machine, a web page in a browser, or the visitor of a proxy.
    private func checkLocal(_ request: HTTPRequest) async throws(AdminError) -> AdminCaller {
        guard isLoopback else {
            throw AdminError(
                .forbidden, "AccessDisabled",
                "This operation is disabled because no credentials are configured and other machines can reach the admin address: set admin.token_file (or admin.token), or admin.tls.client_ca_file."
            )
        }
        if let refusal = hosts.refusal(of: request) { throw refusal }
        guard let peer = await localPeer(request) else {
            throw Self.stranger("The node cannot find the caller's socket in /proc/self/net. Connect to it directly")
        }
        guard peer.isOperator else {
            throw Self.stranger(
                "This request comes from user \(peer.user). Run the command as one of them, for example with sudo")
        }
        if let sign = peer.signOfProxy(in: request) {
            throw Self.stranger("This request seems to come through a proxy, because it uses \(sign). Connect directly")
        }
        return .local
    }

    private static func stranger(_ reason: String) -> AdminError {
        AdminError(
            .forbidden, "CredentialsRequired",
            "Without an admin token, only the server's own user and root may administer this node. \(reason), or set admin.token_file and send that token."
        )
    }

    /// The scheme's name is in any case (RFC 9110, section 11.1).
    static func bearer(_ field: String) -> [UInt8]? {
        let parts = field.split(separator: " ", maxSplits: 1)
        guard parts.count == 2, parts[0].lowercased() == "bearer" else { return nil }
        return Array(parts[1].utf8)
    }

    /// Takes as long whatever the tokens have in common; only the length of the given one shows.
    private static func isEqual(_ given: [UInt8], _ expected: [UInt8]) -> Bool {
        guard !expected.isEmpty else { return false }
        var difference = given.count ^ expected.count
        for place in given.indices { difference |= Int(given[place] ^ expected[place % expected.count]) }
        return difference == 0
    }
}
