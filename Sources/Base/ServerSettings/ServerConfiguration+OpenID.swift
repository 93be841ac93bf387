package import Addresses

extension ServerConfiguration {
    /// Identity providers whose users may assume roles.
    package struct OpenID: Sendable, Equatable {
        package struct Provider: Sendable, Equatable {
            package var issuer: ServiceURL
            /// At least one.
            package var clientIDs: [String]
            /// PEM, readable when the configuration was loaded; nil: the system's authorities.
            package var authorityFile: String?
        }

        /// Each has an issuer of its own.
        package var providers: [Provider]
    }
}

/// The `openid` section as read, before the checks that need several keys at once.
struct OpenIDKeys {
    private struct Provider {
        var path: String
        var origin: ConfigurationOrigin
        var issuer: Located<ServiceURL>?
        var clientIDs: [Located<String>]
        var authorityFile: Located<String>?
    }

    private let providers: [Provider]

    init(reading section: ConfigurationSection) {
        providers =
            section.list("providers") { provider in
                Provider(
                    path: provider.path, origin: provider.origin, issuer: provider.required("issuer", .issuer),
                    clientIDs: provider.values("client_ids", .text("client id")),
                    authorityFile: provider.optional("ca_file", .path))
            }?.elements ?? []
    }

    var value: ServerConfiguration.OpenID {
        let usable = providers.compactMap { provider in
            provider.issuer.map { issuer in
                ServerConfiguration.OpenID.Provider(
                    issuer: issuer.value, clientIDs: provider.clientIDs.map(\.value),
                    authorityFile: provider.authorityFile?.value)
            }
        }
        // After a reported problem there are none, so that no later check takes one for another.
        return ServerConfiguration.OpenID(providers: usable.count == providers.count ? usable : [])
    }

    func check(_ reader: ConfigurationReader) {
        reader.checkUnique(providers.compactMap(\.issuer), what: "issuer")
        for provider in providers {
            let key = "\(provider.path).client_ids"
            if provider.clientIDs.isEmpty, !reader.hasError(around: key) {
                reader.report(
                    at: provider.origin, key: key,
                    "is missing: without a client id, tokens issued for any application of the provider would be accepted")
            }
            if let file = provider.authorityFile { reader.checkReadable(file) }
            if let issuer = provider.issuer, !issuer.value.address.host.contains(".") {
                reader.report(
                    .warning, about: issuer,
                    "has a host without a dot: policy conditions cannot refer to this provider's claims")
            }
        }
    }
}

extension ValueType<ServiceURL> {
    static var url: Self { address("URL") { (text) throws(AddressProblem) in try ServiceURL(text) } }

    /// As tokens have it (OpenID Connect Core 1.0, section 2): no query, no fragment.
    static var issuer: Self {
        url.then { (url) throws(ValueProblem) in
            guard !url.target.contains("?") else { throw ValueProblem("is '\(url)', which has a query") }
            return url
        }
    }
}
