package import MetadataState

extension S3Identity {
    /// How a follower names this caller to the leader. The id tells a key from one that was made anew with another secret.
    package var asQuestion: LeaseReference {
        let secret = AccessGrounds.fingerprint(of: Array((accessKey + (recorded?.secretKey ?? "")).utf8))
        return LeaseReference(secret, account: owner.canonicalID, holder: "\(recorded?.token ?? ""):\(accessKey)")
    }
}

extension AccessAuthority {
    /// Whether the caller of `S3Identity.asQuestion` is valid by the access records of this node.
    package func accepts(_ caller: LeaseReference) async -> Bool {
        let parts = caller.holder.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map { String($0) }
        guard parts.count == 2,
            let found = try? await credential(accessKey: parts[1], token: parts[0].isEmpty ? nil : parts[0], isNewest: false)
        else { return false }
        return S3Identity(found).asQuestion == caller
    }
}
