import AccessPolicy

extension Caller {
    /// The ARN of the OpenID provider that vouched for the session. `WebIdentity.sessionTags` has its name.
    var federatedProvider: String? {
        let (prefix, suffix) = (WebIdentity.tagPrefix, ":sub")
        guard let account = principal.account,
            let tag = tags.first(where: { $0.key.hasPrefix(prefix) && $0.key.hasSuffix(suffix) })
        else { return nil }
        return WebIdentity.arn(ofProvider: tag.key.dropFirst(prefix.count).dropLast(suffix.count), in: account)
    }
}
