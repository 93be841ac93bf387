import Foundation
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import TextFormats

/// Encryption and object lock are enabled before the objects are copied. The default retention and the lifecycle rules follow
/// afterwards, so that they neither lock old objects anew nor expire half a history. What the bucket has here stays.
extension BucketCopy {
    struct PreparedControls {
        var current = Destination.Controls()
        fileprivate var pendingLock: [UInt8]?
        fileprivate var pendingRules: SourceLifecycle?
        /// An earlier run has left its trial rules at the destination.
        fileprivate var hasTrialRules = false
        /// Also if the source does not tell.
        fileprivate var mayHaveLocks = true
    }

    /// A bucket's object lock configuration.
    struct BucketLock {
        var isEnabled = false
        /// The elements of the default retention.
        fileprivate var retention = ""

        fileprivate init(_ document: [UInt8]?) throws {
            guard let document, !document.isEmpty else { return }
            let root = try XMLReader.read(document)
            let rule = root.child("Rule")?.child("DefaultRetention")
            // Some servers write the unit that is not used as well.
            let fields = ["Mode", "Days", "Years"].compactMap { name in
                rule?.value(name).flatMap { $0.isEmpty || $0 == "0" ? nil : "<\(name)>\($0)</\(name)>" }
            }
            (isEnabled, retention) = (root.value("ObjectLockEnabled") == "Enabled", fields.joined())
        }
    }

    private static let differs = "it differs from the existing setting, which is kept"

    /// Nil: it cannot be read, which is reported.
    func sourceLock(of bucket: String) async throws -> BucketLock? {
        try await sourceSetting("object-lock", of: bucket).map(BucketLock.init)
    }

    /// - Throws: if the bucket may lack a protection that its copies need, unless it just cannot have it.
    func prepareControls(of bucket: PreparedBucket, sourceLock: BucketLock?) async throws -> PreparedControls {
        var prepared = PreparedControls()
        let name = bucket.name
        try await carry("encryption", of: name) { try await copyEncryption(of: bucket) }
        try await carry("object-lock", of: name) { try await prepareLock(of: bucket, like: sourceLock, &prepared) }
        try await carry("lifecycle", of: name) { try await prepareRules(of: name, isInUse: bucket.isInUse, &prepared) }
        return prepared
    }

    /// - Parameter isComplete: no object has failed.
    func install(_ prepared: PreparedControls, in bucket: String, isComplete: Bool) async {
        var rules = prepared.pendingRules
        if rules != nil, prepared.mayHaveLocks, !(prepared.current.copiesLocks && isComplete) {
            log.remark(
                "\(bucket)?lifecycle", "this setting is not copied until all locks are, because it could delete locked versions"
            )
            rules = nil
        }
        func install(_ name: String, _ document: [UInt8]) async {
            await log.attempt("\(bucket)?\(name)") {
                try await carry(name, of: bucket) { try await put(name, document, of: bucket) }
            }
        }
        if let lock = prepared.pendingLock { await install("object-lock", lock) }
        if let rules, maker == .ours || options.isDryRun { return await install("lifecycle", rules.document) }
        await log.attempt("\(bucket)?lifecycle") {
            if let rules {
                try await tryOut(rules, in: bucket)
            } else if prepared.hasTrialRules {
                try await withdrawRules(of: bucket)
            }
        }
    }

    /// Garage drops the tags from a rule's filter without a word, and the rule then expires everything. So another maker's store
    /// gets the real rules only after it has kept a disabled copy of them unchanged.
    private func tryOut(_ rules: SourceLifecycle, in bucket: String) async throws {
        func giveUp(_ reason: String) async throws {
            try await withdrawRules(of: bucket)
            log.remark("\(bucket)?lifecycle", "this setting is not copied\(reason)")
        }
        for sent in [rules.trial, rules] {
            do {
                try await change(.init(method: .PUT, bucket: bucket, query: ["lifecycle": ""], body: sent.document))
            } catch let error as MigrationError where !error.isTransient {
                return try await giveUp(": \(error)")
            }
            guard let kept = try await settingHere("lifecycle", of: bucket) else {
                return try await giveUp(", because the destination does not keep it")
            }
            guard try SourceLifecycle(kept).hasSameRules(as: sent) else {
                return try await giveUp(", because the destination changes the meaning of its rules")
            }
        }
        log.countInBucket { $0.settings.append("lifecycle") }
    }

    private func withdrawRules(of bucket: String) async throws {
        guard try await settingHere("lifecycle", of: bucket) != nil else { return }
        do { try await change(.init(method: .DELETE, bucket: bucket, query: ["lifecycle": ""])) } catch let error
            as MigrationError
            where !error.isTransient
        {
            throw MigrationError(
                "the rules that were tried out are still at the destination (\(error)): delete them, or run the command again")
        }
    }

    /// For a run that changes no setting. The bucket's default retention applies to its copies, as to any other write.
    func existingControls(of bucket: String) async throws -> Destination.Controls {
        guard try BucketLock(try await targetSetting("object-lock", of: bucket, isNeeded: false)).isEnabled else {
            return Destination.Controls()
        }
        return Destination.Controls(hasLock: true, sourceHasLock: try await sourceLock(of: bucket)?.isEnabled ?? true)
    }

    func destination(_ bucket: PreparedBucket, _ controls: Destination.Controls, _ journal: CopyJournal) async throws
        -> Destination
    {
        if maker == .minIO, isHere(bucket.name), try await target.mayHide(options.probeKey, in: bucket.name) {
            throw MigrationError("MinIO would hide the prefix from listings, because a part of it is an object there")
        }
        let listsVersions = try await maker == .ours ? true : versioningHere(of: bucket.name) != ""
        let destination = Destination(bucket, of: self, controls: controls, journal: journal, listsVersions: listsVersions)
        if let refusal = await refusal(of: [Destination.timeHeader: ISODate.text(milliseconds: 0)], in: bucket.name) {
            destination.stopKeepingTimes(after: refusal)
        }
        return destination
    }

