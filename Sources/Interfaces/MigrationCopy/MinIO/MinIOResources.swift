import Foundation

/// The resources of one of MinIO's statements, as patterns that match the same buckets and objects here.
///
/// For a user MinIO compares a pattern with `bucket/` when the action is on a bucket, so `bucket/*` covers the bucket itself. In a
/// bucket's policy it compares with the bare name.
struct MinIOResources {
    static let prefix = "arn:aws:s3:::"
    /// Stands for a variable that has no value here, until the pattern is taken apart.
    private static let unknown = "\u{1}"

    private var patterns: [String] = []
    /// Whose policy it is; nil: a user's or a group's.
    private let bucket: String?
    private let mayMatchMore: Bool
    private(set) var hasUnknownVariable = false
    /// A `?` may stand in a key. MinIO's matches one byte there, and ours one character.
    private(set) var hasByteWildcard = false

    /// - Parameter mayMatchMore: the safe side, where a pattern cannot be kept exactly.
    init(_ resources: [String], bucket: String?, mayMatchMore: Bool) {
        (self.bucket, self.mayMatchMore) = (bucket, mayMatchMore)
        // Other ARNs name what is not in S3, such as keys of its KMS.
        for resource in resources where resource == "*" || resource.hasPrefix(Self.prefix) {
            let written = resource == "*" ? resource : String(resource.dropFirst(Self.prefix.count))
            var pattern = Self.replacingVariables(in: written, hasUser: bucket == nil)
            if pattern.contains(Self.unknown) {
                hasUnknownVariable = true
                guard mayMatchMore else { continue }
            }
            let keyStart = pattern.firstIndex { $0 == "/" || $0 == "*" } ?? pattern.endIndex
            if pattern[keyStart...].contains("?") {
                hasByteWildcard = true
                guard mayMatchMore else { continue }
                pattern = String(pattern[..<keyStart] + pattern[keyStart...].replacing(#/\?+/#, with: "?*"))
            }
            patterns.append(pattern)
        }
    }

    /// Nil: it has a variable other than the user's name, which MinIO also takes for the user's id.
    static func translatingVariables(in text: String, hasUser: Bool) -> String? {
        let translated = replacingVariables(in: text, hasUser: hasUser)
        return translated.contains(unknown) ? nil : translated
    }

    private static func replacingVariables(in text: String, hasUser: Bool) -> String {
        let parts = text.components(separatedBy: "${")
        return parts.dropFirst().reduce(parts[0]) { text, part in
            guard let end = part.firstIndex(of: "}") else { return text + unknown + part }
            let isUser = hasUser && MinIOCondition.userKeys.contains(String(part[..<end]))
            return text + (isUser ? "${aws:username}" : unknown) + String(part[end...].dropFirst())
        }
    }

    func arns(for subject: MinIORight.Subject) -> Set<String> {
        Set(patterns.flatMap { names(in: $0, for: subject) }.map { Self.prefix + Self.widened($0) })
    }

    /// Whether one list can serve for actions on buckets and on objects: no pattern for the one kind matches more of the other.
    var canShareList: Bool {
        let (buckets, objects) = (arns(for: .bucket), arns(for: .object))
        return buckets.subtracting(objects).allSatisfy { !Self.hasWildcard($0) }
            && objects.subtracting(buckets).allSatisfy { $0.contains("/") }
    }

    /// Whether the patterns for `objectByBucket` match the objects of just the buckets that MinIO matches.
    var areExactByBucket: Bool { patterns.flatMap { buckets(in: $0) }.allSatisfy(Self.canPrecedeKeys) }

    /// Before `/*`, a wildcard that is not last could match a part of the key.
    private static func canPrecedeKeys(_ buckets: String) -> Bool {
        !hasWildcard(buckets.hasSuffix("*") ? buckets.dropLast() : buckets[...])
    }

    private func names(in pattern: String, for subject: MinIORight.Subject) -> [String] {
        switch subject {
        // MinIO's name for the account is a slash.
        case .account: return bucket == nil && Wildcard(pattern).matches("/") ? ["*"] : []
        case .bucket: return buckets(in: pattern)
        case .object: return objects(in: pattern)
        case .objectByBucket:
            return buckets(in: pattern).filter { mayMatchMore || Self.canPrecedeKeys($0) }.map {
                $0.hasSuffix("*") ? $0 : "\($0)/*"
            }
        }
    }

    private func buckets(in pattern: String) -> [String] {
        if let bucket { return Wildcard(Self.widened(pattern)).matches(bucket) ? [bucket] : [] }
        var stem = pattern[...]
        while stem.hasSuffix("*") { stem.removeLast() }
        var names: [String] = Self.hasWildcard(pattern) ? [] : [pattern]
        // The slash behind the name is matched by the stars at the end, or by what stands before them.
        if stem.count < pattern.count { names.append("\(stem)*") }
        if stem.hasSuffix("/") || stem.hasSuffix("?") { names.append(String(stem.dropLast())) }
        return names.filter { !$0.isEmpty && !$0.contains("/") }
    }

    private func objects(in pattern: String) -> [String] {
        let wide = Self.widened(pattern)
        guard wide.contains("/") || Self.hasWildcard(wide) else { return [] }
        // MinIO also compares the pattern with the name without a slash at its end.
        let names = Self.hasWildcard(wide) || wide.hasSuffix("/") ? [wide] : [wide, "\(wide)/"]
        guard let bucket else { return names }
        return names.flatMap { Wildcard($0).remainders(after: "\(bucket)/") }.map { "\(bucket)/\($0)" }
    }

    private static func widened(_ pattern: String) -> String { pattern.replacingOccurrences(of: unknown, with: "*") }

    private static func hasWildcard(_ text: some StringProtocol) -> Bool { text.contains { $0 == "*" || $0 == "?" } }
}
