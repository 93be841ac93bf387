/// Stands in for the module's own type, whose file needs the HTTP client.
package struct Identities {
    struct Identity {
        var policies: Set<String> = []
        var inlinePolicies: [String: String] = [:]
        var boundary: String?
        var groups: Set<String> = []
        var keys: [Key] = []
    }

    struct Key {
        var id: String
        var secret: String
        var isActive: Bool
        var expiration: String?
    }

    var users: [String: Identity] = [:]
    var groups: [String: Identity] = [:]
    var policies: [String: String] = [:]
    var prefixOfHidingPolicies: String?
}
