package import MetadataState
import NIOCore
package import TextFormats

/// What keeps a bucket from being opened to everyone, whatever its policy says (S3 API reference, "PublicAccessBlockConfiguration").
/// A bucket can have one, and the account that owns it another, which counts for all its buckets.
package struct PublicAccessBlock: OptionSet, Sendable {
    /// ACLs that grant something to everyone are refused.
    package static let blockPublicACLs = PublicAccessBlock(rawValue: 1)
    /// They grant nothing to everyone.
    package static let ignorePublicACLs = PublicAccessBlock(rawValue: 2)
    /// A policy that is public is refused.
    package static let blockPublicPolicy = PublicAccessBlock(rawValue: 4)
    /// A policy that is public admits only the bucket's owner.
    package static let restrictPublicBuckets = PublicAccessBlock(rawValue: 8)

    /// The value of an account's access record.
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// - Throws: `MalformedXML`.
    package init(_ document: XMLElement) throws(S3Error) {
        self.init()
        for child in document.children {
            let flag: Bool
            switch child.trimmedText {
            case "true", "TRUE", "True": flag = true
            case "false", "FALSE", "False": flag = false
            default: throw .malformedXML
            }
            let named: PublicAccessBlock
            switch child.name {
            case "BlockPublicAcls": named = .blockPublicACLs
            case "IgnorePublicAcls": named = .ignorePublicACLs
            case "BlockPublicPolicy": named = .blockPublicPolicy
            case "RestrictPublicBuckets": named = .restrictPublicBuckets
            default: throw .malformedXML
            }
            if flag { formUnion(named) } else { subtract(named) }
        }
    }

    /// - Parameter stored: what `encode` made.
    package init(stored: [UInt8]) throws(S3Error) { try self.init(try XMLDocument.parse(ByteBuffer(bytes: stored))) }

    package static func recordKey(account owner: Owner) -> String { AccountID(of: owner).text + "/public-access-block" }
}

extension AccessRecords {
    /// Nil: the account has none.
    package func publicAccessBlock(of owner: Owner) -> PublicAccessBlock? {
        self[PublicAccessBlock.recordKey(account: owner)]?.first.map(PublicAccessBlock.init(rawValue:))
    }
}
