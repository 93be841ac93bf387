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
    /// What keys meant when they were last used.
    private let known = Mutex(FairCache<String, KnownCredential>(byteCountMax: 32 << 20))
    private let budget = PolicyBudget(byteCountMax: 96 << 20)
    let workers = AccountWorkers()
    let accountByteCountMax: Int

    /// - Parameters:
    ///   - accounts: those of the configuration, to which all else belongs.
    ///   - webIdentities: nil: no identity provider is trusted.
    package init(
        engine: Engine, accounts: S3CredentialStore, sealer: SecretSealer, webIdentities: (any WebIdentityVerifier)? = nil,
        accountByteCountMax: Int? = nil
    ) {
        self.accountByteCountMax = accountByteCountMax ?? IAMRoom.defaultByteCountMax
        self.engine = engine
        self.accounts = accounts
        self.sealer = sealer
        self.webIdentities = webIdentities
    }

    func directory(_ records: AccessRecords, for account: AccessOwner, isMetered: Bool = false) -> IAMDirectory {
        let owners = accounts.owners
        var directory = IAMDirectory(records, cache: policies, canonicalID: { owners[$0]?.canonicalID })
        directory.payer = account.name
        if isMetered { directory.meter = CallerMeter(budget, account: account.name) }
        return directory
    }
}

extension AccessRecords: IAMRecords {}

private struct KnownCredential: Sendable {
    let credential: S3Credential
    let stateID: UInt64

    func holds(in records: AccessRecords) -> Bool {
        guard let caller = credential.recorded else { return false }
        return stateID == records.stateID && records.versions?[caller.scope] == caller.version
    }
}

extension IAMStore: RecordedCredentials {
    package func credential(
        accessKey: String, token: String?, nowMilliseconds: UInt64
    ) throws(S3Error) -> S3Credential? {
        let records = engine.accessRecords
        guard let versions = records.versions else { return nil }
        let now = Int(nowMilliseconds / 1000)
        var credential = known.withLock { $0[accessKey] }.flatMap { $0.holds(in: records) ? $0.credential : nil }
        if credential == nil || credential?.recorded?.token != token {
            credential =
                if let token { try session(token, accessKey: accessKey, in: records, versions, now: now) } else {
                    try lastingKey(accessKey, in: records, versions)
                }
            guard let credential, let caller = credential.recorded else { return nil }
            let entry = KnownCredential(credential: credential, stateID: records.stateID)
            known.withLock {
                $0.insert(entry, for: accessKey, of: credential.owner.canonicalID, byteCount: caller.memoryByteCount)
            }
        }
        if let expiry = credential?.recorded?.expiresAt, expiry <= now {
            if token != nil { throw .tokenExpired }
            return nil
        }
        return credential
    }

    private func lastingKey(
        _ accessKey: String, in records: AccessRecords, _ versions: AccessVersions
    ) throws(S3Error) -> S3Credential? {
        let name = "key/" + accessKey
        guard let record = records[name] else { return nil }
        let directory = self.directory(records, for: AccessOwner(key: name, value: record), isMetered: true)
        guard let found = try answering({ () throws(IAMError) in try directory.credentials(accessKeyID: accessKey) }),
            found.isActive
        else { return nil }
        // A secret that does not open was sealed before `resetSealingKey`.
        guard let key = try sealer.key(in: records),
            let secret = SecretSealer.open(found.sealedSecret, with: key, boundTo: accessKey)
        else { return nil }
        return credential(
            accessKey,
            RecordedCaller(
                found.caller, secretKey: String(decoding: secret, as: UTF8.self), versions: versions, token: nil,
                expiresAt: found.expiresAt))
    }

    private func session(
        _ token: String, accessKey: String, in records: AccessRecords, _ versions: AccessVersions, now: Int
    ) throws(S3Error) -> S3Credential? {
        guard token.utf8.count <= Session.byteCountMax * 2, let sealed = Base64.decode(token.utf8),
            let key = try sealer.key(in: records),
            let bytes = SecretSealer.open(sealed, with: key, boundTo: SecretSealer.sessionContext)
        else { throw .tokenInvalid }
        let (session, caller) = try answering { () throws(IAMError) in
            let session = try Session.decode(bytes)
            return (
                session, try directory(records, for: AccessOwner(session.account), isMetered: true).caller(session, now: now)
            )
        }
        guard session.accessKeyID == accessKey else { throw .tokenInvalid }
        return credential(
            accessKey,
            RecordedCaller(
                caller, secretKey: session.secretAccessKey, versions: versions, token: token, expiresAt: session.expiresAt))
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
            case IAMError(S3Error.policiesTooCostly): throw .policiesTooCostly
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
