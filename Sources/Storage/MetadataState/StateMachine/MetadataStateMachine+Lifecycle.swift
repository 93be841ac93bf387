import KeyValueStore

/// The state machine does not evaluate lifecycle rules. It checks that the facts on which a scan decided still hold.
extension MetadataStateMachine {
    /// New rules begin a new pass.
    mutating func restartLifecycle(
        of name: String, _ record: inout BucketRecord, hasRules: Bool, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        record.controls.hasLifecycle = hasRules
        if hasRules { try startMarkingTime(context, &writer) }
        try writer.update(KeySchema.lifecycle(of: record.id)) { (progress: inout LifecycleProgress?) in
            progress = hasRules ? LifecycleProgress(bucket: name, totals: progress?.totals ?? LifecycleTotals()) : nil
        }
    }

    func pauseLifecycle(
        _ request: PauseLifecycle, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        try writer.update(KeySchema.lifecycleState) { (state: inout LifecycleState?) in
            state = LifecycleState(isPaused: request.isPaused, totals: state?.totals ?? LifecycleTotals())
        }
        return .done
    }

    mutating func expireObjects(
        _ request: ExpireObjects, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard request.bucket.documents != nil, bucket.controls.hasLifecycle else { throw .refused(EngineError.accessChanged) }
        var state =
            try writer.read(KeySchema.lifecycleState, in: KeySchema.system, LifecycleState.decode)?.record ?? LifecycleState()
        guard !state.isPaused else { throw .refused(.preconditionFailed, "lifecycle is paused") }

        var totals = LifecycleTotals()
        var context = context
        context.cause = ChangeCause(actor: ChangeCause.lifecycleActor, means: .lifecycle)
        let bytesBefore = bucketCache[bucket.name]?.counters.bytes ?? 0
        var partCount = 0
        for item in request.items {
            try expire(item, in: bucket, passed: request.passedMilliseconds, &totals, &partCount, context, &writer, &effects)
            context = context.next
        }
        totals.byteCount &+= bytesBefore &- (bucketCache[bucket.name]?.counters.bytes ?? 0)
        state.totals.add(totals)
        try writer.update(KeySchema.lifecycleState) { $0 = state }
        try writer.update(KeySchema.lifecycle(of: bucket.id)) { (progress: inout LifecycleProgress?) in
            progress?.totals.add(totals)
            progress?.place = request.place
            if request.place.phase == .done { progress?.finishedMilliseconds = context.timestamp }
        }
        return .done
    }

    private mutating func expire(
        _ item: ExpireObjects.Item, in bucket: BucketView, passed: UInt64, _ totals: inout LifecycleTotals,
        _ partCount: inout Int,
        _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        switch item.kind {
        case .current:
            let state = try keyState(bucket, item.key, writer)
            guard state.object?.contribution == item.record else { return }
            guard let owner = bucketCache.view(of: bucket.name)?.record.owner else {
                preconditionFailure("a bucket in use is in the cache")
            }
            _ = try hide(state, owner: owner, context, &writer, &effects)
            totals.objectCount += 1
        case .noncurrent:
            guard let version = try version(bucket, item.key.bytes, at: item.position, writer),
                version.contribution == item.record, let position = item.successor, position > item.position,
                let successor = try self.version(bucket, item.key.bytes, at: position, writer),
                try !isLocked(version, LockRelease(passedMilliseconds: passed), context, writer)
            else { return }
            if item.newerCount > 0, try !has(Int(item.newerCount) + 1, of: item.key, bucket, before: version.key, writer) {
                return
            }
            guard try canSupersede(successor, writer) else { return }
            // `remove` only needs to know that the newest version is another one.
            let state = KeyState(bucket: bucket, objectKey: item.key.bytes, unversionedKey: nil, newest: successor)
            try remove(version, from: state, context, &writer, &effects)
            totals.noncurrentCount += 1
        case .deleteMarker:
            let state = try keyState(bucket, item.key, writer)
            guard let marker = state.newest, marker.contribution == item.record, marker.head.isDeleteMarker,
                try !has(2, of: item.key, bucket, before: KeySchema.past(bucket.id, item.key.bytes), writer)
            else { return }
            try remove(marker, from: state, context, &writer, &effects)
            totals.markerCount += 1
        case .upload:
            // A scan stops long before this, unless the uploads have grown since. The next pass finds the rest.
            guard !rules.boundsWork || partCount < Int(Self.partCountMax) else { return }
            let id = UploadID(position: item.position)
            let key = KeySchema.upload(bucket.id, item.key.bytes, id)
            guard try writer.read(key, in: KeySchema.uploads, { _ in })?.contribution == item.record else { return }
            let upload = LoadedUpload(key: key, id: id, contribution: item.record, parts: try loadParts(of: id, writer))
            try remove(upload, from: bucket, context, &writer, &effects)
            totals.uploadCount += 1
            partCount += upload.parts.count
            totals.byteCount &+= upload.parts.byteCount
        case .transition: try transition(item, in: bucket, context, &writer, &effects)
        }
    }

    /// The version keeps its revision, so that no client's conditional write fails because of a transition.
    private mutating func transition(
        _ item: ExpireObjects.Item, in bucket: BucketView, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        guard outside?[store: item.store] != nil, let version = try version(bucket, item.key.bytes, at: item.position, writer),
            version.contribution == item.record,
            var record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record
        else { return }
        if let successor = item.successor {
            guard try self.version(bucket, item.key.bytes, at: successor, writer) != nil,
                try has(Int(item.newerCount) + 1, of: item.key, bucket, before: version.key, writer)
            else { return }
        } else {
            guard try keyState(bucket, item.key, writer).object?.position == item.position else { return }
        }
        record.attributes.storageClass = item.storageClass
        // The record's hash changes, and a revision that comes from it must not.
        if coordination != nil { record.revision = version.revision }
        guard RecordLimits.violation(record.attributes) == nil else { return }
        let move = MoveJob(target: .store(item.store), source: nil)
        try enqueueBodies(of: version, in: bucket, for: move, as: .transition, context, &writer, &effects)
        writer.put(record.encode(), for: version.key, in: KeySchema.objects, replacing: version.contribution)
    }

    /// Whether the key has at least so many versions before that place in the store.
    private func has(
        _ count: Int, of key: ObjectKey, _ bucket: BucketView, before end: [UInt8],
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Bool {
        var missing = count
        try writer.survey(KeySchema.objects, from: KeySchema.allOf(bucket.id, key.bytes), to: end, { _ in }) {
            (_, _) throws(ApplyStop) in
            missing -= 1
            return missing > 0 ? .next : .stop
        }
        return missing == 0
    }
}
