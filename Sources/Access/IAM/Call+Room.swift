import AccessPolicy

/// How much of the access records the caller's account uses, and may use.
package struct IAMRoom: Sendable {
    package static let defaultByteCountMax = 16 << 20

    var byteCount: Int
    /// From here on it gets no new users, groups, roles or policies. Those that it has can grow until it uses twice as much.
    var byteCountMax: Int
    var isStoreFull: Bool

    package init(byteCount: Int = 0, byteCountMax: Int = defaultByteCountMax, isStoreFull: Bool = false) {
        (self.byteCount, self.byteCountMax, self.isStoreFull) = (byteCount, byteCountMax, isStoreFull)
    }
}

extension Call {
    /// Every record keeps room for the revoking policies.
    private static let recordByteCountMax = IAMChange.valueByteCountMax - 1024

    /// Whether this is one of the ways to take a right away that need room. However often they are repeated, they add less than
    /// 1 KiB to a record, so no limit has to refuse them.
    var isRevoking: Bool {
        func text(_ name: String) -> String { (try? parameters.text(name)) ?? "" }
        switch action {
        case .updateAccessKey: return text("Description").isEmpty
        case .setDefaultPolicyVersion: return true
        case .putUserPolicy, .putRolePolicy:
            return RevokingPolicy.names.contains(text("PolicyName")) && text("PolicyDocument").utf8.count <= 256
        default: return false
        }
    }

    func checkRoom(for changes: [IAMChange]) throws(IAMError) {
        let grown = changes.filter { ($0.value?.count ?? 0) > (directory.records[$0.key]?.count ?? 0) }
        if grown.isEmpty || isRevoking { return }
        guard grown.allSatisfy({ ($0.value?.count ?? 0) <= Self.recordByteCountMax }) else {
            throw .limitExceeded("Cannot exceed \(Self.recordByteCountMax) bytes of stored data for one entity")
        }
        let room = request.room
        let creating: [Action] = [.createUser, .createGroup, .createRole, .createPolicy]
        guard room.byteCount < room.byteCountMax * (creating.contains(action) ? 1 : 2) else {
            throw .limitExceeded(
                "The account's users, keys and policies take \(room.byteCount) bytes, and its limit is \(room.byteCountMax). "
                    + "Delete some, or ask the operator to raise s3.iam_bytes_per_account.")
        }
        if room.isStoreFull { throw .limitExceeded("The storage limit for users, keys and policies has been reached.") }
    }
}
