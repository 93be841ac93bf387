import TextFormats

extension IAMResource {
    /// The structures `User`, `Group`, `Role` and `Policy`.
    /// - Parameters:
    ///   - isListed: AWS leaves tags, boundaries and a policy's description out of lists.
    ///   - use: of managed policies.
    func answer(isListed: Bool = false, use: PolicyUse = PolicyUse()) -> IAMValue {
        let created = IAMValue.time(secondsSince1970: createdAt)
        let tags = isListed || self.tags.isEmpty ? nil : IAMValue.list(self.tags.map(\.answer))
        let boundary =
            isListed
            ? nil
            : self.boundary.map { arn -> IAMValue in
                ["PermissionsBoundaryType": .text("Policy"), "PermissionsBoundaryArn": .text(arn)]
            }
        switch kind {
        case .user:
            return [
                "Path": .text(path), "UserName": isRoot ? nil : .text(name), "UserId": .text(id), "Arn": .text(arn),
                "CreateDate": created, "PermissionsBoundary": boundary, "Tags": tags,
            ]
        case .group:
            return [
                "Path": .text(path), "GroupName": .text(name), "GroupId": .text(id), "Arn": .text(arn), "CreateDate": created,
            ]
        case .role:
            return [
                "Path": .text(path), "RoleName": .text(name), "RoleId": .text(id), "Arn": .text(arn), "CreateDate": created,
                "AssumeRolePolicyDocument": .text(trustPolicy.percentEncoded),
                "Description": description.isEmpty ? nil : .text(description), "MaxSessionDuration": .number(sessionSecondsMax),
                "PermissionsBoundary": boundary, "Tags": tags,
            ]
        case .policy:
            return [
                "PolicyName": .text(name), "PolicyId": .text(id), "Arn": .text(arn), "Path": .text(path),
                "DefaultVersionId": .text(defaultVersion), "AttachmentCount": .number(use.attachments[arn] ?? 0),
                "PermissionsBoundaryUsageCount": .number(use.boundaries[arn] ?? 0), "IsAttachable": .flag(true),
                "Description": isListed || description.isEmpty ? nil : .text(description), "CreateDate": created,
                "UpdateDate": .time(secondsSince1970: updatedAt), "Tags": tags,
            ]
        }
    }

    /// The structure `PolicyVersion`.
    /// - Parameter document: AWS shows it to GetPolicyVersion only.
    func answer(version: Document, document: Bool = false) -> IAMValue {
        [
            "Document": document ? .text(version.text.percentEncoded) : nil, "VersionId": .text(version.name),
            "IsDefaultVersion": .flag(version.name == defaultVersion), "CreateDate": .time(secondsSince1970: version.createdAt),
        ]
    }
}

extension Tag {
    var answer: IAMValue { ["Key": .text(key), "Value": .text(value)] }
}

extension String {
    /// RFC 3986, as AWS answers documents of policies.
    var percentEncoded: String { percentEncoded { $0.isLetterOrDigit(or: "-._~") } }
}
