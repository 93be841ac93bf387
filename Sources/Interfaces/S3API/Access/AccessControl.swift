import AccessPolicy
import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// Access control lists of buckets and objects, and ownership controls, which say whether a bucket has such lists.
extension S3Operations {
    /// What the request's headers give to others than the owner of what it makes.
    ///
    /// - Throws: `AccessControlListNotSupported`, `AccessDenied` by the bucket's public access block, what is wrong with the headers.
    func accessControlList(of request: S3Request) throws(S3Error) -> String {
        let list = try AccessControlList(
            request.headers, bucketOwner: request.facts.bucketOwner, accounts: access.credentials)
        guard let list else { return "" }
        return try checked(list, owner: request.facts.objectOwner, request).text
    }

    /// - Returns: what the list gives to others than the owner.
    private func checked(
        _ list: AccessControlList, owner: Owner, _ request: S3Request
    ) throws(S3Error) -> AccessControlList {
        if request.facts.ownership == .bucketOwnerEnforced {
            // What is so already can be asked for.
            let own = AccessControlList.Entry(.fullControl, .account(owner.canonicalID))
            guard list.entries.allSatisfy({ $0 == own }) else { throw .accessControlListNotSupported }
        }
        let list = list.toOthers(than: owner.canonicalID)
        if list.isPublic, request.facts.right?.refusesPublicACLs == true { throw .publicACLRefused }
        return list
    }

    // MARK: Lists

    func getBucketACL(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let owner = try await bucketInfo(request).owner
        return response(AccessControlList(stored: try await storedText(.accessControlList, request)), of: owner)
    }

    func getObjectACL(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let info = try await objects.objectInfo(request.facts)
        let isEnforced = request.facts.ownership == .bucketOwnerEnforced
        let list = AccessControlList(stored: isEnforced ? "" : info.attributes.accessControlList)
        return response(list, of: owner(of: info, request))
    }

    func putBucketACL(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let owner = try await bucketInfo(request).owner
        let list = try await requestedList(request, owner: owner)
        // Such a bucket has no list, and `requestedList` has refused to give anything to others.
        if request.facts.ownership == .bucketOwnerEnforced { return HTTPResponse(status: .ok, headers: [:]) }
        return try await store(.accessControlList, Array(list.text.utf8), request, status: .ok)
    }

    func putObjectACL(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let info = try await objects.objectInfo(request.facts)
        let list = try await requestedList(request, owner: owner(of: info, request))
        var headers = HTTPResponseHeaders()
        headers.addVersion(info.versionID, info.bucketVersioning)
        // As above: a list from before is kept for the day when the bucket has lists again.
        if request.facts.ownership != .bucketOwnerEnforced, list.text != info.attributes.accessControlList {
            let change = SetObjectACL(
                bucket: try request.bucketReference(), key: try request.objectKey(), versionID: try request.facts.versionID(),
                expectedOwner: info.owner.canonicalID, expected: info.attributes.accessControlList,
                accessControlList: list.text)
            try await objects.make(.setObjectACL(change), ifStill: info, request.facts)
        }
        return HTTPResponse(status: .ok, headers: headers)
    }

    /// An object may have been written before its bucket's owner owned all of them.
    private func owner(of object: ObjectInfo, _ request: S3Request) -> Owner {
        request.facts.ownership == .bucketOwnerEnforced ? request.facts.bucketOwner : object.owner
    }

    /// By the headers, or else by the document.
    private func requestedList(_ request: S3Request, owner: Owner) async throws(S3Error) -> AccessControlList {
        let accounts = access.credentials
        var list = try AccessControlList(request.headers, bucketOwner: request.facts.bucketOwner, accounts: accounts)
        if list == nil {
            list = try await document(of: request, root: "AccessControlPolicy", byteCountMax: 64 << 10) {
                document throws(S3Error) in try AccessControlList(document, owner: owner, accounts: accounts)
            }
        }
        guard let list else { throw .malformedXML }
        return try checked(list, owner: owner, request)
    }

