/// What AWS's service authorization reference lists for S3, IAM and STS, and what MinIO adds. The name of a case is that of the action,
/// with a small first letter. The order counts: actions that apply to the same things stand together.
package enum Action: UInt16, CaseIterable, Sendable {
    // s3: on objects.
    case abortMultipartUpload, bypassGovernanceRetention, deleteObject, deleteObjectTagging, deleteObjectVersion,
        deleteObjectVersionTagging, getObject, getObjectAcl, getObjectAttributes, getObjectLegalHold, getObjectRetention,
        getObjectTagging, getObjectTorrent, getObjectVersion, getObjectVersionAcl, getObjectVersionAttributes,
        getObjectVersionForReplication, getObjectVersionTagging, getObjectVersionTorrent, initiateReplication,
        listMultipartUploadParts, objectOwnerOverrideToBucketOwner, putObject, putObjectAcl, putObjectLegalHold,
        putObjectRetention, putObjectTagging, putObjectVersionAcl, putObjectVersionTagging, replicateDelete,
        replicateObject, replicateTags, restoreObject, updateObjectEncryption
    // s3: MinIO's own, on objects.
    case putObjectFanOut, resetBucketReplicationState
    // s3: on buckets.
    case createBucket, createBucketMetadataTableConfiguration, deleteBucket, deleteBucketMetadataTableConfiguration,
        deleteBucketPolicy, deleteBucketWebsite, getAccelerateConfiguration, getAnalyticsConfiguration, getBucketAbac,
        getBucketAcl, getBucketCORS, getBucketLocation, getBucketLogging, getBucketMetadataTableConfiguration,
        getBucketNotification, getBucketObjectLockConfiguration, getBucketOwnershipControls, getBucketPolicy,
        getBucketPolicyStatus, getBucketPublicAccessBlock, getBucketRequestPayment, getBucketTagging, getBucketVersioning,
        getBucketWebsite, getEncryptionConfiguration, getIntelligentTieringConfiguration, getInventoryConfiguration,
        getLifecycleConfiguration, getMetricsConfiguration, getReplicationConfiguration, listBucket,
        listBucketMultipartUploads, listBucketVersions, listTagsForResource, pauseReplication, putAccelerateConfiguration,
        putAnalyticsConfiguration, putBucketAbac, putBucketAcl, putBucketCORS, putBucketLogging, putBucketNotification,
        putBucketObjectLockConfiguration, putBucketOwnershipControls, putBucketPolicy, putBucketPublicAccessBlock,
        putBucketRequestPayment, putBucketTagging, putBucketVersioning, putBucketWebsite, putEncryptionConfiguration,
        putIntelligentTieringConfiguration, putInventoryConfiguration, putLifecycleConfiguration, putMetricsConfiguration,
        putReplicationConfiguration, tagResource, untagResource, updateBucketMetadataInventoryTableConfiguration,
        updateBucketMetadataJournalTableConfiguration
    // s3: MinIO's own, on buckets.
    case forceDeleteBucket, getBucketQOS, listenBucketNotification, listenNotification, putBucketQOS
    // s3: our own, on buckets. The first reveals descriptions of bodies, so `s3:List*` must not match its name.
    case readReleasedBodies, acknowledgeReleasedBodies
    // s3: on the account, and on what only AWS has.
    case associateAccessGrantsIdentityCenter, createAccessGrant, createAccessGrantsInstance, createAccessGrantsLocation,
        createAccessPoint, createAccessPointForObjectLambda, createJob, createMultiRegionAccessPoint,
        createStorageLensGroup, deleteAccessGrant, deleteAccessGrantsInstance, deleteAccessGrantsInstanceResourcePolicy,
        deleteAccessGrantsLocation, deleteAccessPoint, deleteAccessPointForObjectLambda, deleteAccessPointPolicy,
        deleteAccessPointPolicyForObjectLambda, deleteJobTagging, deleteMultiRegionAccessPoint,
        deleteStorageLensConfiguration, deleteStorageLensConfigurationTagging, deleteStorageLensGroup, describeJob,
        describeMultiRegionAccessPointOperation, dissociateAccessGrantsIdentityCenter, getAccessGrant,
        getAccessGrantsInstance, getAccessGrantsInstanceForPrefix, getAccessGrantsInstanceResourcePolicy,
        getAccessGrantsLocation, getAccessPoint, getAccessPointConfigurationForObjectLambda, getAccessPointForObjectLambda,
        getAccessPointPolicy, getAccessPointPolicyForObjectLambda, getAccessPointPolicyStatus,
        getAccessPointPolicyStatusForObjectLambda, getAccountPublicAccessBlock, getDataAccess, getJobTagging,
        getMultiRegionAccessPoint, getMultiRegionAccessPointPolicy, getMultiRegionAccessPointPolicyStatus,
        getMultiRegionAccessPointRoutes, getStorageLensConfiguration, getStorageLensConfigurationTagging,
        getStorageLensDashboard, getStorageLensGroup, listAccessGrants, listAccessGrantsInstances,
        listAccessGrantsLocations, listAccessPoints, listAccessPointsForObjectLambda, listAllMyBuckets,
        listCallerAccessGrants, listJobs, listMultiRegionAccessPoints, listStorageLensConfigurations, listStorageLensGroups,
        putAccessGrantsInstanceResourcePolicy, putAccessPointConfigurationForObjectLambda, putAccessPointPolicy,
        putAccessPointPolicyForObjectLambda, putAccessPointPublicAccessBlock, putAccountPublicAccessBlock, putJobTagging,
        putMultiRegionAccessPointPolicy, putStorageLensConfiguration, putStorageLensConfigurationTagging,
        submitMultiRegionAccessPointRoutes, updateAccessGrantsLocation, updateJobPriority, updateJobStatus,
        updateStorageLensGroup
    // iam:
    case acceptDelegationRequest, addClientIDToOpenIDConnectProvider, addRoleToInstanceProfile, addUserToGroup,
        associateDelegationRequest, attachGroupPolicy, attachRolePolicy, attachUserPolicy, changePassword, createAccessKey,
        createAccountAlias, createDelegationRequest, createGroup, createInstanceProfile, createLoginProfile,
        createOpenIDConnectProvider, createPolicy, createPolicyVersion, createRole, createSAMLProvider,
        createServiceLinkedRole, createServiceSpecificCredential, createUser, createVirtualMFADevice, deactivateMFADevice,
        deleteAccessKey, deleteAccountAlias, deleteAccountPasswordPolicy, deleteCloudFrontPublicKey, deleteGroup,
        deleteGroupPolicy, deleteInstanceProfile, deleteLoginProfile, deleteOpenIDConnectProvider, deletePolicy,
        deletePolicyVersion, deleteRole, deleteRolePermissionsBoundary, deleteRolePolicy, deleteSAMLProvider,
        deleteSSHPublicKey, deleteServerCertificate, deleteServiceLinkedRole, deleteServiceSpecificCredential,
        deleteSigningCertificate, deleteUser, deleteUserPermissionsBoundary, deleteUserPolicy, deleteVirtualMFADevice,
        detachGroupPolicy, detachRolePolicy, detachUserPolicy, disableOrganizationsRootCredentialsManagement,
        disableOrganizationsRootSessions, disableOutboundWebIdentityFederation, enableMFADevice,
        enableOrganizationsRootCredentialsManagement, enableOrganizationsRootSessions, enableOutboundWebIdentityFederation,
        generateCredentialReport, generateOrganizationsAccessReport, generateServiceLastAccessedDetails,
        getAccessKeyLastUsed, getAccountAuthorizationDetails, getAccountEmailAddress, getAccountName,
        getAccountPasswordPolicy, getAccountSummary, getCloudFrontPublicKey, getContextKeysForCustomPolicy,
        getContextKeysForPrincipalPolicy, getCredentialReport, getDelegationRequest, getGroup, getGroupPolicy,
        getHumanReadableSummary, getInstanceProfile, getLoginProfile, getMFADevice, getOpenIDConnectProvider,
        getOrganizationsAccessReport, getOutboundWebIdentityFederationInfo, getPolicy, getPolicyVersion, getRole,
        getRolePolicy, getSAMLProvider, getSSHPublicKey, getServerCertificate, getServiceLastAccessedDetails,
        getServiceLastAccessedDetailsWithEntities, getServiceLinkedRoleDeletionStatus, getUser, getUserPolicy,
        listAccessKeys, listAccountAliases, listAttachedGroupPolicies, listAttachedRolePolicies, listAttachedUserPolicies,
        listCloudFrontPublicKeys, listDelegationRequests, listEntitiesForPolicy, listGroupPolicies, listGroups,
        listGroupsForUser, listInstanceProfileTags, listInstanceProfiles, listInstanceProfilesForRole, listMFADeviceTags,
        listMFADevices, listOpenIDConnectProviderTags, listOpenIDConnectProviders, listOrganizationsFeatures, listPolicies,
        listPoliciesGrantingServiceAccess, listPolicyTags, listPolicyVersions, listRolePolicies, listRoleTags, listRoles,
        listSAMLProviderTags, listSAMLProviders, listSSHPublicKeys, listSTSRegionalEndpointsStatus,
        listServerCertificateTags, listServerCertificates, listServiceSpecificCredentials, listSigningCertificates,
        listUserPolicies, listUserTags, listUsers, listVirtualMFADevices, passRole, putGroupPolicy,
        putRolePermissionsBoundary, putRolePolicy, putUserPermissionsBoundary, putUserPolicy, rejectDelegationRequest,
        removeClientIDFromOpenIDConnectProvider, removeRoleFromInstanceProfile, removeUserFromGroup,
        resetServiceSpecificCredential, resyncMFADevice, sendDelegationToken, setDefaultPolicyVersion,
        setSTSRegionalEndpointStatus, setSecurityTokenServicePreferences, simulateCustomPolicy, simulatePrincipalPolicy,
        tagInstanceProfile, tagMFADevice, tagOpenIDConnectProvider, tagPolicy, tagRole, tagSAMLProvider,
        tagServerCertificate, tagUser, untagInstanceProfile, untagMFADevice, untagOpenIDConnectProvider, untagPolicy,
        untagRole, untagSAMLProvider, untagServerCertificate, untagUser, updateAccessKey, updateAccountEmailAddress,
        updateAccountName, updateAccountPasswordPolicy, updateAssumeRolePolicy, updateCloudFrontPublicKey, updateGroup,
        updateLoginProfile, updateOpenIDConnectProviderThumbprint, updateRole, updateRoleDescription, updateSAMLProvider,
        updateSSHPublicKey, updateServerCertificate, updateServiceSpecificCredential, updateSigningCertificate, updateUser,
        uploadCloudFrontPublicKey, uploadSSHPublicKey, uploadServerCertificate, uploadSigningCertificate
    // sts:
    case assumeRole, assumeRoleWithSAML, assumeRoleWithWebIdentity, assumeRoot, decodeAuthorizationMessage,
        getAccessKeyInfo, getCallerIdentity, getDelegatedAccessToken, getFederationToken, getServiceBearerToken,
        getSessionToken, getWebIdentityToken, setContext, setSourceIdentity, tagGetWebIdentityToken, tagSession
    // rustfs: our own, for the console.
    case administerCluster, viewCluster
}

extension Action {
    package enum Service: String, CaseIterable, Sendable { case s3, iam, sts, rustfs }

    /// What a statement of a bucket's policy must name for the action.
    enum Subject { case object, bucket, other }

    package var service: Service {
        switch rawValue {
        case ..<Action.acceptDelegationRequest.rawValue: .s3
        case ..<Action.assumeRole.rawValue: .iam
        case ..<Action.administerCluster.rawValue: .sts
        default: .rustfs
        }
    }

    var subject: Subject {
        rawValue < Action.createBucket.rawValue
            ? .object : rawValue < Action.associateAccessGrantsIdentityCenter.rawValue ? .bucket : .other
    }

    /// As policies write it: `s3:GetObject`.
    package var name: String {
        let name = "\(self)"
        return "\(service):\(name.prefix(1).uppercased())\(name.dropFirst())"
    }

    /// - Parameter name: in any case, as in a policy.
    package init?(name: String) {
        guard let action = Self.named[name.lowercased()] else { return nil }
        self = action
    }

    static let named = Dictionary(uniqueKeysWithValues: allCases.map { ($0.name.lowercased(), $0) })
}
