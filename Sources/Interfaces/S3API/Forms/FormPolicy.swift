import AccessPolicy
package import Authorization
import SharedOperations

/// What the signer of a form allows its sender (S3 API reference, "POST Policy"). Each field needs a condition.
package struct FormPolicy: Sendable {
    struct Condition: Sendable {
        enum Match: String { case equal = "eq", beginning = "starts-with" }

        var match: Match
        /// In lower case.
        var field: String
        var value: String
        /// As AWS shows it to whoever breaks it.
        var text: String
    }

    /// Milliseconds UTC.
    let expirationMilliseconds: UInt64
    let conditions: [Condition]
    /// Of the file.
    package let byteCountMin: UInt64
    package let byteCountMax: UInt64

    /// - Throws: `AccessDenied` if the policy does not allow the form.
    package func check(_ fields: FormFields, bucket: String, nowMilliseconds: UInt64) throws(S3Error) {
        guard nowMilliseconds < expirationMilliseconds else { throw .formPolicyViolated("Policy expired.") }
        var covered: Set = ["awsaccesskeyid", "file", "policy", "signature", "x-amz-signature"]
        for condition in conditions {
            // The address names the bucket, whatever the form says.
            let value = condition.field == "bucket" ? bucket : fields[condition.field]
            guard let value, condition.holds(for: value) else {
                throw .formPolicyViolated("Policy Condition failed: \(condition.text)")
            }
            covered.insert(condition.field)
        }
        let others = (["bucket"] + fields.names.filter { $0 != "bucket" }).filter {
            !covered.contains($0) && !$0.hasPrefix("x-ignore-")
        }
        guard others.isEmpty else {
            throw .formPolicyViolated("Extra input fields: \(others.joined(separator: ", "))")
        }
    }
}

extension FormPolicy.Condition {
    /// Bytes are compared: Swift's texts are equal where Unicode sees no difference, and keys are not.
    fileprivate func holds(for value: String) -> Bool {
        switch match {
        case .equal: value.utf8.elementsEqual(self.value.utf8)
        case .beginning where field == "content-type":
            // Each type of a list must match.
            value.split(separator: ",", omittingEmptySubsequences: false).allSatisfy {
                $0.trimmed.utf8.starts(with: self.value.utf8)
            }
        case .beginning: value.utf8.starts(with: self.value.utf8)
        }
    }
}
