/// Why a document is no policy, for the answer `MalformedPolicy` or `MalformedPolicyDocument`.
package struct MalformedPolicy: Error, Equatable, Sendable, CustomStringConvertible {
    /// In the words of AWS, where it has some.
    package var reason: String
    /// From the outside in, like `Statement 2, Condition`; empty if it is the whole document.
    package var place = ""

    init(_ reason: String) { self.reason = reason }

    /// The same, seen from one level further out.
    func within(_ outer: String) -> MalformedPolicy {
        var error = self
        error.place = place.isEmpty ? outer : "\(outer), \(place)"
        return error
    }

    package var description: String { place.isEmpty ? reason : "\(reason) (\(place))" }
}
