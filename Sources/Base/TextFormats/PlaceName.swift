/// The name of a site or a zone. Its limit is that of a Kubernetes label, which is where such names often come from.
package enum PlaceName {
    package static let rule = "1 to 63 letters, digits, dots, hyphens or underscores"

    package static func isValid(_ name: String) -> Bool {
        (1...63).contains(name.utf8.count) && name.utf8.allSatisfy { $0.isLetterOrDigit(or: ".-_") }
    }
}
