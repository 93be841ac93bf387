import Addresses

/// The effective settings, in a form that may leave the node. Text is hidden unless its key is known to hold no secret.
struct ShownSettings {
    private static let harmlessKeys: Set<Substring> = [
        "bucket", "buckets", "cache_path", "canonical_id", "client_ids", "data_dir", "default_key", "domains", "hosts",
        "kv_path", "log_dir", "mount", "mx_path", "name", "namespace", "prefix", "region", "site", "snapshot_dir",
        "storage_class", "zone",
    ]

    private var entries: [(key: String, text: String)] = []

    /// Many webhooks have their token in the path or the query.
    static func text(of url: ServiceURL) -> String {
        "\(url.isSecure ? "https" : "http")://\(url.address)\(url.target == "/" ? "" : "/…")"
    }

    mutating func add<Value>(_ value: Value, _ type: ValueType<Value>, at key: String) {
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
