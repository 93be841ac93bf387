/// Whom the owner of a bucket or an object lets use it besides policies: an "ACL" (S3 user guide, "Access control list (ACL) overview").
package struct AccessControlList: Equatable, Sendable {
    package enum Permission: String, CaseIterable, Sendable {
        case fullControl = "FULL_CONTROL"
        case read = "READ"
        case write = "WRITE"
        case readACP = "READ_ACP"
        case writeACP = "WRITE_ACP"
    }

    package enum Grantee: Hashable, Sendable {
        /// An account, by its canonical id.
        case account(String)
        /// Also whoever signs nothing.
        case allUsers
        /// Whoever signs, of any account.
        case authenticatedUsers
    }

    package struct Entry: Hashable, Sendable {
        package var grantee: Grantee
        package var permission: Permission

        package init(_ permission: Permission, _ grantee: Grantee) {
            self.grantee = grantee
            self.permission = permission
        }
    }

    /// S3's limit.
    package static let entryCountMax = 100

    package var entries: [Entry]

    package init(_ entries: [Entry] = []) { self.entries = entries }

    package var isEmpty: Bool { entries.isEmpty }
    package var isPublic: Bool { entries.contains { $0.grantee == .allUsers || $0.grantee == .authenticatedUsers } }

    /// Each once, without those to the owner, who may do everything anyway.
    package func toOthers(than owner: String) -> AccessControlList {
        var seen: Set<Entry> = []
        return AccessControlList(entries.filter { $0.grantee != .account(owner) && seen.insert($0).inserted })
    }
}

extension AccessControlList {
    /// As it is stored: `READ:AllUsers FULL_CONTROL:id=bob`. Canonical ids have no spaces. Empty for a list without entries.
    package var text: String {
        entries.map { entry in
            let grantee =
                switch entry.grantee {
                case .account(let id): "id=" + id
                case .allUsers: "AllUsers"
                case .authenticatedUsers: "AuthenticatedUsers"
                }
            return "\(entry.permission.rawValue):\(grantee)"
        }.joined(separator: " ")
    }

    /// - Parameter text: what `text` made. An entry that it cannot have made grants nothing.
    package init(stored text: String) {
        entries = text.utf8.split(separator: UInt8(ascii: " ")).compactMap { entry in
            guard let colon = entry.firstIndex(of: UInt8(ascii: ":")),
                let permission = Permission(rawValue: String(Substring(entry[..<colon])))
            else { return nil }
            switch String(Substring(entry[colon...].dropFirst())) {
            case "AllUsers": return Entry(permission, .allUsers)
            case "AuthenticatedUsers": return Entry(permission, .authenticatedUsers)
            case let id where id.hasPrefix("id="): return Entry(permission, .account(String(id.dropFirst(3))))
            default: return nil
            }
        }
    }
}

extension AccessControlList {
    func grant(_ action: Action, to principal: Principal) -> Grant? {
        var closest: Grant?
        for entry in entries where entry.permission.allows(action) {
            let grant: Grant
            switch entry.grantee {
            case .allUsers: grant = .direct
            case .authenticatedUsers where principal.kind != .anonymous: grant = .direct
            // As in a policy, a root user is the account itself.
            case .account(principal.canonicalID): grant = principal.kind == .root ? .direct : .account
            case .authenticatedUsers, .account: continue
            }
            closest = max(closest ?? grant, grant)
        }
        return closest
    }
}

extension AccessControlList.Permission {
    /// S3 user guide, "Mapping of ACL permissions and access policy permissions". To write means to delete as well, as in most stores.
    fileprivate func allows(_ action: Action) -> Bool {
        switch action {
        case .listBucket, .listBucketVersions, .listBucketMultipartUploads, .getObject, .getObjectVersion:
            self == .read || self == .fullControl
        case .putObject, .deleteObject, .abortMultipartUpload, .listMultipartUploadParts: self == .write || self == .fullControl
        case .getBucketAcl, .getObjectAcl, .getObjectVersionAcl: self == .readACP || self == .fullControl
        case .putBucketAcl, .putObjectAcl, .putObjectVersionAcl: self == .writeACP || self == .fullControl
        default: false
        }
    }
}

extension Action {
    /// The owner of the object gives this right, and not the owner of its bucket, where these may be two. Tags and deletion are
    /// up to the owner of the bucket.
    package var isOfObjectOwner: Bool {
        switch self {
        case .getObject, .getObjectVersion, .getObjectAttributes, .getObjectVersionAttributes, .getObjectAcl,
            .getObjectVersionAcl, .putObjectAcl, .putObjectVersionAcl:
            true
        default: false
        }
    }

    /// A request for it has a value for `s3:ExistingObjectTag`.
    package var isOnExistingObject: Bool {
        switch self {
        case .getObjectTagging, .getObjectVersionTagging, .putObjectTagging, .putObjectVersionTagging, .deleteObjectTagging,
            .deleteObjectVersionTagging:
            true
        default: isOfObjectOwner
        }
    }
}
