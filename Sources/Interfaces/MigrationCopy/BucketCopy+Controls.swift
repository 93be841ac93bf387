import Foundation
import MetadataState
import Migration
import S3Requests
import TextFormats

/// Encryption and object lock are enabled before the objects are copied. The default retention and the lifecycle rules follow
/// afterwards, so that they neither lock old objects anew nor expire half a history. What the bucket has here stays.
extension BucketCopy {
    struct PreparedControls {
        var current = Destination.Controls()
        fileprivate var pendingLock: [UInt8]?
        fileprivate var pendingRules: [UInt8]?
        /// Also if the source does not tell.
        fileprivate var mayHaveLocks = true
    }

    private static let differs = "it differs from the existing setting, which is kept"

    /// - Parameter isInUse: what the bucket lacks, a client may have removed.
    /// - Throws: if the bucket may lack a protection that its copies need, unless it just cannot have it.
    func prepareControls(of bucket: String, isInUse: Bool) async throws -> PreparedControls {
        var prepared = PreparedControls()
        try await carry("encryption", of: bucket) { try await copyEncryption(of: bucket, isInUse: isInUse) }
        try await carry("object-lock", of: bucket) { try await prepareLock(of: bucket, isInUse: isInUse, &prepared) }
        try await carry("lifecycle", of: bucket) { try await prepareRules(of: bucket, isInUse: isInUse, &prepared) }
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
        for case (let name, let document?) in [("object-lock", prepared.pendingLock), ("lifecycle", rules)] {
            await log.attempt("\(bucket)?\(name)") {
                try await carry(name, of: bucket) { try await target.put(name, document, of: bucket) }
            }
        }
    }

    func destination(_ bucket: String, _ controls: Destination.Controls, _ journal: CopyJournal) async -> Destination {
        let destination = Destination(target, bucket: bucket, controls: controls, journal: journal, log: log)
        if let refusal = await target.refusal(of: [Destination.timeHeader: ISODate.text(milliseconds: 0)], in: bucket) {
            destination.stopKeepingTimes(after: refusal)
        }
        return destination
    }

    // MARK: The three settings

    private func copyEncryption(of bucket: String, isInUse: Bool) async throws {
        let what = "\(bucket)?encryption"
        func byDefault(_ document: [UInt8]) throws -> (algorithm: String, keyID: String) {
            let chosen = try XMLReader.read(document).child("Rule")?.child("ApplyServerSideEncryptionByDefault")
            return (chosen?.value("SSEAlgorithm") ?? "", chosen?.value("KMSMasterKeyID") ?? "")
        }
        guard let found = await sourceSetting("encryption", of: bucket), !found.isEmpty else { return }
        let theirs = Array(found.text.replacingOccurrences(of: ">aws:kms:dsse<", with: ">aws:kms<").utf8)
        if theirs != found { log.remark(what, "DSSE-KMS becomes SSE-KMS, which encrypts once") }
        let ours = try await target.setting("encryption", of: bucket)
        if ours == nil, !isInUse {
            try await target.put("encryption", theirs, of: bucket)
        } else if try (ours.map(byDefault) ?? ("", "")) != byDefault(theirs) {
            return log.remark(what, Self.differs)
        }
        // The setting stays without its key, so that uploads fail instead of being stored unencrypted.
        guard !isInUse, case let chosen = try byDefault(theirs), !chosen.algorithm.isEmpty else { return }
        await log.attempt(what) { try await target.requireKey(chosen.keyID, in: bucket) }
    }

    private func prepareLock(of bucket: String, isInUse: Bool, _ prepared: inout PreparedControls) async throws {
        func read(_ document: [UInt8]?) throws -> (isEnabled: Bool, retention: String) {
            guard let document, !document.isEmpty else { return (false, "") }
            let root = try XMLReader.read(document)
            let retention = root.child("Rule")?.child("DefaultRetention")
            // Some servers write the unit that is not used as well.
            let fields = ["Mode", "Days", "Years"].compactMap { name in
                retention?.value(name).flatMap { $0.isEmpty || $0 == "0" ? nil : "<\(name)>\($0)</\(name)>" }
            }
            return (root.value("ObjectLockEnabled") == "Enabled", fields.joined())
        }
        func document(_ rule: String) -> [UInt8] {
            Array(
                "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>\(rule)</ObjectLockConfiguration>".utf8)
        }
        let found = await sourceSetting("object-lock", of: bucket)
        let theirs = try read(found)
        (prepared.current.sourceHasLock, prepared.mayHaveLocks) = (theirs.isEnabled, theirs.isEnabled || found == nil)
        let ours = try read(try await targetSetting("object-lock", of: bucket, isNeeded: theirs.isEnabled))
        (prepared.current.hasLock, prepared.current.hasDefaultRetention) = (ours.isEnabled, !ours.retention.isEmpty)
        guard theirs.isEnabled else { return }
        // Also in a bucket that is in use, because no client can have turned it off.
        if !ours.isEnabled { try await target.put("object-lock", document(""), of: bucket) }
        prepared.current.hasLock = true
        if ours.retention == theirs.retention { return }
        guard ours.retention.isEmpty, !(isInUse && ours.isEnabled) else {
            return log.remark("\(bucket)?object-lock", Self.differs)
        }
        prepared.pendingLock = document("<Rule><DefaultRetention>\(theirs.retention)</DefaultRetention></Rule>")
    }

    private func prepareRules(of bucket: String, isInUse: Bool, _ prepared: inout PreparedControls) async throws {
        let what = "\(bucket)?lifecycle"
        guard let found = await sourceSetting("lifecycle", of: bucket) else { return }
        let theirs = found.isEmpty ? nil : try SourceLifecycle(found)
        prepared.current.sourceRules = theirs?.configuration
        let ours = try await targetSetting("lifecycle", of: bucket, isNeeded: theirs != nil).map { try SourceLifecycle($0) }
        prepared.current.rules = ours?.configuration
        for remark in theirs?.remarks ?? [] { log.remark(what, remark) }
        if (ours?.configuration.rules ?? []) == (theirs?.configuration.rules ?? []) { return }
        guard let theirs else { return log.remark(what, "it exists only here and is kept, so it expires the copies") }
        if ours == nil, !isInUse { prepared.pendingRules = theirs.document } else { log.remark(what, Self.differs) }
    }

    // MARK: Servers that refuse

    /// Empty: there is none. Nil: it cannot be read, which is reported.
    private func sourceSetting(_ name: String, of bucket: String) async -> [UInt8]? {
        var found: [UInt8]?
        await log.attempt("\(bucket)?\(name)") {
            let document = try await source.confirmedSetting(name, of: bucket) ?? []
            // A server that does not know the subresource lists the bucket instead.
            if name == "object-lock", !document.isEmpty, try XMLReader.read(document).name != "ListBucketResult" {
                _ = try SourceLock.isInForce(name, document)
            }
            found = try document.isEmpty || XMLReader.read(document).children.isEmpty ? [] : document
        }
        return found
    }

    private func targetSetting(_ name: String, of bucket: String, isNeeded: Bool) async throws -> [UInt8]? {
        do { return try await target.setting(name, of: bucket) } catch let error as MigrationError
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
