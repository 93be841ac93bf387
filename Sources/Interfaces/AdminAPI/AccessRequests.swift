package import AdminDocuments
package import Authorization
package import Engines
import Foundation
import IAM
package import MetadataState
import NIOHTTP1
package import ServerSettings
import TextFormats

/// Performs the IAM actions that administrators and the provisioner ask for.
package struct AccessRequests<Engine: ObjectEngine>: AccessAdministration {
    let store: IAMStore<Engine>
    /// Of the accounts of the configuration, the root one first.
    let owners: [Owner]
    /// Milliseconds UTC.
    let clock: @Sendable () -> UInt64
    /// Lets simulations see the stored buckets. `isSecure`: the S3 endpoint has TLS.
    package var s3: (access: AccessDecider<Engine>, isSecure: Bool)?

    package init(store: IAMStore<Engine>, owners: [Owner], clock: @escaping @Sendable () -> UInt64) {
        (self.store, self.owners, self.clock) = (store, owners, clock)
    }

    package var accounts: [String: String] { Dictionary(owners.map { ($0.canonicalID, $0.displayName) }) { first, _ in first } }

    package func perform(_ request: AccessRequest) async throws(AdminError) -> AccessValue {
        if request.action == "ResetSealingKey" {
            do throws(IAMError) { try await store.resetSealingKey() } catch { throw AdminError(error) }
            return .fields([:])
        }
        var call = IAMCall(
            request.action, request.parameters.map { (name: $0.key, value: $0.value) },
            // No key of the configuration has this name; nothing looks at it but whether it is there.
            identity: S3Identity(accessKey: "(administrator)", owner: try owner(request.account)),
            nowMilliseconds: clock())
        do throws(IAMError) {
            if call.action == "SimulatePrincipalPolicy", let s3 {
                call.simulator = try await s3.access.simulator(for: call, isSecure: s3.isSecure)
            }
            return AccessValue(try await store.perform(call))
        } catch { throw AdminError(error) }
    }

    private func owner(_ account: String?) throws(AdminError) -> Owner {
        guard let account else { return owners[0] }
        return try owners.account(named: account)
    }
}

extension [Owner] {
    /// By its canonical id, display name or number.
    func account(named account: String) throws(AdminError) -> Owner {
        let found = Set(filter { [$0.canonicalID, $0.displayName, AccountID(of: $0).text].contains(account) })
        guard let owner = found.first, found.count == 1 else {
            throw AdminError(
                .notFound, "NoSuchAccount",
                found.isEmpty
                    ? "The configuration has no account '\(account.prefix(128))'."
                    : "Several accounts are named '\(account.prefix(128))': specify a canonical id.")
        }
        return owner
    }
}

extension ServerConfiguration.S3 {
    /// Whose all buckets and users are.
    package var owners: [Owner] {
        ([root] + users).map { Owner(canonicalID: $0.canonicalID, displayName: $0.displayName) }
    }
}

extension AdminError {
    fileprivate init(_ error: IAMError) {
        // Where the S3 front asks its clients to repeat a request, the change may have been made.
        let isUnknown = ["InternalError", "SlowDown"].contains(error.code)
        self.init(
            isUnknown ? .gatewayTimeout : HTTPResponseStatus(statusCode: error.status),
            isUnknown ? AdminErrorDocument.unknownOutcome : error.code, error.message)
        cause = error.cause
    }
}

extension AccessValue {
    init(_ value: IAMValue) {
        self =
            switch value {
            case .text(let text): .text(text)
            case .number(let number): .number(number)
            case .flag(let flag): .flag(flag)
            case .time(let seconds): .text(ISODate.text(seconds: Int64(clamping: seconds)))
            case .list(let items): .list(items.map(AccessValue.init))
            case .fields(let fields), .map(let fields):
                .fields(Dictionary(fields.map { ($0.name, AccessValue($0.value)) }, uniquingKeysWith: { first, _ in first }))
            }
    }
}
