extension ServerConfiguration {
    /// Whether everybody knows this secret: it is the default, or printed in the documentation or the examples.
    package static func isPublished(secretKey: String) -> Bool {
        [Account.defaultKey, "change-me-before-use", "change-me-as-well", "change-this-secret", "minioadmin"]
            .contains(secretKey)
    }

    /// The access keys of accounts and `bootstrap` users that have a published secret, each with the section that sets it.
    package var publishedKeys: [(accessKey: String, path: String)] {
        var keys = [(accessKey: s3.root.accessKey, secret: s3.root.secretKey, path: "s3")]
        for (index, user) in s3.users.enumerated() { keys.append((user.accessKey, user.secretKey, "s3.users[\(index)]")) }
        for (index, user) in bootstrap.users.enumerated() {
            if let key = user.accessKey { keys.append((key.id, key.secret, "bootstrap.users[\(index)]")) }
        }
        return keys.filter { Self.isPublished(secretKey: $0.secret) }.map { ($0.accessKey, $0.path) }
    }
}
