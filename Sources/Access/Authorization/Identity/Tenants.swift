package import Fairness
import MetadataState
package import NIOCore

extension S3Identity {
    /// - Parameter bucket: as the request names it, unchecked.
    package func tenant(bucket: String = "") -> Tenant {
        if isAnonymous { return Tenant(.bucket, BucketName.fault(of: bucket) == nil ? bucket : "*") }
        return recorded?.tenant ?? Tenant(.user, owner.displayName, account: owner.canonicalID)
    }
}

extension ClientRequest {
    package var tenant: Tenant { identity.tenant(bucket: bucket) }

    /// Nil: its duration depends on more than the load.
    package func timedWork(byteCount: UInt64) -> TimedWork? {
        switch operation {
        case .getObject, .headObject, .listObjects, .listObjectsV2: .read
        case .putObject, .deleteObject: byteCount <= UInt64(VersionBody.inlineByteCountMax) ? .write : nil
        default: nil
        }
    }
}

extension AccessAuthority {
    /// Runs `body` when the gate admits it.
    /// - Throws: `SlowDown`, without having run it.
    package func inTurn<Value>(
        of tenant: Tenant, byteCount: UInt64 = 0, work: TimedWork? = nil, on eventLoop: any EventLoop,
        _ body: () async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        guard let gate else { return try await body() }
        guard let ticket = await gate.ticket(for: tenant, byteCount: byteCount, on: eventLoop) else { throw .throttled }
        var completed: TimedWork?
        defer { gate.leave(ticket, after: completed) }
        let value = try await body()
        completed = work
        return value
    }
}

extension S3Error {
    package static let throttled = S3Error(
        "SlowDown", .serviceUnavailable,
        "The server is overloaded, and your requests exceed your share. Nothing was changed. Please reduce your request rate.",
        headers: [Detail("Retry-After", "1")])
}
