package import AccessPolicy
package import HTTPServer
import IAM
import Metadata

/// For the console, which knows its callers by sessions of its own.
extension S3Service {
    /// - Parameter isNewest: by the newest state of the cluster, and not just by that of this node. A key of the configuration needs
    ///   neither, and so works without a quorum.
    /// - Returns: nil: there is no such key or session, or it has ended.
    package func credential(accessKey: String, token: String?, isNewest: Bool) async throws(S3Error) -> S3Credential? {
        if isNewest, verifier.credentials.configuredAccount(accessKey: accessKey) == nil {
            do throws(MetadataError) { _ = try await engine.awaitRead(.linearizable) } catch { throw S3Error(error) }
        }
        do throws(S3Error) {
            return try verifier.credentials.credential(
                accessKey: accessKey, token: token, nowMilliseconds: configuration.clock())
        } catch {
            if error.isUnknownCredential || error == .tokenExpired { return nil }
            throw error
        }
    }

    /// Whether policies allow an action on the cluster, which belongs to the root account.
    package func allows(_ action: Action, to credential: S3Credential, in request: HTTPRequest) -> Bool {
        let identity = S3Identity(credential)
        guard let account = verifier.credentials.rootAccount, identity.principal.account == account else { return false }
        let asked = Request(principal: identity.principal, action: action, resource: "*", resourceAccount: account)
        let policies = credential.recorded?.caller.policies ?? Policies()
        return policies.decide(asked, context: context(of: request, by: identity)).isAllowed
    }
}

extension S3Credential {
    /// Of whoever signs with it.
    package var arn: String { S3Identity(self).principal.arn ?? "" }
    /// Nil: the key is no session's.
    package var sessionToken: String? { recorded?.token }
    /// In seconds since 1970; nil: never.
    package var expiresAt: Int? { recorded?.expiresAt }
}
