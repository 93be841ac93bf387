import AccessPolicy

/// What a request needs: an action on something.
struct NeededAction: Sendable {
    enum Resource: Sendable {
        case bucket
        /// The object that the request names.
        case object
        /// What the request puts in its place, which has neither tags nor an access control list yet.
        case newObject
    }

    var action: Action
    var resource: Resource

    static func object(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .object) }
    static func newObject(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .newObject) }
    static func bucket(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .bucket) }
}

extension ClientRequest {
    /// All of them must be allowed. The source of a copy or a rename is decided separately.
    var neededActions: [NeededAction] {
        let row = operation.row
        let isOnObject = row.route?.level == .object
        let isVersion = moment != nil || isOnObject && versionText != nil
        var needed: [NeededAction] = []
        if operation == .getObjectAttributes { needed.append(.object(isVersion ? .getObjectVersion : .getObject)) }
        if let action = (isVersion ? row.versionAction : nil) ?? (bucket.isEmpty ? row.accountAction : nil) ?? row.action {
            needed.append(isOnObject ? .object(action) : .bucket(action))
        }
        if operation == .createBucket {
            if grantsToOthers { needed.append(.bucket(.putBucketAcl)) }
            if options[.objectOwnership] != nil { needed.append(.bucket(.putBucketOwnershipControls)) }
            if enablesLock { needed += [.bucket(.putBucketObjectLockConfiguration), .bucket(.putBucketVersioning)] }
        }
        // The answer would tell something of an object that the caller may not read.
        if ifRevision != nil || !ifMatch.isEmpty || ifNoneMatch.contains(where: { $0 != "*" }), operation.has(.comparesTag) {
            needed.append(.newObject(.getObject))
        }
        if operation == .renameObject, !ifMatch.isEmpty || hasOtherPreconditions {
            needed.append(.newObject(.getObject))
        }
        // The end of the lease deletes the object.
        if lease != 0, operation.has(.createsObject) { needed.append(.object(.deleteObject)) }
        if objectTags != nil, operation.describesObject { needed.append(.newObject(.putObjectTagging)) }
        if grantsToOthers, operation.has(.takesObjectACL) { needed.append(.newObject(.putObjectAcl)) }
        if mentionsProtection, operation.has(.takesObjectACL) {
            if options[.objectLockMode] != nil { needed.append(.newObject(.putObjectRetention)) }
            if options[.objectLockLegalHold] == "ON" { needed.append(.newObject(.putObjectLegalHold)) }
        }
        return needed
    }

    /// Whether its document may have tags for the bucket that conditions see. As on AWS, they do not see those of PutBucketTagging.
    package var takesBucketTags: Bool {
        key.isEmpty && neededActions.contains { $0.action == .createBucket || $0.action == .tagResource }
    }

    /// It may open an object or a bucket to others, which a public access block forbids.
    var opensToOthers: Bool {
        switch operation {
        case .putBucketACL, .putObjectACL: true
        default: grantsToOthers && operation.has(.takesObjectACL)
        }
    }
}
