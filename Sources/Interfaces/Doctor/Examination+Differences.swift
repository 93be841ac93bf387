import AdminDocuments

/// The checks that compare the nodes with each other.
extension Examination {
    /// Prefixes of the keys that make a request's result depend on which node gets it, or on which node leads.
    private static let sharedKeys = [
        "s3.region", "s3.domains", "s3.cors_origins", "s3.trusted_proxies", "s3.object_ownership", "s3.iam_bytes_per_account",
        "s3.signature_v2", "s3.canonical_id",
        "s3.users[].canonical_id", "encryption.default_key", "encryption.prefer", "encryption.vault.mount",
        "encryption.vault.namespace", "lifecycle.", "stores[].name", "stores[].bucket", "stores[].prefix",
        "stores[].storage_class", "stores[].keep_days", "metadata.change_feed.", "metadata.replication.write_quorum",
        "openid.providers[].issuer", "openid.providers[].client_ids", "notifications.webhooks[].name",
        "notifications.webhooks[].url", "read_through.url", "read_through.buckets",
        "metadata.replication.max_permission_age_ms", "mirrors[].bucket", "mirrors[].prefix", "mirrors[].url",
        "mirrors[].to_bucket", "mirrors[].copy_deletions",
    ]
    /// Suffixes of the keys that say who and where a node is.
    private static let ownKeys = [
        "address", "_dir", "_path", ".node_id", ".id", ".join", ".join_url", ".site", ".zone", ".hosts", ".s3_url",
    ]

    /// Prefixes of the credentials for other services, of which each node can have its own.
    private static let outgoingKeys = ["stores[", "read_through.", "mirrors[", "encryption.vault.", "outbound.", "log."]

    mutating func compareSettings() {
        let page = "docs/reference/doctor.md#settings"
        if let versions = difference(in: { $0.status.programVersion }) {
            add(
                .warning, .settings, "The nodes run different releases: \(versions). Finish the upgrade.",
                see: "docs/guide/upgrade.md")
        }
        for key in Set(reports.flatMap(\.settings.keys)).sorted() where !Self.ownKeys.contains(where: key.hasSuffix) {
            let parts = key.split { $0 == "[" || $0 == "]" }
            let isOfNamedElement = parts.count == 3
            let pattern = isOfNamedElement ? "\(parts[0])[]\(parts[2])" : key
            let isShared = Self.sharedKeys.contains(where: pattern.hasPrefix)
            let values = difference { report in
                // A missing store is reported once, by its name.
                if isOfNamedElement, parts[2] != ".name", report.settings["\(parts[0])[\(parts[1])].name"] == nil { return nil }
                return report.settings[key] ?? (isShared || key.hasSuffix(".cluster_version_max") ? "not set" : nil)
            }
            guard let values else { continue }
            let remedy = isShared ? "Give all nodes the same value." : "Check that this is intended."
            add(isShared ? .warning : .note, .settings, "\(key) differs: \(values). \(remedy)", see: page)
        }
    }

    mutating func compareCredentials() {
        let keys = Set(reports.flatMap { ($0.credentials ?? [:]).keys })
        for key in keys.sorted() where !Self.ownKeys.contains(where: key.hasSuffix) {
            guard let values = difference(in: { $0.credentials.map { $0[key].map { "value \($0)" } ?? "not set" } }) else {
                continue
            }
            // Some nodes then admit a caller whom the others reject, perhaps with a key that was meant to be revoked.
            var severity: Finding.Severity = key.hasPrefix("s3.") || key.hasPrefix("admin.") ? .failure : .warning
            var remedy = "Give all nodes the same value."
            if Self.outgoingKeys.contains(where: key.hasPrefix) { remedy = "Check that each is meant to be valid." }
            // An agent on each machine usually gets its own.
            if key == "encryption.vault.token" || key.hasSuffix(".session_token") { severity = .note }
            add(severity, .credentials, "\(key) differs: \(values). \(remedy)", see: "docs/reference/doctor.md#credentials")
        }
    }

    mutating func compareKeyrings() {
        for key in reports.flatMap(\.keyring) {
            for report in reports where !report.keyring.contains(key) {
                add(
                    .failure, .keys, on: report.status.nodeId,
                    "It lacks a version of the key '\(key.name)' that another node has. Merge the keyring files, keeping every key.",
                    see: "docs/reference/encryption.md#a-keyring-file")
            }
        }
    }

    /// Each value with its nodes. Nil: those that have a value agree.
    private func difference(in value: (DiagnosisDocument.Report) -> String?) -> String? {
        var nodes: [String: [UInt64]] = [:]
        for report in reports { if let text = value(report) { nodes[text, default: []].append(report.status.nodeId) } }
        guard nodes.count > 1 else { return nil }
        return nodes.map { "\($0.key) on \(Self.naming($0.value))" }.sorted().joined(separator: "; ")
    }

    package static func naming(_ nodes: [UInt64]) -> String {
        (nodes.count == 1 ? "node " : "nodes ") + nodes.sorted().map { "\($0)" }.joined(separator: ", ")
    }
}
