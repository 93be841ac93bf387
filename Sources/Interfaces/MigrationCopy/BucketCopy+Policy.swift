import Foundation
import Migration
import NIOHTTP1
import S3Requests
import TextFormats

/// How a source reads the policies of its buckets.
package enum PolicyDialect: String, CaseIterable, Sendable {
    /// As we do. They are copied as they are.
    case aws
    case minio
}

/// A bucket gets its policy after its objects, because the policy may deny the requests that copy them.
extension BucketCopy {
    /// A policy that the bucket is still to get.
    struct PendingPolicy {
        fileprivate let document: [UInt8]
    }

    /// Marks the policy that stands in for the source's until that one is installed.
    private static let lockID = "LockedUntilMigrated"

    /// Finds out which policy the bucket is to get, and locks the bucket if that policy denies something: users must not read
    /// during the copy what they cannot read before and after it. A policy that the bucket has here stays.
    /// - Throws: if the bucket cannot be locked.
    func preparePolicy(of prepared: PreparedBucket, _ journal: CopyJournal) async throws -> PendingPolicy? {
        let (bucket, isInUse, dialect) = (prepared.name, prepared.isInUse, options.policyDialect)
        let what = "\(bucket)?policy"
        guard maker == .ours else {
            // Its users are others, and it may ignore a condition or a Deny.
            await log.attempt(what) {
                guard try await source.confirmedSetting("policy", of: bucket) != nil else { return }
                if try await settingHere("policy", of: bucket) != nil {
                    return log.remark(what, "it is not copied, and the destination's own policy is kept")
                }
                log.lose(what, "it is not copied, because another maker's store reads policies differently: set one there")
            }
            return nil
        }
        var pending: PendingPolicy?
        var needsLock = false
        await log.attempt(what) {
            let present = try await settingHere("policy", of: bucket)
            let isLocked = present?.text.contains("\"\(Self.lockID)\"") == true
            // A policy that cannot be read may deny anything.
            needsLock = present == nil && (!isInUse || prepared.isShared) && dialect != .minio
            let theirs = try await source.confirmedSetting("policy", of: bucket)
            let dialect =
                if theirs == nil || dialect != nil { dialect } else {
                    try await confirmed { try await dialectOfSource(bucket) }
                }
            needsLock = false
            let wanted = try theirs.flatMap { try wantedPolicy($0, of: bucket, dialect: dialect) }
            if let wanted, isLocked || present == nil && !isInUse {
                pending = PendingPolicy(document: wanted.document)
                needsLock = !isLocked && wanted.deniesUsers
            } else if present.map({ PolicyText.meaning(of: $0.text) })
                == wanted.map({ PolicyText.meaning(of: $0.document.text) })
            {
                return
            } else if prepared.isShared, !isLocked {
                needsLock = present == nil && wanted?.deniesUsers == true
                log.remark(what, "it differs from the source's, and is kept")
            } else if let present, !isLocked, !options.keepsExtra, try await journal.hasInstalled(policy: present) {
                let isPublic = wanted == nil && PolicyText.isPublic(present)
                guard options.overwrites, !isInUse else {
                    throw MigrationError(
                        (isPublic ? "the bucket is public here but not at the source" : "the source has changed or deleted it")
                            + (isInUse ? ": change the policy here" : " (see --overwrite)"))
                }
                pending = wanted.map { PendingPolicy(document: $0.document) }
                if wanted == nil { try await put("policy", nil, of: bucket) }
            } else if wanted != nil {
                if let present, !isInUse, !options.keepsExtra, PolicyText.isPublic(present) {
                    throw MigrationError(
                        "the bucket is public here under another policy than at the source: delete its policy here to get that one"
                    )
                }
                log.remark(what, "it differs from the existing policy, which is kept")
            } else if isLocked {
                try await put("policy", nil, of: bucket)
            } else if let present, !isInUse, PolicyText.isPublic(present) {
                throw MigrationError(
                    "the bucket is public here but not at the source: delete its policy here if it should be private")
            } else {
                log.remark(what, "it exists only here and is kept")
            }
        }
        if needsLock, prepared.isShared {
            throw MigrationError(
                "the source's policy may deny access to these objects, and the bucket here has none: give it a policy first")
        }
        if needsLock, !options.isDryRun {
            try await retrying { try await lock(bucket) }
            if pending == nil { log.remark(what, "the bucket stays locked for users until a run can read its policy") }
        }
        return pending
    }

