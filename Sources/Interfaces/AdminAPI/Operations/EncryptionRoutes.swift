import AdminDocuments
import Authorization
import Engines
import KeyManagement
import MetadataState
import NIOHTTP1
import Replication
import S3API
import TextFormats

extension AdminRoute {
    static let encryptionStatus = AdminRoute(.GET, "/encryption", action: "encryption-status", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.encryptionStatus())
    }

    /// Reads the record of every version.
    static let keyUsage = AdminRoute(
        .GET, "/encryption/usage", action: "key-usage", audit: .withCredentials, refusesCrossSite: true
    ) { call throws(AdminError) in
        let node = try call.node
        return AdminJSON.encode(try await node.keyUsage(in: node.engine))
    }

    static let rewrapKeys = AdminRoute(
        .POST, "/encryption/rewrap", action: "rewrap-keys", audit: .always, hasBody: true
    ) { call throws(AdminError) in
        let after = try RequestFields(call.body, known: ["after"]).textIfAny("after")
        let node = try call.node
        return AdminJSON.encode(try await node.rewrap(in: node.engine, after: after))
    }
}

extension AdministeredNode {
    fileprivate func encryptionStatus() async -> EncryptionStatusDocument {
        let defaultKey = await keys.checkDefaultKey()
        var status = EncryptionStatusDocument(
            defaultKey: defaultKey?.document, usesBuiltInKey: keys.usesBuiltInKey, problems: keys.problems)
        for (version, isCurrent) in keys.localKeys where version != defaultKey {
            if isCurrent { status.currentKeys.append(version.document) } else { status.otherKeys.append(version.document) }
        }
        return status
    }

    fileprivate func keyUsage(in engine: some CoordinatedEngine) async throws(AdminError) -> KeyUsageDocument {
        do throws(EngineError) {
            let usages = try await KeyRotation(engine: engine, keys: keys).usage()
            return KeyUsageDocument(
                keys: usages.sorted { $0.key.description < $1.key.description }.map { version, usage in
                    KeyUsageDocument.Entry(
                        key: version.document, versions: usage.versionCount, uploads: usage.uploadCount,
                        outdated: usage.outdatedCount, problem: usage.problem)
                })
        } catch { throw Self.failure(error) }
    }

    fileprivate func rewrap(in engine: some CoordinatedEngine, after: String?) async throws(AdminError) -> RewrapDocument {
        var place: [UInt8] = []
        if let after {
            guard let bytes = Base64.decode(after.utf8), bytes.first == 0 || bytes.first == 1 else {
                throw AdminError(.badRequest, "MalformedRequest", "'after' must be the 'next' of an earlier response.")
            }
            place = bytes
        }
        do throws(EngineError) {
            let page = try await KeyRotation(engine: engine, keys: keys).rewrap(from: place) {
                await replicated?.doubt(aboutKey: $0)
            }
            return RewrapDocument(
                rewrapped: page.rewrappedCount, failed: page.failedCount, problem: page.problem,
                next: page.next.map(Base64.encode))
        } catch { throw Self.failure(error) }
    }

    private static func failure(_ error: EngineError) -> AdminError {
        let told = S3Error(error)
        return error.isOutcomeUnknown
            ? AdminError(.gatewayTimeout, AdminErrorDocument.unknownOutcome, told.message)
            : AdminError(told.httpStatus, told.code, told.message)
    }
}

extension KeyVersion {
    var document: KeyVersionDocument { KeyVersionDocument(source: source, name: name, version: version) }
}
