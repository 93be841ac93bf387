import AccessPolicy
import Crypto
package import Engines
import IAM
import MetadataState
import Synchronization
import TextFormats

/// Users, keys, policies and roles, as the newest state of this node has them.
package final class IAMStore<Engine: ObjectEngine>: Sendable {
    let engine: Engine
    let accounts: S3CredentialStore
    let sealer: SecretSealer
    let webIdentities: (any WebIdentityVerifier)?
    private let policies = PolicyCache()
    private let known = Mutex(KnownCredentials())
    /// Whoever changes records: changes of one node would only refuse each other.
    let turn = AsyncLock()

    /// - Parameters:
    ///   - accounts: those of the configuration, to which all else belongs.
    ///   - webIdentities: nil: no identity provider is trusted.
    package init(
        engine: Engine, accounts: S3CredentialStore, sealer: SecretSealer, webIdentities: (any WebIdentityVerifier)? = nil
    ) {
        self.engine = engine
        self.accounts = accounts
        self.sealer = sealer
        self.webIdentities = webIdentities
    }

    func directory(_ records: AccessRecords) -> IAMDirectory {
        let owners = accounts.owners
        return IAMDirectory(records, cache: policies, canonicalID: { owners[$0]?.canonicalID })
    }
}

extension AccessRecords: IAMRecords {}

/// What keys mean in one version of the access records.
private struct KnownCredentials {
    private static let countMax = 16_384
    /// Of session tokens. What a session's policies take in memory grows with its token.
    private static let tokenByteCountMax = 4 << 20

    private var stateID: UInt64 = 0
    private var version: CommitPosition?
    private var credentials: [String: S3Credential] = [:]
    private var tokenByteCount = 0

    func of(_ records: AccessRecords) -> [String: S3Credential] {
        stateID == records.stateID && version == records.version ? credentials : [:]
    }

    mutating func add(_ credential: S3Credential, in records: AccessRecords) {
        let isFull = credentials.count >= Self.countMax || tokenByteCount >= Self.tokenByteCountMax
        if isFull || stateID != records.stateID || version != records.version {
            self = KnownCredentials()
            (stateID, version) = (records.stateID, records.version)
        }
        credentials[credential.accessKey] = credential
        tokenByteCount += credential.recorded?.token?.utf8.count ?? 0
    }
}

extension IAMStore: RecordedCredentials {
    package func credential(
        accessKey: String, token: String?, nowMilliseconds: UInt64
    ) throws(S3Error) -> S3Credential? {
        let records = engine.accessRecords
        guard let version = records.version else { return nil }
        let now = Int(nowMilliseconds / 1000)
        var credential = known.withLock { $0.of(records)[accessKey] }
        if credential == nil || credential?.recorded?.token != token {
            credential =
                if let token { try session(token, accessKey: accessKey, in: records, version, now: now) } else {
                    try lastingKey(accessKey, in: records, version)
                }
            guard let credential else { return nil }
            known.withLock { $0.add(credential, in: records) }
        }
        if let expiry = credential?.recorded?.expiresAt, expiry <= now {
            if token != nil { throw .tokenExpired }
            return nil
        }
        return credential
    }

    private func lastingKey(
        _ accessKey: String, in records: AccessRecords, _ version: CommitPosition
    ) throws(S3Error) -> S3Credential? {
        guard let found = try answering({ () throws(IAMError) in try directory(records).credentials(accessKeyID: accessKey) }),
            found.isActive
        else { return nil }
        // A secret that does not open was sealed before `resetSealingKey`.
        guard let key = try sealer.key(in: records),
            let secret = SecretSealer.open(found.sealedSecret, with: key, boundTo: accessKey)
        else { return nil }
        return credential(
            accessKey,
            RecordedCaller(
                found.caller, secretKey: String(decoding: secret, as: UTF8.self), version: version, token: nil,
                expiresAt: found.expiresAt))
    }

    private func session(
        _ token: String, accessKey: String, in records: AccessRecords, _ version: CommitPosition, now: Int
    ) throws(S3Error) -> S3Credential? {
        guard token.utf8.count <= Session.byteCountMax * 2, let sealed = Base64.decode(token.utf8),
            let key = try sealer.key(in: records),
            let bytes = SecretSealer.open(sealed, with: key, boundTo: SecretSealer.sessionContext)
        else { throw .tokenInvalid }
        let (session, caller) = try answering { () throws(IAMError) in
            let session = try Session.decode(bytes)
            return (session, try directory(records).caller(session, now: now))
        }
        guard session.accessKeyID == accessKey else { throw .tokenInvalid }
        return credential(
            accessKey,
            RecordedCaller(
                caller, secretKey: session.secretAccessKey, version: version, token: token, expiresAt: session.expiresAt))
    }

    private func credential(_ accessKey: String, _ recorded: RecordedCaller) -> S3Credential? {
        guard let owner = recorded.caller.principal.account.flatMap({ accounts.owners[$0] }) else { return nil }
        var credential = S3Credential(accessKey: accessKey, secretKey: recorded.secretKey, owner: owner)
        credential.recorded = recorded
        return credential
    }

    private func answering<Value>(_ body: () throws(IAMError) -> Value) throws(S3Error) -> Value {
        do throws(IAMError) { return try body() } catch {
            switch error {
            case .expiredToken: throw .tokenExpired
            case .invalidToken: throw .tokenInvalid
            default: throw .internalError(because: error.cause ?? error.message)
            }
        }
    }
}

extension SecretSealer {
    static var sessionContext: String { "session" }
}

extension S3Error {
    static let tokenExpired = S3Error("ExpiredToken", .badRequest, "The provided token has expired.")
}
