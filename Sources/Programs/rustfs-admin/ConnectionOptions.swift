import Addresses
import ArgumentParser
import Foundation
import NIOSSL
import SavedFiles

/// Whom to ask and as whom, and how answers are shown.
struct ConnectionOptions: ParsableArguments {
    enum Output: String, ExpressibleByArgument, CaseIterable { case table, json }

    private static let endpointDefault = "http://127.0.0.1:9100"

    @Option(
        help: ArgumentHelp(
            "Admin address of a node. If repeated, the first node that responds is used. (environment: RUSTFS_ADMIN_ENDPOINT, separated by commas; default: \(endpointDefault))",
            valueName: "url"))
    var endpoint: [String] = []

    @Option(
        help: ArgumentHelp(
            "File that contains the admin token. (environment: RUSTFS_ADMIN_TOKEN, which is the token itself, or RUSTFS_ADMIN_TOKEN_FILE)",
            valueName: "file"))
    var tokenFile: String?

    @Option(
        help: ArgumentHelp(
            "CA certificates for verifying the nodes' certificates (PEM). (environment: RUSTFS_ADMIN_CA_CERT; default: the system's)",
            valueName: "file"))
    var caCert: String?

    @Option(help: ArgumentHelp("Client certificate (PEM), instead of a token.", valueName: "file"))
    var clientCert: String?

    @Option(help: ArgumentHelp("Private key of the client certificate (PEM).", valueName: "file"))
    var clientKey: String?

    @Option(help: ArgumentHelp("Output format: table or json.", valueName: "format"))
    var output = Output.table

    @Option(
        help: ArgumentHelp(
            "How long to wait, like 30s or 5m. A plain number counts seconds. (default: 1m; 1h to add, replace or deeply verify nodes, and to switch or promote sites; 1d for snapshots, rewinds, comparisons of mirrors and work on outside stores)",
            valueName: "duration"), transform: DurationArgument.seconds)
    var timeout: Int?

    mutating func validate() throws {
        if let timeout, !(1...86_400).contains(timeout) {
            throw ValidationError("--timeout must be between 1 and 86400 seconds.")
        }
        if (clientCert == nil) != (clientKey == nil) {
            throw ValidationError("--client-cert and --client-key must be used together.")
        }
    }

    /// - Throws: `AdminFailure`.
    func client() throws(AdminFailure) -> AdminClient {
        var texts = endpoint
        if texts.isEmpty, let variable = ProcessInfo.processInfo.environment["RUSTFS_ADMIN_ENDPOINT"] {
            texts = variable.split(separator: ",").map(String.init)
            // A comma in a password must not turn its start into an endpoint, which an error would show.
            if variable.contains("@") { texts = [variable] }
        }
        if texts.isEmpty { texts = [Self.endpointDefault] }
        var endpoints: [Endpoint] = []
        for text in texts { endpoints.append(try Endpoint(text)) }
        return AdminClient(
            endpoints: endpoints, token: try token(), tls: endpoints.contains(where: \.isSecure) ? try tlsConfiguration() : nil)
    }

    private func token() throws(AdminFailure) -> String? {
        let environment = ProcessInfo.processInfo.environment
        var text = tokenFile == nil ? environment["RUSTFS_ADMIN_TOKEN"] : nil
        if text == nil, let file = tokenFile ?? environment["RUSTFS_ADMIN_TOKEN_FILE"] {
            text = try LocalFile.text(file)
        }
        guard let token = text?.trimmingCharacters(in: .whitespacesAndNewlines) else { return nil }
        // Anything else could not stand in a header field.
        guard !token.isEmpty, token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw .usage("The token is empty or contains invalid characters.")
        }
        return token
    }

    private func tlsConfiguration() throws(AdminFailure) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        let caCert = caCert ?? ProcessInfo.processInfo.environment["RUSTFS_ADMIN_CA_CERT"]
        do {
            if let caCert { configuration.trustRoots = .certificates(try LocalFile.load(caCert, PEMFile.certificates)) }
            if let clientCert, let clientKey {
                configuration.certificateChain = try LocalFile.load(clientCert, PEMFile.certificates).map { .certificate($0) }
                configuration.privateKey = .privateKey(try LocalFile.load(clientKey, PEMFile.privateKey))
            }
            // Finds a key that does not fit its certificate now, and not at the first connection.
            if clientKey != nil { _ = try NIOSSLContext(configuration: configuration) }
            return configuration
        } catch {
            let files = [caCert, clientCert, clientKey].compactMap { $0 }.joined(separator: ", ")
            throw error as? AdminFailure ?? .unreadableFile("The private key does not match the certificate (\(files)).")
        }
    }
}

/// The administration address of a node.
struct Endpoint: Sendable, CustomStringConvertible {
    let isSecure: Bool
    let address: NetworkAddress

    /// `http://host:port`, `https://host:port`, or `host:port`.
    init(_ text: String) throws(AdminFailure) {
        var text = text.trimmingCharacters(in: .whitespaces)
        guard !text.contains("@") else {
            throw .usage("A URL that \(AddressProblem.credentials) is not a valid endpoint; pass the token with --token-file.")
        }
        if !text.contains("://") { text = "http://\(text)" }
        guard let url = URLComponents(string: text), let scheme = url.scheme?.lowercased(), ["http", "https"].contains(scheme),
            var host = url.host, !host.isEmpty, url.path.isEmpty || url.path == "/", url.query == nil
        else {
            throw .usage(
                "'\(text)' is not a valid endpoint; use http://host:port or https://host:port.".hidingCredentials(of: [text]))
        }
        // An IPv6 address stands in brackets.
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        let port = url.port ?? 9100
        guard (1...65_535).contains(port) else { throw .usage("The port in '\(text)' must be between 1 and 65535.") }
        isSecure = scheme == "https"
        address = NetworkAddress(host: host, port: port)
    }

    var description: String { "\(isSecure ? "https" : "http")://\(address)" }
}

extension ConnectionOptions.Output {
    /// Writes the document for programs, or the lines for people.
    func show(json: @autoclosure () -> [UInt8], lines: @autoclosure () -> [String]) {
        switch self {
        case .json: Console.write(bytes: json())
        case .table: for line in lines() { Console.write(line) }
        }
    }
}
