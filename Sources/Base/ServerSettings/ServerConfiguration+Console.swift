package import Addresses

extension ServerConfiguration {
    /// The pages for browsers.
    package struct Console: Sendable, Equatable {
        package struct SignIn: Sendable, Equatable {
            /// One of `OpenID.providers`, which has this client.
            package var issuer: ServiceURL
            package var clientID: String
            package var clientSecret: String?
            package var scopes: [String]
            /// ARNs; at least one.
            package var roles: [String]
        }

        package var isEnabled: Bool
        /// `nil`: that of the administration endpoint.
        package var address: NetworkAddress?
        /// Scheme and authority of shared links; `nil`: the host that the browser names, and the port of the S3 endpoint.
        package var s3URL: String?
        package var openID: SignIn?
    }
}

/// The `console` section as read, before the checks that need several keys at once.
struct ConsoleKeys {
    private struct SignIn {
        var issuer: Located<ServiceURL>?
        var clientID: Located<String>?
        var secretFile: Located<CredentialFile>?
        var scopes: [Located<String>]
        var roles: [Located<String>]
    }

    let address: Located<NetworkAddress>?
    private let isEnabled: Located<Bool>
    private let s3URL: Located<String>?
    private let openID: SignIn?

    init(reading section: ConfigurationSection) {
        isEnabled = section.value("enabled", .truth, default: true, environment: "RUSTFS_CONSOLE_ENABLED")
        address = section.optional("address", .listenAddress, environment: "RUSTFS_CONSOLE_ADDRESS", flag: "--console-address")
        s3URL = section.optional("s3_url", .origin, environment: "RUSTFS_CONSOLE_S3_URL")
        openID = section.optionalSection("openid") { openID in
            SignIn(
                issuer: openID.required("issuer", .issuer), clientID: openID.required("client_id", .text("client id")),
                secretFile: openID.optional("client_secret_file", .file(CredentialFile.secretKey)),
                scopes: openID.values("scopes", .text("scope")), roles: openID.values("roles", .roleARN))
        }
    }

    var value: ServerConfiguration.Console {
        ServerConfiguration.Console(
            isEnabled: isEnabled.value, address: address?.value, s3URL: s3URL?.value,
            openID: openID.flatMap { keys in
                guard let issuer = keys.issuer, let clientID = keys.clientID else { return nil }
                return .init(
                    issuer: issuer.value, clientID: clientID.value, clientSecret: keys.secretFile?.value.secret,
                    scopes: keys.scopes.map(\.value), roles: keys.roles.map(\.value))
            })
    }

    func check(_ reader: ConfigurationReader, providers: [ServerConfiguration.OpenID.Provider]) {
        guard let openID, let issuer = openID.issuer, let client = openID.clientID else { return }
        if openID.roles.isEmpty, !reader.hasError(around: "console.openid.roles") {
            reader.report(
                at: issuer.origin, key: "console.openid.roles", "is missing: users who sign in must assume one of these roles")
        }
        guard !reader.hasError(around: "openid") else { return }
        guard let provider = providers.first(where: { $0.issuer == issuer.value }) else {
            return reader.report(about: issuer, "is not listed in openid.providers")
        }
        if !provider.clientIDs.contains(client.value) {
            reader.report(about: client, "is not among the client_ids of that provider")
        }
    }
}

extension ValueType<String> {
    fileprivate static var origin: Self {
        text("URL") { (text) throws(ValueProblem) in
            guard text.wholeMatch(of: #/https?://[A-Za-z0-9._:\[\]-]+/?/#) == nil else { return }
            if text.contains("@") { throw ValueProblem("\(AddressProblem.credentials)") }
            throw ValueProblem("is '\(text)'; it must look like https://s3.example.com:9000, without a path")
        }
    }

    fileprivate static var roleARN: Self {
        text("ARN") { (text) throws(ValueProblem) in
            guard text.wholeMatch(of: #/arn:aws:iam::[0-9]{12}:role/.+/#) == nil else { return }
            throw ValueProblem("is '\(text)'; it must look like arn:aws:iam::440926531668:role/staff")
        }
    }
}
