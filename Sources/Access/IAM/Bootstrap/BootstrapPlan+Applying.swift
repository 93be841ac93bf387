/// Applies the settings that are due. Only the difference from what bootstrap gave before is applied, so commands stay in force.
extension BootstrapPlan {
    mutating func apply() throws(IAMError) {
        if record[.presence].state == .disputed { return }
        for field in fields where record[field].state == .disputed {
            if try liveMark(field) == record[field].current { record[field].state = .due }
        }
        let isMissing = try !exists()
        if record[.presence].state == .due, !record[.presence].current.isEmpty, isMissing {
            guard isUpToDate else { return }
            if item.kind == .bucket {
                // A restore has removed the bucket, and a command may have closed it before.
                if record[.document].state == .disputed { return }
                // They are settled when they are found in the bucket.
                (record[.document].state, record[.versioning].state) = (.due, .due)
                return write(.create)
            }
            try create()
        }
        if item.kind == .bucket { return try applyToBucket() }
        if isDue(.presence) { record[.presence].state = .settled }
        for field in [Field.groups, .policies] where isDue(field) { try applyList(field) }
        if isDue(.document) { try applyDocument() }
        if isDue(.accessKey) { try applyKey() }
    }

    private mutating func create() throws(IAMError) {
        if item.kind == .policy {
            try call("CreatePolicy", ["PolicyName": item.name, "PolicyDocument": item.document ?? ""])
            record[.document].state = .settled
        } else if item.kind == .group {
            try call("CreateGroup", ["GroupName": item.name])
        } else {
            try call("CreateUser", ["UserName": item.name])
        }
    }

    private mutating func applyList(_ field: Field) throws(IAMError) {
        let (given, wanted) = (record[field].given, names(field))
        (record[field].given, record[field].state) = (wanted, .settled)
        guard let resource = try directory.resource(of: item, account: account) else { return }
        let kind = resource.kind.title
        for entry in try directory.entries(field, of: resource) {
            guard given.contains(where: { entry.isCalled($0) && !wanted.contains($0) }) else { continue }
            if field == .groups {
                try call("RemoveUserFromGroup", ["UserName": item.name, "GroupName": entry.text])
            } else {
                try call("Detach\(kind)Policy", ["\(kind)Name": item.name, "PolicyArn": entry.text])
            }
        }
        for name in field == .groups ? item.groups : item.policies where !given.contains(name.lowercased()) {
            if field == .groups {
                try call("AddUserToGroup", ["UserName": item.name, "GroupName": name])
            } else {
                let arn = try policyARN(name)
                try call("Attach\(kind)Policy", ["\(kind)Name": item.name, "PolicyArn": arn])
            }
        }
    }

    /// A policy of the file hides a ready-made one of the same name, even if it was refused or deleted.
    private func policyARN(_ name: String) throws(IAMError) -> String {
        if name.hasPrefix("arn:") { return name }
        if let own = try directory.resource(.policy, name: name, account: account) { return own.arn }
        let isDefined = context.node.policyNames.contains(name.lowercased())
        return IAMResource.arn(.policy, account: isDefined ? account : "aws", path: "/", name: name)
    }

    private mutating func applyDocument() throws(IAMError) {
        record[.document].state = .settled
        guard let policy = try directory.resource(of: item, account: account),
            try liveMark(.document) != record[.document].current
        else { return }
        if policy.documents.count >= Call.versionCountMax,
            let oldest = policy.documents.first(where: { $0.name != policy.defaultVersion })
        {
            try call("DeletePolicyVersion", ["PolicyArn": policy.arn, "VersionId": oldest.name])
        }
        try call(
            "CreatePolicyVersion", ["PolicyArn": policy.arn, "PolicyDocument": item.document ?? "", "SetAsDefault": "true"])
    }

    private mutating func applyKey() throws(IAMError) {
        let current = record[.accessKey].current
        if let given = record[.accessKey].given.first, given != current {
            // By its id, because its user may have another name by now.
            var old: AccessKey? = try directory.record(AccessKey.key(String(given.prefix { $0 != " " })))
            if let key = old, key.account != account || !record.hasGiven(key) && mark(of: key) != given { old = nil }
            if old?.status != .active { record.revoke(given) }
            if let old { try call("DeleteAccessKey", ["AccessKeyId": old.id]) }
        }
        (record[.accessKey].given, record[.accessKey].state) = ([], .settled)
        guard let key = item.accessKey, let user = try directory.resource(of: item, account: account) else { return }
        if try liveMark(.accessKey) != current {
            if record.revoked.contains(current) { return record[.accessKey].state = .disputed }
            if try namesake(of: user) != nil {
                try call("DeleteAccessKey", ["UserName": item.name, "AccessKeyId": key.id])
            } else if directory.records[AccessKey.key(key.id)] != nil {
                // Without the key's id, because the text goes into the bundles for bug reports.
                throw IAMError("EntityAlreadyExists", 409, "The access key belongs to another user.")
            }
            try call("CreateAccessKey", ["UserName": item.name, "AccessKeyId": key.id, "SecretAccessKey": key.secret])
        }
        let created: AccessKey = try directory.known(try directory.record(AccessKey.key(key.id)))
        record[.accessKey].given = [current, created.stamp]
    }

    func checkBucketIsOwn() throws(IAMError) {
        if context.bucket?.isOwn == false {
            throw IAMError("BucketAlreadyExists", 409, "The bucket belongs to another account.")
        }
    }

    private mutating func applyToBucket() throws(IAMError) {
        if isDue(.presence) {
            if item.isListed { try checkBucketIsOwn() }
            record[.presence].state = .settled
        }
        for field in [Field.document, .versioning] where isDue(field) {
            let (live, current) = (try liveMark(field), record[field].current)
            // A policy that was put by command is not the file's to remove.
            let isOthers = field == .document && current.isEmpty && !record[field].given.contains(live)
            if context.bucket?.isOwn == true, live != current, !isOthers {
                return write(field == .document ? .setPolicy : .setVersioning)
            }
            record[field].state = .settled
            if field == .document { record[field].given = current.isEmpty ? [] : [current] }
        }
    }

    /// The node may stop before it finds the write done, so the policy counts as given from now on.
    private mutating func write(_ write: BootstrapOutcome.BucketWrite) {
        outcome.bucketWrite = write
        let policy = record[.document]
        if write == .setVersioning || policy.current.isEmpty || policy.given.contains(policy.current) { return }
        record[.document].given = Array((policy.given + [policy.current]).suffix(BootstrapSetting.earlierCountMax))
    }
}
