import AccessPolicy

extension Route {
    /// Each action of IAM and STS that there is.
    static let all: [String: (action: Action, route: Route)] = {
        var all: [String: (action: Action, route: Route)] = [:]
        for (service, routes) in [("iam", users), ("iam", policies), ("iam", account), ("sts", sessions)] {
            for (name, route) in routes {
                guard let action = Action(name: "\(service):\(name)") else {
                    preconditionFailure("policies cannot allow \(service):\(name)")
                }
                all[name] = (action, route)
            }
        }
        return all
    }()

    private static let users: [String: Route] = [
        "CreateUser": .new(.user), "CreateGroup": .new(.group), "CreateRole": .new(.role),
        "GetUser": .user(Call.get), "GetGroup": .one(.group, Call.getGroup), "GetRole": .one(.role, Call.get),
        "UpdateUser": .one(.user, Call.rename), "UpdateGroup": .one(.group, Call.rename),
        "UpdateRole": .one(.role, Call.updateRole), "UpdateRoleDescription": .one(.role, Call.updateRole),
        "UpdateAssumeRolePolicy": .edit(.role, Call.updateTrustPolicy),
        "DeleteUser": .one(.user, Call.delete), "DeleteGroup": .one(.group, Call.delete),
        "DeleteRole": .one(.role, Call.delete),
        "ListUsers": .every(.user), "ListGroups": .every(.group), "ListRoles": .every(.role),

        "AddUserToGroup": .one(.group, Call.addToGroup), "RemoveUserFromGroup": .one(.group, Call.removeFromGroup),
        "ListGroupsForUser": .one(.user, Call.listGroups),

        "CreateAccessKey": .user(Call.createAccessKey), "UpdateAccessKey": .user(Call.updateAccessKey),
        "DeleteAccessKey": .user(Call.deleteAccessKey), "ListAccessKeys": .user(Call.listAccessKeys),
        "GetAccessKeyLastUsed": .account(Call.noLastUse),

        "TagUser": .edit(.user, Call.tag), "TagRole": .edit(.role, Call.tag),
        "UntagUser": .edit(.user, Call.untag), "UntagRole": .edit(.role, Call.untag),
        "ListUserTags": .one(.user, Call.listTags), "ListRoleTags": .one(.role, Call.listTags),

        "GetLoginProfile": .user(Call.noLoginProfile), "DeleteLoginProfile": .user(Call.noLoginProfile),
        "ListMFADevices": .user(Call.nothing("MFADevices")), "ListSSHPublicKeys": .user(Call.nothing("SSHPublicKeys")),
        "ListSigningCertificates": .user(Call.nothing("Certificates")),
        "ListServiceSpecificCredentials": .user(Call.nothing("ServiceSpecificCredentials")),
        "ListInstanceProfilesForRole": .one(.role, Call.nothing("InstanceProfiles")),
    ]

    private static let policies: [String: Route] = [
        "PutUserPolicy": .one(.user, Call.putPolicy), "PutGroupPolicy": .one(.group, Call.putPolicy),
        "PutRolePolicy": .one(.role, Call.putPolicy),
        "GetUserPolicy": .one(.user, Call.getPolicy), "GetGroupPolicy": .one(.group, Call.getPolicy),
        "GetRolePolicy": .one(.role, Call.getPolicy),
        "DeleteUserPolicy": .edit(.user, Call.deletePolicy), "DeleteGroupPolicy": .edit(.group, Call.deletePolicy),
        "DeleteRolePolicy": .edit(.role, Call.deletePolicy),
        "ListUserPolicies": .one(.user, Call.listPolicies), "ListGroupPolicies": .one(.group, Call.listPolicies),
        "ListRolePolicies": .one(.role, Call.listPolicies),

        "AttachUserPolicy": .one(.user, Call.attachPolicy), "AttachGroupPolicy": .one(.group, Call.attachPolicy),
        "AttachRolePolicy": .one(.role, Call.attachPolicy),
        "DetachUserPolicy": .edit(.user, Call.detachPolicy), "DetachGroupPolicy": .edit(.group, Call.detachPolicy),
        "DetachRolePolicy": .edit(.role, Call.detachPolicy),
        "ListAttachedUserPolicies": .one(.user, Call.listAttachedPolicies),
        "ListAttachedGroupPolicies": .one(.group, Call.listAttachedPolicies),
        "ListAttachedRolePolicies": .one(.role, Call.listAttachedPolicies),

        "PutUserPermissionsBoundary": .edit(.user, Call.putBoundary),
        "PutRolePermissionsBoundary": .edit(.role, Call.putBoundary),
        "DeleteUserPermissionsBoundary": .edit(.user, Call.deleteBoundary),
        "DeleteRolePermissionsBoundary": .edit(.role, Call.deleteBoundary),

        "CreatePolicy": .new(.policy), "GetPolicy": .one(.policy, Call.get), "DeletePolicy": .one(.policy, Call.delete),
        "ListPolicies": .account(Call.listManagedPolicies),
        "CreatePolicyVersion": .one(.policy, Call.createVersion), "GetPolicyVersion": .one(.policy, Call.getVersion),
        "DeletePolicyVersion": .edit(.policy, Call.deleteVersion), "ListPolicyVersions": .one(.policy, Call.listVersions),
        "SetDefaultPolicyVersion": .edit(.policy, Call.setDefaultVersion),
        "ListEntitiesForPolicy": .one(.policy, Call.listEntities),
        "TagPolicy": .edit(.policy, Call.tag), "UntagPolicy": .edit(.policy, Call.untag),
        "ListPolicyTags": .one(.policy, Call.listTags),

        "SimulateCustomPolicy": .account(Call.simulateCustomPolicy),
        "SimulatePrincipalPolicy": .source(Call.simulatePrincipalPolicy),
    ]

    private static let account: [String: Route] = [
        "GetAccountSummary": .account(Call.getAccountSummary),
        "GetAccountAuthorizationDetails": .account(Call.getAccountAuthorizationDetails),
        "GetAccountPasswordPolicy": .account(Call.noPasswordPolicy),
        "ListAccountAliases": .nothing("AccountAliases"), "ListVirtualMFADevices": .nothing("VirtualMFADevices"),
        "ListInstanceProfiles": .nothing("InstanceProfiles"),
        "ListOpenIDConnectProviders": .nothing("OpenIDConnectProviderList"),
        "ListSAMLProviders": .nothing("SAMLProviderList"),
        "ListServerCertificates": .nothing("ServerCertificateMetadataList"),
    ]

    private static let sessions: [String: Route] = [
        "GetCallerIdentity": .free(Call.getCallerIdentity), "GetSessionToken": .account(Call.getSessionToken),
        "AssumeRole": .free(Call.assumeRole), "AssumeRoleWithWebIdentity": .free(Call.assumeRoleWithWebIdentity),
        "GetAccessKeyInfo": .account(Call.getAccessKeyInfo), "GetFederationToken": .free(Call.getFederationToken),
    ]
}
