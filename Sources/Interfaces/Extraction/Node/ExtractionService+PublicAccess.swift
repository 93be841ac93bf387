import AccessPolicy
import Authorization
import Engines
import MetadataState

/// An extraction makes nothing public that a client could not make public today.
extension ExtractionService {
    /// Whether the bucket or its account has `BlockPublicAcls`.
    func blocksPublicGrants(_ documents: BucketDocuments, of owner: Owner) throws -> Bool {
        let stored = documents[.publicAccessBlock]
        let own = stored.isEmpty ? [] : try PublicAccessBlock(stored: stored)
        return accountBlock(of: owner).union(own).contains(.blockPublicACLs)
    }

    /// Makes the saved settings of a missing bucket obey its account's block. - Returns: remarks.
    func applyAccountBlock(of owner: Owner, to documents: inout BucketDocuments, of name: String) throws -> [String] {
        let block = accountBlock(of: owner)
        // Leaving the policy out would also drop what it denies.
        if block.contains(.blockPublicPolicy), !documents[.policy].isEmpty,
            try BucketPolicy(stored: documents[.policy]).compiled(for: name).isPublic
        {
            throw ExtractionRefusal(
                "The bucket '\(name)' had a public policy, and its account has BlockPublicPolicy. "
                    + "Create the bucket yourself first, or extract into one with another name.")
        }
        let list = AccessControlList(stored: String(decoding: documents[.accessControlList], as: UTF8.self))
        guard block.contains(.blockPublicACLs), list.isPublic else { return [] }
        documents[.accessControlList] = Array(list.withoutPublicGrants.text.utf8)
        return ["Its ACL loses the public grants, because the account has BlockPublicAcls."]
    }

    private func accountBlock(of owner: Owner) -> PublicAccessBlock { engine.accessRecords.publicAccessBlock(of: owner) ?? [] }
}

extension AccessControlList {
    var withoutPublicGrants: AccessControlList { AccessControlList(entries.filter { !AccessControlList([$0]).isPublic }) }
}
