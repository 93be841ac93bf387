/// Stands in for the real type, which only an engine can fill. No parser uses it.
final class HeldRules: Sendable {}
