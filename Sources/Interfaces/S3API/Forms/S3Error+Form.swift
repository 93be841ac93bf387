import AccessPolicy
import Authorization

/// The errors of forms, as AWS words them.
extension S3Error {
    static let formMalformed = S3Error(
        "MalformedPOSTRequest", .badRequest, "The body of your POST request is not well-formed multipart/form-data.")

    static let formFieldsTooLarge = S3Error(
        "MaxPostPreDataLengthExceededError", .badRequest,
        "Your POST request fields preceding the upload file were too large.",
        details: [Detail("MaxPostPreDataLengthBytes", "\(FormReader.byteCountMax)")])

    static let formWithoutFile = S3Error(
        "IncorrectNumberOfFilesInPostRequest", .badRequest, "POST requires exactly one file upload per request.")

    static func formFieldMissing(_ name: String) -> S3Error {
        invalidArgument(
            "Bucket POST must contain a field named '\(name)'. If it is specified, please check the order of the fields.",
            name: name, value: "")
    }

    static func formPolicyInvalid(_ reason: String) -> S3Error {
        S3Error("InvalidPolicyDocument", .badRequest, "Invalid Policy: \(reason)")
    }

    static func formPolicyViolated(_ reason: String) -> S3Error { accessDenied("Invalid according to Policy: \(reason)") }

    /// - Parameter policy: as it was sent, which is what is signed.
    static func formSignatureMismatch(accessKey: String, policy: String, signature: String) -> S3Error {
        S3Error(
            "SignatureDoesNotMatch", .forbidden,
            "The request signature we calculated does not match the signature you provided. Check your key and signing method.",
            details: [
                Detail("AWSAccessKeyId", accessKey), Detail("StringToSign", policy), Detail("SignatureProvided", signature),
            ])
    }
}
