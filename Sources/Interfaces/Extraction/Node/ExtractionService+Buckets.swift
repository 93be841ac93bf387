import Authorization
import Engines
import Foundation
import MetadataState

extension ExtractionService {
    /// Checks that the bucket can take the objects, and creates it if it is missing.
    func prepare(_ request: BucketRequest) async throws -> PreparedBucket {
        guard engine.runs(.safeDefaults) else {
            throw ExtractionRefusal("A member runs an older release, or is starting. Finish the upgrade, or use --to-dir.")
        }
        let (name, saved) = (request.name, try request.saved.record.decoded(BucketRecord.decode))
        let documents = try request.saved.documents?.decoded(BucketDocuments.decode) ?? BucketDocuments()
        let found = try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            guard let record = try reader.bucket(named: name) else { return nil as (BucketRecord, BucketDocuments)? }
            return (record, try reader.metadata.documents(of: record))
        }
        let owner = try owner(request.owner, otherwise: saved.owner, isNew: found == nil)
        var prepared = PreparedBucket(
            owner: owner.canonicalID, keepsAccess: name == request.saved.name && owner.canonicalID == saved.owner.canonicalID)
        prepared.blocksPublicGrants = try blocksPublicGrants(found?.1 ?? documents, of: owner)
        if !documents[.readThrough].isEmpty {
            prepared.remarks.append("The bucket was being read through, so the backup lacks what was only at the old server.")
        }
        guard !readThrough.contains(name), found?.1[.readThrough].isEmpty != false else {
            throw ExtractionRefusal("The bucket '\(name)' is read through from another server. Extract into another one.")
        }
        guard let (bucket, _) = found else {
            prepared.remarks += try await create(request, saved, documents, owner: owner, keepsAccess: prepared.keepsAccess)
            return prepared
        }
        // Any account may have taken the name since the backup.
        guard bucket.owner.canonicalID == owner.canonicalID else {
            throw ExtractionRefusal(
                "The bucket '\(name)' belongs to the account \(bucket.owner.label), not to \(owner.label). "
                    + "To give the objects to that account, pass --account \(bucket.owner.label).")
        }
        if request.needsVersioning, bucket.versioning != .enabled {
            throw ExtractionRefusal("--all-versions needs versioning in the bucket '\(name)'. Enable it, or name a new bucket.")
        }
        if saved.controls.hasLock, !bucket.controls.hasLock {
            prepared.remarks.append("The bucket has no object lock, so the copies have no retention and no legal hold.")
        }
        if bucket.controls.hasLifecycle { prepared.remarks.append(Self.lifecycleRemark) }
        return prepared
    }

    private static let lifecycleRemark = "The bucket's lifecycle rules apply to the copies too. Their days count from now."

    private func owner(_ chosen: String?, otherwise saved: Owner, isNew: Bool) throws -> Owner {
        let id = chosen ?? saved.canonicalID
        if let owner = owners.first(where: { $0.canonicalID == id }) { return owner }
        let named = owners.filter { $0.displayName == chosen }
        if named.count == 1 { return named[0] }
        // A bucket keeps its owner when the account leaves the configuration.
        if chosen == nil, !isNew { return saved }
        let advice = chosen == nil ? ", which owned the bucket. Choose another with --account" : ""
        throw ExtractionRefusal("This node has no account \(chosen ?? saved.label)\(advice).")
    }

    /// All settings but the place come in one transaction, so no interruption leaves the bucket without them.
    private func create(
        _ request: BucketRequest, _ saved: BucketRecord, _ savedDocuments: BucketDocuments, owner: Owner, keepsAccess: Bool
    ) async throws -> [String] {
        let name = request.name
        do { try BucketName.validate(new: name) } catch { throw ExtractionRefusal("'\(name.prefix(64))': \(error.message)") }
        var remarks = ["The bucket '\(name)' \(request.performs ? "was" : "will be") created with the settings in the backup."]
        var documents = savedDocuments
        documents[.readThrough] = []
        let tied: [BucketDocumentKind] = [.policy, .accessControlList, .notification]
        if tied.contains(where: { !documents[$0].isEmpty }) {
            remarks.append(
                keepsAccess
                    ? "Its policy, ACL and notifications are those of the backup. Check that they are still right."
                    : "It does not get the policy, the ACL and the notifications of '\(request.saved.name)'.")
            if !keepsAccess { for kind in tied { documents[kind] = [] } }
        }
        remarks += try applyAccountBlock(of: owner, to: &documents, of: name)
        if var lifecycle = try LifecycleConfiguration(document: documents[.lifecycle]) {
            remarks.append(Self.lifecycleRemark)
            for (index, rule) in lifecycle.rules.enumerated()
            where rule.isEnabled && rule.expirationDateMilliseconds ?? .max <= engine.time.now {
                lifecycle.rules[index].isEnabled = false
                remarks.append("The rule '\(rule.id)' is disabled, because its date has passed and it would delete the copies.")
            }
            documents[.lifecycle] = lifecycle.encode()
        }
        let bucket = BucketReference(name: name, changedBy: cause)
        var creation = CreateBucket(name: name, owner: owner, location: saved.location, documents: documents)
        creation.cause = cause
        var changes = [creation.change]
        let versioning = request.needsVersioning ? .enabled : saved.versioning
        if versioning != saved.versioning { remarks.append("It has versioning enabled, which --all-versions needs.") }
        if versioning != .unversioned { changes.append(SetBucketVersioning(bucket: bucket, versioning: versioning).change) }
        if saved.controls.hasLock {
            remarks.append("It has object lock, so locked copies cannot be deleted.")
            changes.append(SetBucketLock(bucket: bucket, defaultRetention: saved.controls.defaultRetention).change)
        }
        if let tags = try request.saved.tags?.decoded(BucketTagsRecord.decode).tags {
            changes.append(SetBucketTagging(bucket: bucket, tags: tags).change)
        }
        if let quota = try request.saved.quota?.decoded(QuotaRecord.decode).quota {
            changes.append(SetQuota(.bucket, name, quota: quota).change)
        }
        let place = try request.saved.place?.decoded(BodyPlace.decode)
        guard request.performs else { return remarks }
        if case .refused(_, let error) = try await engine.commit(changes) { throw error }
        if let place, (try? await administrator.setPlace(PlaceCommand(bucket: name, place: place))) == nil {
            remarks.append("It could not be placed in \(place.store ?? "local"). See `rustfs-admin bucket place`.")
        }
        return remarks
    }
}

extension Owner {
    fileprivate var label: String { displayName.isEmpty ? canonicalID : displayName }
}
