extension IAMDirectory {
    /// MinIO's clients send AssumeRoleWithWebIdentity without a role, and ask for a session as long as their token lasts. They get
    /// the one role that trusts the token, for as long as that allows. This gives nobody more than naming the role would.
    ///
    /// - Parameter account: the operator's. A tenant must not be able to draw others' clients to a role of its own.
    /// - Returns: the request with a role; other requests as they are.
    package func withImpliedRole(_ request: IAMRequest, of account: String) throws(IAMError) -> IAMRequest {
        func value(_ name: String) -> String? { request.parameters.first { $0.name == name }?.value }
        guard request.webIdentity != nil, value("RoleArn") == nil else { return request }
        var found: [IAMRequest] = []
        for (_, id) in try names(.role, account: account) where found.count < 2 {
            let role = try known(try resource(.role, id: id, account: account))
            var attempt = request
            attempt.parameters.append(("RoleArn", role.arn))
            if value("RoleSessionName") == nil { attempt.parameters.append(("RoleSessionName", "web-identity")) }
            if let seconds = value("DurationSeconds").flatMap({ Int($0) }), seconds > role.sessionSecondsMax {
                attempt.parameters.removeAll { $0.name == "DurationSeconds" }
                attempt.parameters.append(("DurationSeconds", "\(role.sessionSecondsMax)"))
            }
            // To assume a role changes nothing, so it can be tried.
            do throws(IAMError) { _ = try perform(attempt) } catch {
                if error.code == "AccessDenied" { continue }
                throw error
            }
            found.append(attempt)
        }
        guard found.count < 2 else { throw .validation("More than one role trusts this token. Specify RoleArn.") }
        guard let only = found.first else {
            throw .accessDenied("The request has no RoleArn, and no role of the root account trusts this token.")
        }
        return only
    }
}
