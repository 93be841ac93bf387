extension String {
    /// A message without the secrets of the URLs and addresses that it may repeat: user names, passwords and queries.
    ///
    /// - Parameter values: what a person has written, valid or not. A password in it may contain any character unescaped.
    package func hidingCredentials(of values: [String]) -> String {
        var message = self
        for value in values where !value.hasPrefix("arn:") {
            let scheme = value.firstRange(of: "://")
            var rest = value[(scheme?.upperBound ?? value.startIndex)...]
            if let at = rest.lastIndex(of: "@"), Self.isUserInfo(rest[..<at], hasScheme: scheme != nil) {
                message = message.replacing(String(rest[...at]), with: "…@")
                rest = rest[at...]
            }
            if scheme != nil, let mark = rest.firstIndex(of: "?"), rest[mark...].count > 1 {
                message = message.replacing(String(rest[mark...]), with: "?…")
            }
        }
        return message
    }

    /// Not the start of a path or a mail address that contains `@`.
    private static func isUserInfo(_ text: Substring, hasScheme: Bool) -> Bool {
        text.prefix { $0 != "/" }.contains(":") || hasScheme && !text.isEmpty && !text.contains("/")
    }
}
