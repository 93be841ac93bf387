import Engines
package import Fairness
import IAM
import MetadataState
package import NIOCore
import RequestLog

extension S3Identity {
    /// - Parameter bucket: as the request names it, unchecked.
    package func tenant(bucket: String = "") -> Tenant {
        if isAnonymous { return Tenant(.bucket, BucketName.fault(of: bucket) == nil ? bucket : "*") }
        return recorded?.tenant ?? Tenant(.user, owner.displayName, account: owner.canonicalID)
    }
}

extension ClientRequest {
    package var tenant: Tenant { identity.tenant(bucket: bucket) }

    /// Nil: its duration depends on more than the load, like a listing's. Reads that skip the leader would make the others look slow.
    package func timedWork(byteCount: UInt64) -> TimedWork? {
        switch operation {
        case .getObject, .headObject: if case .linearizable = read.consistency { .read } else { nil }
        case .putObject, .deleteObject: byteCount <= UInt64(VersionBody.inlineByteCountMax) ? .write : nil
        default: nil
        }
    }
}

extension AccessAuthority {
    /// Runs `body` when the gate admits it.
    /// - Throws: `SlowDown`, without having run it.
    package func throughGate<Value>(
        of tenant: Tenant, byteCount: UInt64 = 0, work: TimedWork? = nil, on eventLoop: any EventLoop,
        _ body: () async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        guard let gate else { return try await body() }
        let waiting = Phase.share.enter()
        let pass = await gate.pass(for: tenant, byteCount: byteCount, on: eventLoop)
        waiting.end()
        guard let pass else { throw .throttled }
        let value = try await body()
        pass.end(after: work)
        return value
    }
}

extension IAMStore {
    /// - Parameter weights: by `Tenant.label`.
    /// - Returns: the same, and also by the id of each account, user and role that has one of these names.
    package func addingIDs(to weights: [String: Int]) -> [String: Int] {
        var all = weights
        let records = engine.accessRecords
        for (account, owner) in accounts.owners {
            all[owner.canonicalID] = weights[Tenant(.user, owner.displayName).label]
            let directory = directory(records, for: AccessOwner(account))
            for (label, weight) in weights where !label.hasPrefix("bucket:") {
                let name = String(label.drop { $0 != ":" }.dropFirst())
                if let id = directory.id(ofRole: label.hasPrefix("role:"), named: name, account: account) { all[id] = weight }
            }
        }
        return all
    }
}

extension S3Error {
    package static let beyondShare = S3Error(
        "SlowDown", .serviceUnavailable,
        "Your account has too many connections or waiting requests on this node. Nothing was changed.",
        headers: [Detail("Retry-After", "1")])

    package static let throttled = S3Error(
        "SlowDown", .serviceUnavailable,
        "The server is overloaded, and your requests exceed your share. Nothing was changed. Please reduce your request rate.",
        headers: [Detail("Retry-After", "1")])
}
