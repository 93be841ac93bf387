/// Who can have actions of IAM's API performed: a program by the administration interface, or a node itself.
package protocol AccessCaller: Sendable {
    associatedtype Failure: Error

    /// - Parameter parameters: those that are nil are left out.
    @discardableResult
    func call(_ action: String, _ parameters: [String: String?]) async throws(Failure) -> AccessValue
}

extension AccessCaller {
    /// A whole list, page by page.
    /// - Parameter name: of the list in the answer.
    package func list(
        _ action: String, _ name: String, _ parameters: [String: String?] = [:]
    ) async throws(Failure) -> [AccessValue] {
        var parameters = parameters
        var items: [AccessValue] = []
        while true {
            let page = try await call(action, parameters)
            items += page[name].list
            let marker = page["Marker"].text
            if marker.isEmpty { return items }
            parameters["Marker"] = marker
        }
    }

    /// What IAM calls a policy for which a person gives the name or the ARN. A policy of the account hides a ready-made one of the same name.
    package func policyARN(_ name: String) async throws(Failure) -> String {
        if name.hasPrefix("arn:") { return name }
        let own = try await list("ListPolicies", "Policies", ["Scope": "Local"])
        // Names are the same in any case.
        let policy = own.first { $0["PolicyName"].text.lowercased() == name.lowercased() }
        return policy?["Arn"].text ?? "arn:aws:iam::aws:policy/\(name)"
    }
}
