import AccessPolicy
import Crypto
import Engines
package import IAM
package import MetadataState
import TextFormats

/// Writes what `IAMDirectory` decides about the `bootstrap` section, for the root account.
extension IAMStore {
    /// An outcome whose changes are written.
    package struct BootstrapStep: Sendable {
        package var outcome: BootstrapOutcome
        /// What is stored for the item's policy, if the outcome writes it to the bucket.
        package var storedPolicy: [UInt8] = []
        /// Of the records that it was decided on, in `scope`.
        package var version: CommitPosition?
        package var scope: AccessScope
    }

    private var rootAccount: String { accounts.rootAccount ?? "" }

    /// See `IAMDirectory.bootstrapItems`.
    package func bootstrapItems(besides listed: [BootstrapItem], of node: BootstrapNode) async throws(IAMError)
        -> [BootstrapItem]
    {
        directory(try await newestRecords(), for: .cluster).bootstrapItems(besides: listed, of: node, account: rootAccount)
    }

    /// - Parameter bucket: reads the item's bucket from the newest state.
    package func bootstrap(
        _ item: BootstrapItem, of node: BootstrapNode, nowMilliseconds: UInt64,
        bucket: () async throws(IAMError) -> BootstrapContext.Bucket?
    ) async throws(IAMError) -> BootstrapStep {
        let owner = AccessOwner(rootAccount)
        // Any edit of the section may take a right away, and the operator's file bounds what they add.
        return try await changing(of: owner, priority: .revoking) {
            records async throws(IAMError) -> (BootstrapStep, [AccessChange]) in
            var sealing: SealingKey?
            if item.accessKey != nil {
                do throws(S3Error) { sealing = try sealer.keyToSeal(in: records) } catch { throw IAMError(error) }
            }
            let found = try await bucket()
            let key = sealing?.key ?? (try? sealer.key(in: records))
            let outcome = decide(item, of: node, found, key, in: records, nowMilliseconds: nowMilliseconds)
            let scope = AccessScope(owner)
            var step = BootstrapStep(outcome: outcome, version: records.versions?[scope], scope: scope)
            // A refused policy must leave no record, which would later claim a bucket that somebody else has created.
            if let policy = item.document, outcome.bucketWrite == .create || outcome.bucketWrite == .setPolicy {
                do throws(S3Error) { step.storedPolicy = try await policyToStore(policy, on: item.name) } catch {
                    throw IAMError(error)
                }
            }
            var changes = outcome.changes.map { AccessChange(key: $0.key, value: $0.value) }
            if !changes.isEmpty, let change = sealing?.change { changes.append(change) }
            return (step, changes)
        }
    }

    /// See `IAMDirectory.bootstrapEnd`.
    package func endBootstrap(of node: BootstrapNode) async throws(IAMError) {
        try await changing(of: AccessOwner(rootAccount), priority: .revoking) { records throws(IAMError) in
            let hasHadKeys = records[SecretSealer.recordKey] != nil
            let changes = directory(records, for: .cluster).bootstrapEnd(of: node, hasHadKeys: hasHadKeys)
            return ((), changes.map { AccessChange(key: $0.key, value: $0.value) })
        }
    }

    private func decide(
        _ item: BootstrapItem, of node: BootstrapNode, _ bucket: BootstrapContext.Bucket?, _ key: SymmetricKey?,
        in records: AccessRecords, nowMilliseconds: UInt64
    ) -> BootstrapOutcome {
        var request = IAMRequest(
            "", [], caller: .root(account: rootAccount, canonicalID: accounts.owners[rootAccount]?.canonicalID ?? ""),
            millisecondsSince1970: Int(nowMilliseconds),
            randomBytes: { count in (0..<count).map { _ in UInt8.random(in: .min ... .max) } },
            seal: { secret, id in key.map { SecretSealer.seal(Array(secret.utf8), with: $0, boundTo: id) } ?? [] },
            sessionToken: { _ in "" })
        request.configuredAccount = { [accounts] in accounts.configuredAccount(accessKey: $0) }
        request.issuers = webIdentities?.issuers ?? []
        var context = BootstrapContext(node: node, request: request) { shortText(SHA256.hash(data: Array($0.utf8))) }
        (context.bucket, context.hasHadKeys) = (bucket, records[SecretSealer.recordKey] != nil)
        if let key {
            // Without a master key, no guess at a secret can be tested against its hash.
            let hashKeys = ([key] + sealer.retiredKeys(in: records).map(\.key)).map {
                HKDF<SHA256>.deriveKey(
                    inputKeyMaterial: $0, info: Array("rustfs-metadata/bootstrap/1".utf8), outputByteCount: 32)
            }
            context.secretDigests = { secret in hashKeys.map { "\(keyedHash("", $0)) \(keyedHash(secret, $0))" } }
            context.open = { sealed, id in
                SecretSealer.open(sealed, with: key, boundTo: id).map { String(decoding: $0, as: UTF8.self) }
            }
        }
        return directory(records, for: AccessOwner(rootAccount)).bootstrap(item, context)
    }
}

private func shortText(_ hash: some Sequence<UInt8>) -> String {
    String(decoding: Hexadecimal.encode(hash.prefix(12)), as: UTF8.self)
}

private func keyedHash(_ text: String, _ key: SymmetricKey) -> String {
    shortText(HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: key))
}
