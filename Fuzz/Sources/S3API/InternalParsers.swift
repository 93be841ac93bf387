import AccessPolicy
import Authorization
import MetadataState
package import NIOHTTP1
package import TextFormats

/// Lets the fuzz targets reach parsers that are internal to this module.
package enum InternalParsers {
    private static let owner = Owner(canonicalID: "id", displayName: "name")
    private static let accounts = S3CredentialStore([S3Credential(accessKey: "key", secretKey: "secret", owner: owner)])

    package static func read(_ headers: HTTPHeaders) {
        _ = try? AccessControlList(headers, bucketOwner: owner, accounts: accounts)
        _ = try? S3Consistency(headers, isAnonymous: false, defaults: LevelSettings())
        for text in headers[EncryptionHeaders.context] { _ = try? EncryptionHeaders.checked(context: text) }
    }

    package static func read(_ document: XMLElement) { _ = try? AccessControlList(document, owner: owner, accounts: accounts) }
}
