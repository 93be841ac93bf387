package import Addresses
import Engines
import NIOHTTP1
import Synchronization
import TextFormats
import WebRequests

/// Temporary keys of a role, which STS gives for the token in a file (AssumeRoleWithWebIdentity).
package final class WebIdentity: Sendable {
    package struct Role: Sendable {
        let arn: String
        let sessionName: String
        /// Read for each exchange, because Kubernetes replaces it.
        let tokenFile: String
        let service: ServiceURL
        let authorityFile: String?
        let policy: OutboundPolicy

        package init(
            arn: String, sessionName: String, tokenFile: String, service: ServiceURL, authorityFile: String?,
            policy: OutboundPolicy
        ) {
            (self.arn, self.sessionName, self.tokenFile) = (arn, sessionName, tokenFile)
            (self.service, self.authorityFile, self.policy) = (service, authorityFile, policy)
        }
    }

    private struct Session {
        let credentials: ClientKeys.Credentials
        let start: ContinuousClock.Instant
        let end: ContinuousClock.Instant
        /// Halfway, so that an outage of STS has the other half to pass.
        var renewal: ContinuousClock.Instant
    }

    /// Between exchanges while the keys have not expired, so that neither an outage nor a missing permission floods STS.
    private static let pause = Duration.seconds(10)

    private let role: Role
    private let session: Mutex<Session>

    package init(_ role: Role) async throws {
        self.role = role
        session = Mutex(try await retrying { try await Self.assume(role) })
    }

    var credentials: ClientKeys.Credentials { session.withLock { $0.credentials } }

    /// As `ClientKeys.signing`.
    func signing<Value>(mayRepeat: Bool, _ request: (ClientKeys.Credentials) async throws -> Value) async throws -> Value {
        let (isDue, hasExpired) = session.withLock { session in
            guard session.renewal <= .now else { return (false, false) }
            session.renewal = min(.now + Self.pause, session.end)
            return (true, session.end <= .now)
        }
        if isDue { do { try await renew() } catch { if hasExpired { throw error } } }
        let used = session.withLock { $0 }
        do { return try await request(used.credentials) } catch let failure as S3Failure {
            // The server's clock may be ahead, or it has lost the session. The answer to a HEAD has no code that would say so.
            let isRefusal =
                OutsideStoreError(failure, readsKey: false).kind == .denied || failure.status == 400 && failure.code.isEmpty
            guard isRefusal, failure.code == "ExpiredToken" || used.start + Self.pause <= .now else { throw failure }
            if credentials == used.credentials {
                do { try await renew() } catch { throw failure.code == "ExpiredToken" ? error : failure }
            }
            guard mayRepeat else { throw failure.asTransient }
            return try await request(credentials)
        }
    }

    /// Fails as transient: a transfer that is under way should wait for STS, or for a new token in the file.
    private func renew() async throws(S3Failure) {
        do {
            let new = try await Self.assume(role)
            session.withLock { $0 = new }
        } catch { throw S3Failure(error.description, kind: .unreachable) }
    }

    private static func assume(_ role: Role) async throws(S3Failure) -> Session {
        let token = try await ClientKeys.read(.file(role.tokenFile), noun: "token")
        func failure(_ reason: String, isTransient: Bool) -> S3Failure {
            let text = "the role \(role.arn) cannot be assumed: \(reason.replacing(token, with: "…"))"
            return S3Failure(text.printable, kind: isTransient ? .unreachable : .unusable)
        }
        var request = WebRequest(role.service)
        (request.authorityFile, request.policy, request.secondsMax) = (role.authorityFile, role.policy, 20)
        request.headers = [("Content-Type", "application/x-www-form-urlencoded")]
        let form: [String: String?] = [
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": role.arn,
            "RoleSessionName": role.sessionName, "WebIdentityToken": token,
        ]
        request.body = Array(S3Client.encoded(form).utf8)
        let answer: WebRequest.Answer
        do { answer = try await request.send() } catch { throw failure("\(role.service): \(error)", isTransient: true) }
        guard answer.status == 200 else {
            // Before the message is shortened, which could leave a part of the token.
            let body = Array(answer.body.text.replacing(token, with: "…").utf8)
            let refusal = S3Failure(server: "\(role.service)", status: UInt(answer.status), headers: [:], body: body)
            throw failure(refusal.description, isTransient: refusal.isTransient || refusal.code == "IDPCommunicationError")
        }
        let keys = XMLElement(answer: answer.body)?.child("AssumeRoleWithWebIdentityResult")?.child("Credentials")
        guard let access = keys?.value("AccessKeyId"), let secret = keys?.value("SecretAccessKey"),
            let sessionToken = keys?.value("SessionToken"), [access, secret, sessionToken].allSatisfy(ClientKeys.isKey)
        else { throw failure("the response of \(role.service) has no keys; is this an STS endpoint?", isTransient: false) }
        // Without a usable date, it is the shortest session that AWS gives.
        let now = LocalEngineConfiguration.systemClock()
        let expiry = keys?.value("Expiration").flatMap { ISODate.milliseconds($0) } ?? 0
        let life = expiry > now ? Duration.milliseconds(expiry - now) : .seconds(900)
        return Session(
            credentials: .init(access: access, secret: secret, token: sessionToken), start: .now, end: .now + life,
            renewal: .now + life / 2)
    }
}
