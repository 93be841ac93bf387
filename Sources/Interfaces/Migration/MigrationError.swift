package import S3Requests

/// Why something was not read or copied: a request failed, or what it returned cannot be used.
package typealias MigrationError = S3Failure