    /// If the server refuses the policy, a locked bucket stays locked.
    func install(_ policy: PendingPolicy, in bucket: String, _ journal: CopyJournal) async {
        await log.attempt("\(bucket)?policy") {
            do { try await put(policy, in: bucket, journal) } catch let error as MigrationError where !error.isTransient {
                guard PolicyText.hasDeny(policy.document), try await isLocked(bucket) else { throw error }
                throw MigrationError(
                    "\(error) (the bucket stays locked for all but the root user and this key until it has a policy)")
            }
            if !options.isDryRun { await journal.note(policy: policy.document) }
        }
    }

    private func isLocked(_ bucket: String) async throws -> Bool {
        try await target.setting("policy", of: bucket)?.text.contains("\"\(Self.lockID)\"") == true
    }

    private func put(_ policy: PendingPolicy, in bucket: String, _ journal: CopyJournal) async throws {
        do { try await put("policy", policy.document, of: bucket) } catch let error as MigrationError
            where error.status == 403
        {
            // The source may have got its public policy before the block that forbids new ones. The block was copied first,
            // because the policy may deny every later request. So that one rule is lifted for a moment.
            let name = "publicAccessBlock"
            guard let block = try await target.setting(name, of: bucket),
                let theirs = try await source.setting(name, of: bucket),
                try rules(ofBlock: block).contains("BlockPublicPolicy"), try rules(ofBlock: block) == rules(ofBlock: theirs)
            else { throw error }
            await journal.note(isBlockLifted: true)
            try await put(name, lifted(block), of: bucket)
            var refusal: (any Error)?
            do { try await put("policy", policy.document, of: bucket) } catch { refusal = error }
            await log.attempt("\(bucket)?\(name)") { try await restore(block: block, of: bucket, journal) }
            if let refusal { throw refusal }
        }
    }

    /// Those that are turned on.
    func rules(ofBlock block: [UInt8]) throws -> Set<String> {
        Set(try XMLReader.read(block).children.filter { $0.trimmedText.lowercased() == "true" }.map(\.name))
    }

    /// The public access block without its rule against new public policies.
    func lifted(_ block: [UInt8]) -> [UInt8] {
        Array(block.text.replacingOccurrences(of: "<BlockPublicPolicy>true<", with: "<BlockPublicPolicy>false<").utf8)
    }

    func restore(block: [UInt8], of bucket: String, _ journal: CopyJournal) async throws {
        try await put("publicAccessBlock", block, of: bucket)
        if !options.isDryRun { await journal.note(isBlockLifted: false) }
    }

    private func wantedPolicy(
        _ theirs: [UInt8], of bucket: String, dialect: PolicyDialect?
    ) throws -> (document: [UInt8], deniesUsers: Bool)? {
        guard dialect == .minio else { return (theirs, PolicyText.hasDeny(theirs)) }
        let translated = try MinIOPolicy(json: theirs).translated(forBucket: bucket)
        log.note(translated, of: "\(bucket)?policy")
        return translated.document.map { (Array($0.utf8), false) }
    }

    private func dialectOfSource(_ bucket: String) async throws -> PolicyDialect {
        do {
            return try await source.maker() == .minIO ? .minio : .aws
        } catch let error as MigrationError where error.status == 403 {
            let headers = try await source.send(.init(bucket: bucket, query: ["policy": ""])).headers
            return headers.areOfMinIO ? .minio : .aws
        }
    }

    private func lock(_ bucket: String) async throws {
        let request = S3Client.Request(
            method: .POST, headers: ["content-type": "application/x-www-form-urlencoded"],
            body: Array("Action=GetCallerIdentity&Version=2011-06-15".utf8), service: "sts")
        let caller = try await target.document("GetCallerIdentityResponse", request).child("GetCallerIdentityResult")
        let document = """
            {"Version":"2012-10-17","Statement":[{"Sid":"\(Self.lockID)","Effect":"Deny","Principal":"*","Action":"s3:*",\
            "Resource":["arn:aws:s3:::\(bucket)","arn:aws:s3:::\(bucket)/*"],"Condition":{"StringNotEquals":\
            {"aws:PrincipalType":"Account","aws:userid":"\(caller?.value("UserId") ?? "")"}}}]}
            """
        try await change(.init(method: .PUT, bucket: bucket, query: ["policy": ""], body: Array(document.utf8)))
    }
}
