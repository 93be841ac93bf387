package import S3Requests

/// Why something was not read or copied: a request failed, or what it returned cannot be used.
package typealias MigrationError = S3Failure

extension MigrationError {
    package static func missingKey(_ keyID: String) -> MigrationError {
        MigrationError("this service has no encryption key '\(keyID)': add a key of that name to its keyring or to Vault")
    }
}
