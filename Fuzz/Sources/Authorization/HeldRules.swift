import AccessPolicy

/// Stands in for the real type, which only an engine can fill. No parser uses it.
final class HeldRules: Sendable {
    struct Rules: Sendable {
        var policy: Policy?
    }

    let rules = Rules()
}
