import Addresses

/// The effective settings, in a form that may leave the node. Text is hidden unless its key is known to hold no secret.
struct ShownSettings {
    private static let harmlessKeys: Set<Substring> = [
        "bucket", "buckets", "cache_path", "canonical_id", "client_ids", "cors_origins", "data_dir", "default_key", "domains",
        "hosts",
        "kv_path", "log_dir", "mount", "mx_path", "name", "namespace", "prefix", "region", "site", "snapshot_dir",
        "storage_class", "to_bucket", "trusted_proxies", "zone",
    ]

    /// Prefixes of the keys whose files are read again while the node runs.
    private static let reloadedKeys = ["admin.", "stores[", "read_through.", "mirrors[", "encryption.vault.", "log."]

    private var entries: [(key: String, text: String)] = []
    /// Under the key of the plain form, also if the value comes from a file.
    private var secrets: [String: ConfiguredSecret] = [:]
    /// Of the lists' elements, by their keys up to the bracket.
    private var names: [Substring: String] = [:]

    /// Many webhooks have their token in the path or the query.
    static func text(of url: ServiceURL) -> String {
        "\(url.isSecure ? "https" : "http")://\(url.address)\(url.target == "/" ? "" : "/…")"
    }

    mutating func add<Value>(_ value: Value, _ type: ValueType<Value>, at key: String) {
        addSecret(value, type, at: key)
        // That section is data to create, with users' names and policies.
        guard !key.hasPrefix("bootstrap.") else { return }
        let text: String
        switch value as Any {
        case let url as ServiceURL: text = Self.text(of: url)
        case is Int, is UInt64, is Bool, is NetworkAddress?, is any CaseIterable, is ServerConfiguration.Log.Target:
            text = type.write(value)
        default: text = Self.harmlessKeys.contains(key.split(separator: ".").last ?? "") ? type.write(value) : "(hidden)"
        }
        entries.append((key, text))
    }

    /// Goes by the type, so that a new setting needs no entry here.
    private mutating func addSecret<Value>(_ value: Value, _ type: ValueType<Value>, at key: String) {
        let field = key.split(separator: ".").last ?? ""
        let plainKey = key.hasSuffix("_file") ? String(key.dropLast("_file".count)) : key
        let isReloaded = field == "token_file" || Self.reloadedKeys.contains(where: key.hasPrefix)
        switch value as Any {
        case let file as CredentialFile: secrets[plainKey] = .init(text: file.secret, path: isReloaded ? file.path : nil)
        case let file as SecretFile: secrets[plainKey] = .init(text: file.secrets.joined(separator: "\n"))
        case let proxy as ProxyURL: secrets[key] = proxy.credentials.map { .init(text: $0) }
        case let url as ServiceURL where url.target != "/": secrets[key] = .init(text: url.target)
        case let target as ServerConfiguration.Log.Target:
            if case .webhook(let url) = target { secrets[key] = .init(text: url.target) }
        case let text as String where field == "name" || field == "canonical_id":
            if let close = key.firstIndex(of: "]") { names[key[...close]] = text }
        case let path as String where field == "token_file": secrets[plainKey] = .init(text: "", path: path)
        // That is how `ValueType.key` names itself.
        case let text as String where type.name.hasSuffix(" characters") && !Self.harmlessKeys.contains(field):
            secrets[key] = .init(text: text)
        default: break
        }
    }

    /// With the names of the lists' elements in place of their positions.
    var secretsByKey: [String: ConfiguredSecret] {
        var result: [String: ConfiguredSecret] = [:]
        for (key, secret) in secrets {
            guard let open = key.firstIndex(of: "["), let close = key.firstIndex(of: "]"), let name = names[key[...close]]
            else {
                result[key] = secret
                continue
            }
            result["\(key[...open])\(name)\(key[close...])"] = secret
        }
        return result
    }

    /// The order of a list does not show: `stores[0].url` becomes `stores[NAME].url`, and elements without a name are merged.
    var byKey: [String: String] {
        let texts = Dictionary(entries.map { ($0.key, $0.text) }) { first, _ in first }
        var merged: [String: Set<String>] = [:]
        for (key, text) in entries {
            var shown = key
            if let open = key.firstIndex(of: "["), let close = key.firstIndex(of: "]") {
                let name = texts["\(key[...close]).name"] ?? ""
                shown = "\(key[...open])\(name)\(key[close...])"
            }
            merged[shown, default: []].insert(text)
        }
        return merged.mapValues { $0.sorted().joined(separator: ", ") }
    }
}
