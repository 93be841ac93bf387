import Addresses
import Authorization
import IAM
import Logging
import OpenID
import ServerSettings

/// Has the tokens of AssumeRoleWithWebIdentity verified by the providers of the configuration.
struct WebIdentities: WebIdentityVerifier {
    private let verifier: OpenIDVerifier
    let issuers: [String]

    init(_ configuration: ServerConfiguration.OpenID, logger: Logger) {
        verifier = OpenIDVerifier(configuration.providers.map(OpenIDProvider.init), logger: logger)
        issuers = configuration.providers.map(\.issuer.name)
    }

    func identity(token: String, nowMilliseconds: UInt64) async throws(IAMError) -> WebIdentity {
        do throws(OpenIDError) {
            let identity = try await verifier.verify(token, secondsSince1970: Int(nowMilliseconds / 1000))
            return WebIdentity(
                provider: identity.provider, subject: identity.subject, audience: identity.audience, claims: identity.claims)
        } catch {
            let code =
                switch error {
                case .expired: "ExpiredTokenException"
                // Clients repeat a request that ends so.
                case .unreachableProvider: "IDPCommunicationError"
                default: "InvalidIdentityToken"
                }
            throw IAMError(code, 400, error.description)
        }
    }
}

extension OpenIDProvider {
    init(_ provider: ServerConfiguration.OpenID.Provider) {
        self.init(issuer: provider.issuer, clientIDs: Set(provider.clientIDs), authorityFile: provider.authorityFile)
    }
}
