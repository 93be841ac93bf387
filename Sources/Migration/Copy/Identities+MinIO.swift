import Foundation

extension Identities {
    /// A hundred thousand users have less.
    private static let fileByteCountMax = 64 << 20
    /// Every MinIO has them. They are copied only if somebody has them.
    private static let builtInPolicies: Set = ["consoleAdmin", "diagnostics", "readonly", "readwrite", "writeonly"]

    /// - Parameter directory: `iam-assets` of the archive that `mc admin cluster iam export` writes.
    package init(minIOExport directory: String, log: MigrationLog) throws {
        func file(_ name: String) throws -> [String: [String: Any]] {
            let path = "\(directory)/\(name).json"
            guard let data = try? FileHandle(forReadingAtPath: path)?.read(upToCount: Self.fileByteCountMax),
                let entries = try? JSONSerialization.jsonObject(with: data) as? [String: [String: Any]]
            else { throw MigrationError("'\(path)' cannot be read, or is no file of an unpacked export of MinIO.") }
            return entries
        }
        self.init()
        let listed = try file("policies")
        let documents = try listed.compactMapValues(PolicyText.text(ofMinIO:))
        let administrative = Set(listed.keys).subtracting(documents.keys)
        var used: Set<String> = []
        func attached(_ mapping: [String: Any]?) -> Set<String> {
            let names = Set((mapping?["policy"] as? String ?? "").split(separator: ",").map(String.init))
            used.formUnion(names)
            return names.subtracting(administrative)
        }

        let (ofUsers, ofGroups) = (try file("user_mappings"), try file("group_mappings"))
        for (name, user) in try file("users") {
            let key = Key(
                id: name, secret: user["secretKey"] as? String ?? "", isActive: user["status"] as? String == "enabled")
            users[name] = Identity(policies: attached(ofUsers[name]), keys: [key])
        }
        for (name, group) in try file("groups") {
            let isEnabled = group["status"] as? String == "enabled"
            if !isEnabled { log.remark("group \(name)", "it is disabled, and gets no policies here") }
            groups[name] = Identity(policies: isEnabled ? attached(ofGroups[name]) : [])
            for member in group["members"] as? [String] ?? [] { users[member]?.groups.insert(name) }
        }
        policies = documents.filter { used.contains($0.key) || !Self.builtInPolicies.contains($0.key) }
        for name in administrative.intersection(used) {
            log.remark("policy \(name)", "it is only about MinIO's administration")
        }
        let foreign = Set(try file("stsuser_mappings").keys).union(Set(ofGroups.keys).subtracting(groups.keys))
        for name in foreign { log.remark(name, "users and groups of an identity provider are not copied") }
        for (id, account) in try file("svcaccts") { try add(serviceAccount: id, account, log) }
    }

    private mutating func add(serviceAccount id: String, _ account: [String: Any], _ log: MigrationLog) throws {
        guard let name = account["parent"] as? String, var parent = users[name] else {
            return log.fail("key \(id)", "it belongs to MinIO's root user or to a user of an identity provider")
        }
        let key = Key(
            id: id, secret: account["secretKey"] as? String ?? "",
            isActive: account["status"] as? String == "on" && parent.keys[0].isActive,
            // The beginning of 1970 stands for never.
            expiration: (account["expiration"] as? String).flatMap { $0 < "1971" ? nil : $0 })
        guard let policy = account["sessionPolicy"] as? [String: Any] else {
            users[name]?.keys.append(key)
            return
        }
        // A key has no policy of its own here. It becomes a user like its parent, with that policy as the boundary.
        let boundary = "key-\(id)"
        guard users[id] == nil, policies[boundary] == nil, let document = try PolicyText.text(ofMinIO: policy) else {
            return log.fail("key \(id)", "its own policy cannot be taken")
        }
        // Under another name it would escape what is denied to its parent, and get the folder of that name.
        let inherited = parent.policies.union(parent.groups.flatMap { groups[$0]?.policies ?? [] }).compactMap { policies[$0] }
        guard !(inherited + [document]).contains(where: { $0.lowercased().contains("aws:username") }) else {
            return log.fail("key \(id)", "it has its own policy, and its rights depend on the name of its user")
        }
        (parent.keys, parent.boundary) = ([key], boundary)
        users[id] = parent
        policies[boundary] = document
        log.remark("key \(id)", "it has its own policy, and is a user of its own here, no key of \(name)")
    }
}
