import Addresses
import Logging

/// The keys of one provider: fetched when a token needs them, and kept.
actor ProviderKeys {
    /// Then the provider is asked again: it may have withdrawn a key.
    private static let lifetime = Duration.seconds(3600)
    /// Known keys go on for so long until the next try, when the provider does not answer.
    private static let extensionTime = Duration.seconds(60)
    /// Between two fetches, however many unknown keys strangers name.
    private static let pause = Duration.seconds(10)

    private let provider: OpenIDProvider
    private let documents: any DocumentSource
    private let uptime: @Sendable () -> ContinuousClock.Instant
    private let logger: Logger

    private var keys: [JSONWebKey] = []
    private var discovery: JSONObject?
    /// Of the last fetch.
    private var failure: OpenIDError?
    private var staleAt: ContinuousClock.Instant?
    private var nextFetchAt: ContinuousClock.Instant?
    /// The fetch that all wait for who need one.
    private var fetching: Task<Void, Never>?

    init(
        _ provider: OpenIDProvider, _ documents: any DocumentSource, uptime: @escaping @Sendable () -> ContinuousClock.Instant,
        logger: Logger
    ) {
        self.provider = provider
        self.documents = documents
        self.uptime = uptime
        self.logger = logger
    }

    func key(of token: IDToken) async throws(OpenIDError) -> JSONWebKey {
        if let key = known(token), let staleAt, uptime() < staleAt { return key }
        await renew()
        if let key = known(token) { return key }
        throw failure ?? .unknownKey(token.keyID)
    }

    /// - Parameter name: in the provider's configuration, such as `token_endpoint`.
    func endpoint(_ name: String) async throws(OpenIDError) -> ServiceURL {
        if discovery == nil || staleAt.map({ uptime() >= $0 }) == true { await renew() }
        if discovery == nil, let failure { throw failure }
        do throws(DocumentProblem) {
            guard let address = discovery?.text(name) else { throw DocumentProblem("its configuration has no \(name)") }
            return try url(address)
        } catch { throw .unreachableProvider(issuer: provider.issuer.description, reason: error.description) }
    }

    private func renew() async {
        if fetching == nil, nextFetchAt.map({ uptime() >= $0 }) ?? true { fetching = Task { await fetch() } }
        await fetching?.value
    }

    private func known(_ token: IDToken) -> JSONWebKey? { keys.first { $0.isNamed(by: token) } }

    private func fetch() async {
        do throws(DocumentProblem) {
            keys = try await newKeys()
            failure = nil
            staleAt = uptime() + Self.lifetime
        } catch {
            failure = .unreachableProvider(issuer: provider.issuer.description, reason: error.description)
            staleAt = uptime() + Self.extensionTime
            logger.warning(
                "Failed to fetch the keys of an identity provider",
                metadata: ["issuer": "\(provider.issuer)", "reason": "\(error)", "known-keys": "\(keys.count)"])
        }
        nextFetchAt = uptime() + Self.pause
        fetching = nil
    }

    /// By OpenID Connect Discovery 1.0, section 4.
    private func newKeys() async throws(DocumentProblem) -> [JSONWebKey] {
        let issuer = provider.issuer.description
        let base = issuer.hasSuffix("/") ? String(issuer.dropLast()) : issuer
        guard let discovery = JSONObject(try await document("\(base)/.well-known/openid-configuration")) else {
            throw DocumentProblem("its configuration is not a JSON object")
        }
        guard discovery.text("issuer") == issuer else {
            throw DocumentProblem("its configuration has a missing or different issuer")
        }
        guard let address = discovery.text("jwks_uri") else { throw DocumentProblem("its configuration has no jwks_uri") }
        guard let keys = JSONWebKey.all(in: try await document(address)) else {
            throw DocumentProblem("\(address) returned no key set, or one that is too large")
        }
        self.discovery = discovery
        return keys
    }

    private func document(_ address: String) async throws(DocumentProblem) -> [UInt8] {
        try await documents.document(at: try url(address), authorityFile: provider.authorityFile)
    }

    private func url(_ address: String) throws(DocumentProblem) -> ServiceURL {
        let url: ServiceURL
        do throws(AddressProblem) { url = try ServiceURL(address) } catch {
            throw DocumentProblem("\(address) \(error)".hidingCredentials(of: [address]))
        }
        guard url.isSecure || !provider.issuer.isSecure else { throw DocumentProblem("\(address) is not encrypted") }
        return url
    }
}
