import KeyValueStore

/// The state machine has no clock, so a lease ends only when its holder or the `LeaseKeeper` says so.
extension MetadataStateMachine {
    mutating func grantLease(
        _ request: GrantLease, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        guard coordination != nil else { throw .refused(.olderMembers) }
        guard LeaseLimits.ttlMilliseconds.contains(request.ttlMilliseconds) else {
            throw .refused(.invalidArgument, "a lease's time to live must be from 1 second to 30 days")
        }
        try refuse(RecordLimits.violation(Owner(canonicalID: request.account, displayName: request.holder)))
        let count: UInt64 = try writer.record(KeySchema.leaseCount(of: request.account)) ?? 0
        guard count < LeaseLimits.countPerAccountMax else {
            throw .refused(.quotaExceeded, "the account already has 200,000 leases")
        }
        if !request.user.isEmpty {
            let count: UInt64 = try writer.record(KeySchema.leaseCount(of: request.account, user: request.user)) ?? 0
            guard count < LeaseLimits.countPerUserMax else {
                throw .refused(.quotaExceeded, "the user already has 50,000 leases")
            }
        }
        let clock: LeaseClock = try writer.record(KeySchema.leaseClock) ?? LeaseClock()
        var lease = LeaseRecord(
            account: request.account, holder: request.holder, ttlMilliseconds: request.ttlMilliseconds,
            confirmedAt: clock.milliseconds)
        lease.user = request.user
        let id = nextRevision(context)
        writer.put(lease.encode(), for: KeySchema.lease(id), in: KeySchema.system, replacing: nil)
        for key in lease.countKeys { try writer.update(key) { (count: inout UInt64?) in count = (count ?? 0) + 1 } }
        coordination?.leaseCount += 1
        return .number(id)
    }

    mutating func revokeLease(
        _ request: RevokeLease, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let lease = try lease(request.lease, writer)
        var context = context
        try end(lease, id: request.lease.id, actor: context.cause?.actor ?? lease.holder, &context, &writer, &effects)
        return .number(lease.objectCount)
    }

    mutating func claimLeases(_ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> MetadataReply
    {
        guard coordination != nil else { throw .refused(.olderMembers) }
        var clock: LeaseClock = try writer.record(KeySchema.leaseClock) ?? LeaseClock()
        clock.begin(epoch: nextRevision(context))
        try writer.update(KeySchema.leaseClock) { $0 = clock }
        return .number(clock.epoch)
    }

    mutating func keepLeases(
        _ request: KeepLeases, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        guard var clock: LeaseClock = try writer.record(KeySchema.leaseClock), clock.epoch == request.epoch else {
            throw .refused(.preconditionFailed, "another node keeps the leases")
        }
        let elapsed = min(request.elapsedMilliseconds, LeaseLimits.ttlMilliseconds.upperBound)
        clock.milliseconds = max(clock.milliseconds, clock.start + elapsed)
        try writer.update(KeySchema.leaseClock) { $0 = clock }
        for id in request.confirmed {
            try writer.update(KeySchema.lease(id)) { (lease: inout LeaseRecord?) in lease?.confirmedAt = clock.milliseconds }
        }
        var context = context
        var objectCount: UInt64 = 0
        releasedByteCount = 0
        for id in request.expired where objectCount < LeaseLimits.objectCountMax {
            guard let lease: LeaseRecord = try writer.record(KeySchema.lease(id)) else { continue }
            if hasReleasedEnough || rules.boundsWork && objectCount + lease.objectCount > LeaseLimits.objectCountMax { break }
            try end(lease, id: id, actor: lease.holder, &context, &writer, &effects)
            objectCount += lease.objectCount
            coordination?.expiredLeaseCount += 1
        }
        return .done
    }

    private func lease(_ reference: LeaseReference, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> LeaseRecord
    {
        guard let lease: LeaseRecord = try writer.record(KeySchema.lease(reference.id)), reference.mayUse(lease) else {
            throw .refused(.noSuchLease)
        }
        return lease
    }

    /// Deletes its objects as DeleteObject without a version id does, which no lock prevents.
    private mutating func end(
        _ lease: LeaseRecord, id: UInt64, actor: String, _ context: inout ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        var objects: [LeasedObject] = []
        if lease.objectCount > 0 {
            try writer.scan(KeySchema.system, from: KeySchema.leased(id), to: KeySchema.leased(id + 1), LeasedObject.decode) {
                (_, stored) throws(ApplyStop) in
                objects.append(stored.record)
                return objects.count < lease.objectCount
            }
        }
        try writer.update(KeySchema.lease(id)) { $0 = LeaseRecord?.none }
        for key in lease.countKeys {
            try writer.update(key) { (count: inout UInt64?) in count = count.flatMap { $0 > 1 ? $0 - 1 : nil } }
        }
        coordination?.leaseCount &-= 1
        context.cause = ChangeCause(actor: actor, means: .lease)
        for object in objects {
            guard let owner = try loadBucket(object.bucket, writer)?.record.owner else {
                throw .damaged("LeasedObject", "its bucket is gone")
            }
            let bucket = try bucket(BucketReference(name: object.bucket, requiredOwner: nil), writer)
            let state = try keyState(bucket, ObjectKey(validated: object.key), writer)
            guard state.newest?.lease == id else { throw .damaged("LeasedObject", "its object has another lease") }
            _ = try hide(state, owner: owner, context, &writer, &effects)
            context = context.next
        }
    }

    // MARK: Attaching objects

    /// - Returns: the id of the lease, if the key's next object can be attached to it.
    func attachable(_ reference: LeaseReference, _ state: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> UInt64
    {
        guard try lease(reference, writer).objectCount < LeaseLimits.objectCountMax || state.newest?.lease == reference.id
        else {
            throw .refused(.limitExceeded, "a lease can have at most 1,000 objects")
        }
        return reference.id
    }

    /// Only its holder takes a lease along to another key. Anybody else may be moving the object out of the holder's reach.
    func followsRename(lease id: UInt64, _ context: ChangeContext, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> Bool
    {
        guard rules.checksHolderOnRename, let actor = context.cause?.actor else { return true }
        let lease: LeaseRecord? = try writer.record(KeySchema.lease(id))
        return lease?.holder == actor
    }

    /// The key's newest version is being replaced or removed. - Parameter new: the lease of its successor, or 0.
    func attach(_ state: KeyState, to new: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop)
    {
        let old = state.newest?.lease ?? 0
        guard old != new else { return }
        let entry = LeasedObject(bucket: state.bucket.name, key: state.objectKey).encode()
        if old != 0 {
            writer.delete(KeySchema.leased(old, state.bucket.id, state.objectKey), in: KeySchema.system, holding: entry)
            try writer.update(KeySchema.lease(old)) { (lease: inout LeaseRecord?) in lease?.objectCount &-= 1 }
        }
        if new != 0 {
            writer.put(
                entry, for: KeySchema.leased(new, state.bucket.id, state.objectKey), in: KeySchema.system, replacing: nil)
            try writer.update(KeySchema.lease(new)) { (lease: inout LeaseRecord?) in lease?.objectCount += 1 }
        }
    }
}
