package import Addresses
import Glibc
import TextFormats

extension ServerConfiguration.Replication {
    /// Where an empty node asks for its id.
    package struct Invitation: Sendable, Equatable {
        package var url: ServiceURL
        package var tokenFile: String
        /// PEM; nil: the system's authorities.
        package var authorityFile: String?
    }
}

/// The keys of `metadata.replication` for a node that joins by token, as read.
struct JoinKeys {
    private static let urlNames = (variable: "RUSTFS_JOIN_URL", flag: "--join")
    private static let tokenNames = (variable: "RUSTFS_JOIN_TOKEN_FILE", flag: "--token-file")

    let url: Located<ServiceURL>?
    let address: Located<NetworkAddress>?
    /// The node gets its id and its peers from the cluster, and not from `node_id` and `nodes`.
    let isUsed: Bool
    private let tokenFile: Located<String>?
    private let authorityFile: Located<String>?
    private let hasJoined: Bool
    private let path: String

    init(reading section: ConfigurationSection, dataDirectory: String) {
        path = section.path
        url = section.optional("join_url", .s3Endpoint, environment: Self.urlNames.variable, flag: Self.urlNames.flag)
        tokenFile = section.optional(
            "join_token_file", .path, environment: Self.tokenNames.variable, flag: Self.tokenNames.flag)
        authorityFile = section.optional("join_ca_file", .path, environment: "RUSTFS_JOIN_CA_FILE", flag: "--join-ca-file")
        address = section.optional(
            "advertise_address", .peerAddress, environment: "RUSTFS_ADVERTISE_ADDRESS", flag: "--advertise-address")
        let isRecorded = Self.hasJoined(dataDirectory)
        hasJoined = isRecorded
        isUsed =
            section.has("join_url") || section.has("join_token_file") || Self.isRequested(section)
            || isRecorded && !section.has("nodes")
    }

    /// By an option or a variable, which need no file.
    static func isRequested(_ section: ConfigurationSection) -> Bool {
        [urlNames, tokenNames].contains { !section.overrides(environment: $0.variable, flag: $0.flag).isEmpty }
    }

    /// See docs/formats/join.md.
    static func hasJoined(_ dataDirectory: String) -> Bool { unsafe access("\(dataDirectory)/JOIN", F_OK) == 0 }

    var invitation: ServerConfiguration.Replication.Invitation? {
        guard let url, let tokenFile else { return nil }
        return .init(url: url.value, tokenFile: tokenFile.value, authorityFile: authorityFile?.value)
    }

    /// - Returns: nil: the directory knows it, or it is missing.
    func advertisedAddress(listeningAt listen: NetworkAddress?) -> NetworkAddress? {
        if let address { return address.value }
        guard isUsed, !hasJoined, let listen, Self.isReachable(listen) else { return nil }
        return listen
    }

    private static func isReachable(_ address: NetworkAddress) -> Bool {
        address.port != 0 && address.host != "0.0.0.0" && address.host != "::"
    }

    func check(_ reader: ConfigurationReader, listeningAt listen: NetworkAddress?) {
        if let address, !isUsed {
            reader.report(about: address, "is only for a node that joins by token; this node's address is in \(path).nodes")
        } else if let address, !Self.isReachable(address.value) {
            reader.report(about: address, "is \(address.value), which other nodes cannot connect to")
        }
        let files = [tokenFile, authorityFile].compactMap { $0 }
        guard let url else {
            for file in files where !reader.hasError(at: "\(path).join_url") {
                reader.report(about: file, "requires \(path).join_url (--join)")
            }
            return
        }
        if tokenFile == nil { reader.report(about: url, "requires \(path).join_token_file (--token-file)") }
        if let authorityFile, !url.value.isSecure { reader.report(about: authorityFile, "requires an https:// URL to join") }
        // A member starts without them.
        guard !hasJoined else { return }
        for file in files { reader.checkReadable(file) }
        if advertisedAddress(listeningAt: listen) == nil, !reader.hasError(at: "\(path).advertise_address") {
            reader.report(
                about: url, "requires \(path).advertise_address (--advertise-address), where the other nodes reach this one")
        }
        if !url.value.isSecure, !url.value.address.isLoopback {
            reader.report(.warning, about: url, "is not encrypted, so the token can be read on the network")
        }
    }
}

extension ValueType<String> {
    /// Of a site or a zone.
    static var placeName: Self {
        text("name") { (text) throws(ValueProblem) in
            guard PlaceName.isValid(text) else { throw ValueProblem("is '\(text)'; it must have \(PlaceName.rule)") }
        }
    }
}