    private func response(_ list: AccessControlList, of owner: Owner) -> HTTPResponse {
        var document = XMLWriter(root: "AccessControlPolicy")
        document.owner(owner)
        document.open("AccessControlList")
        for entry in [AccessControlList.Entry(.fullControl, .account(owner.canonicalID))] + list.entries {
            document.open("Grant")
            switch entry.grantee {
            case .account(let id):
                document.raw("<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\">")
                document.element("ID", id)
                let name = id == owner.canonicalID ? owner.displayName : access.credentials.owner(canonicalID: id)?.displayName
                if let name { document.element("DisplayName", name) }
            case .allUsers, .authenticatedUsers:
                document.raw("<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"Group\">")
                let isAll = entry.grantee == .allUsers
                document.element("URI", isAll ? AccessControlList.allUsersURI : AccessControlList.authenticatedUsersURI)
            }
            document.close("Grantee")
            document.element("Permission", entry.permission.rawValue)
            document.close("Grant")
        }
        document.close("AccessControlList")
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document.finish(root: "AccessControlPolicy")))
    }

    // MARK: Ownership controls

    func getBucketOwnershipControls(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard let ownership = ObjectOwnership(controls: try await stored(.ownershipControls, request)) else {
            throw S3Error(
                "OwnershipControlsNotFoundError", .notFound, "The bucket ownership controls were not found",
                details: [S3Error.Detail("BucketName", request.bucket)])
        }
        var document = XMLWriter(root: "OwnershipControls")
        document.open("Rule")
        document.element("ObjectOwnership", ownership.rawValue)
        document.close("Rule")
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document.finish(root: "OwnershipControls")))
    }

    func putBucketOwnershipControls(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let asked = try await document(of: request, root: "OwnershipControls", byteCountMax: 64 << 10) {
            document throws(S3Error) in
            guard document.children.count == 1, let name = document.child("Rule")?.value("ObjectOwnership"),
                let ownership = ObjectOwnership(rawValue: name)
            else { throw .malformedXML }
            return ownership
        }
        guard let asked else { throw .malformedXML }
        return try await set(asked, request, status: .ok)
    }

    private func set(_ asked: ObjectOwnership, _ request: S3Request, status: HTTPResponseStatus) async throws(S3Error)
        -> HTTPResponse
    {
        if asked == .bucketOwnerEnforced, !(try await storedText(.accessControlList, request)).isEmpty {
            throw .aclWithEnforcedOwnership
        }
        return try await store(.ownershipControls, asked.document, request, status: status)
    }

    func deleteBucketOwnershipControls(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await store(.ownershipControls, ObjectOwnership.deletedDocument, request, status: .noContent)
    }

    private func storedText(_ kind: BucketDocumentKind, _ request: S3Request) async throws(S3Error) -> String {
        String(decoding: try await stored(kind, request), as: UTF8.self)
    }

    /// What a new bucket is to have: the ownership that the request names or else the configuration, and the list of its headers.
    func documentsOfNewBucket(_ request: inout S3Request) async throws(S3Error) -> BucketDocuments {
        var ownership = objects.defaultOwnership
        if let name = request.headers.first(name: "x-amz-object-ownership") {
            guard let named = ObjectOwnership(rawValue: name) else {
                throw .invalidArgument("Invalid x-amz-object-ownership header", name: "x-amz-object-ownership", value: name)
            }
            ownership = named
        }
        let owner = request.identity.owner
        let list = try AccessControlList(request.headers, bucketOwner: owner, accounts: access.credentials)?
            .toOthers(than: owner.canonicalID)
        var documents = BucketDocuments()
        documents[.ownershipControls] = ownership.document
        if let list, !list.isEmpty {
            guard ownership != .bucketOwnerEnforced else { throw .aclWithEnforcedOwnership }
            if list.isPublic {
                try await engine.awaitNewest()
                if engine.accountBlock(guarding: &request.facts).contains(.blockPublicACLs) { throw .publicACLRefused }
            }
            documents[.accessControlList] = Array(list.text.utf8)
        }
        return documents
    }
}

extension S3Error {
    fileprivate static let aclWithEnforcedOwnership = S3Error(
        "InvalidBucketAclWithObjectOwnership", .badRequest,
        "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting. Set the ACL to `private` first, or "
            + "choose another ownership setting.")
}