    // MARK: The three settings

    private func copyEncryption(of prepared: PreparedBucket) async throws {
        if options.omitted.contains(.encryption) { return }
        let (bucket, isInUse) = (prepared.name, prepared.isInUse)
        let what = "\(bucket)?encryption"
        func byDefault(_ document: [UInt8]) throws -> (algorithm: String, keyID: String) {
            let chosen = try XMLReader.read(document).child("Rule")?.child("ApplyServerSideEncryptionByDefault")
            return (chosen?.value("SSEAlgorithm") ?? "", chosen?.value("KMSMasterKeyID") ?? "")
        }
        guard let found = await sourceSetting("encryption", of: bucket), !found.isEmpty else { return }
        let theirs = Array(found.text.replacingOccurrences(of: ">aws:kms:dsse<", with: ">aws:kms<").utf8)
        if theirs != found { log.remark(what, "DSSE-KMS becomes SSE-KMS, which encrypts once") }
        let ours = try await settingHere("encryption", of: bucket)
        if ours == nil, !isInUse {
            try await enable(.encryption, in: prepared) { try await put("encryption", theirs, of: bucket) }
        } else if try (ours.map(byDefault) ?? ("", "")) != byDefault(theirs) {
            return log.remark(what, Self.differs)
        }
        // The setting stays without its key, so that uploads fail instead of being stored unencrypted.
        guard !isInUse, case let chosen = try byDefault(theirs), !chosen.algorithm.isEmpty else { return }
        await log.attempt(what) { try await requireKey(chosen.keyID, in: bucket) }
    }

    private func prepareLock(of bucket: PreparedBucket, like found: BucketLock?, _ prepared: inout PreparedControls)
        async throws
    {
        func document(_ rule: String) -> [UInt8] {
            Array(
                "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>\(rule)</ObjectLockConfiguration>".utf8)
        }
        let theirs = try found ?? BucketLock(nil)
        (prepared.current.sourceHasLock, prepared.mayHaveLocks) = (theirs.isEnabled, theirs.isEnabled || found == nil)
        let ours = try BucketLock(try await targetSetting("object-lock", of: bucket.name, isNeeded: theirs.isEnabled))
        (prepared.current.hasLock, prepared.current.hasDefaultRetention) = (ours.isEnabled, !ours.retention.isEmpty)
        if options.omitted.contains(.locks) { prepared.current = Destination.Controls() }
        guard theirs.isEnabled, !options.omitted.contains(.locks) else { return }
        // Also in a read-through bucket, because no client can have turned it off.
        if !ours.isEnabled {
            try await enable(.locks, in: bucket) { try await put("object-lock", document(""), of: bucket.name) }
        }
        prepared.current.hasLock = true
        if ours.retention == theirs.retention { return }
        guard ours.retention.isEmpty, !(bucket.isInUse && ours.isEnabled) else {
            return log.remark("\(bucket.name)?object-lock", Self.differs)
        }
        prepared.pendingLock = document("<Rule><DefaultRetention>\(theirs.retention)</DefaultRetention></Rule>")
    }

    private func prepareRules(of bucket: String, isInUse: Bool, _ prepared: inout PreparedControls) async throws {
        let what = "\(bucket)?lifecycle"
        guard let found = await sourceSetting("lifecycle", of: bucket) else { return }
        let theirs = found.isEmpty ? nil : try SourceLifecycle(found)
        prepared.current.sourceRules = theirs?.configuration
        var ours = try await targetSetting("lifecycle", of: bucket, isNeeded: theirs != nil).map { try SourceLifecycle($0) }
        if maker != .ours, ours?.isTrial == true { (ours, prepared.hasTrialRules) = (nil, true) }
        prepared.current.rules = ours?.configuration
        for remark in theirs?.remarks ?? [] { log.remark(what, remark) }
        if (ours?.configuration.rules ?? []) == (theirs?.configuration.rules ?? []) { return }
        guard let theirs else { return log.remark(what, "it exists only here and is kept, so it expires the copies") }
        if ours == nil, !isInUse { prepared.pendingRules = theirs } else { log.remark(what, Self.differs) }
    }

    // MARK: Servers that refuse

    /// Empty: there is none. Nil: it cannot be read, which is reported.
    private func sourceSetting(_ name: String, of bucket: String) async -> [UInt8]? {
        var found: [UInt8]?
        await log.attempt("\(bucket)?\(name)") {
            let document = try await source.confirmedSetting(name, of: bucket) ?? []
            if name == "object-lock", !document.isEmpty { _ = try SourceLock.isInForce(name, document) }
            found = try document.isEmpty || XMLReader.read(document).children.isEmpty ? [] : document
        }
        return found
    }

    private func targetSetting(_ name: String, of bucket: String, isNeeded: Bool) async throws -> [UInt8]? {
        do { return try await settingHere(name, of: bucket) } catch let error as MigrationError
            where error.status == 403 && !isNeeded
        {
            return nil
        }
    }

    /// A key that may not set it does not stop the migration.
    private func carry(_ name: String, of bucket: String, _ body: () async throws -> Void) async throws {
        do { try await retrying { try await body() } } catch let error as MigrationError where error.status == 403 {
            let consequence = name == "object-lock" ? ", so objects may NOT BE LOCKED" : ""
            log.remark("\(bucket)?\(name)", "this setting is not copied\(consequence): \(error.description)")
        }
    }
}
