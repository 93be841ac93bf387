/// What stands in a template for a value that another program was meant to put there. The server replaces none.
enum Placeholder {
    static let advice = "variables are not expanded here"

    /// `${NAME}` anywhere, also with a default; or all of it is `${name}`, `$(NAME)` or `{{name}}`. No made-up secret looks like that.
    static func isCertain(_ text: String) -> Bool {
        guard text.contains("$") || text.hasPrefix("{{") else { return false }
        return text.contains(#/\$\{[A-Z_][A-Z0-9_]+(:?[-?][^}]{0,256})?\}/#)
            || text.wholeMatch(of: #/\$\{[A-Za-z_].*\}|\$\([A-Za-z_].*\)|\{\{.+\}\}/#) != nil
    }

    /// Also `${name}` anywhere, `$NAME` and `%NAME%`, which somebody may have chosen as a password.
    static func isLikely(_ text: String) -> Bool {
        if isCertain(text) || text.contains("${") && text.contains(#/\$\{[A-Za-z_]\w+\}/#) { return true }
        guard text.hasPrefix("$") || text.hasPrefix("%") else { return false }
        return text.wholeMatch(of: #/(\$[A-Z_][A-Z0-9_]+|%[A-Z_][A-Z0-9_]+%)([/\\:].*)?/#) != nil
    }
}

extension ValueType<String> {
    /// For a secret that can be replaced at once. Everyone who has seen the template would know it.
    var refusingPlaceholders: Self {
        var type = self
        type.parse = { (raw) throws(ValueProblem) in
            guard Placeholder.isCertain(raw.text) else { return try parse(raw) }
            var problem = ValueProblem("is a placeholder, and \(Placeholder.advice): it would be used literally as the secret")
            problem.isAboutPlaceholder = true
            throw problem
        }
        return type
    }
}
