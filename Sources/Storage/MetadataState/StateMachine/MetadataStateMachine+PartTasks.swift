import BodyIdentity
import KeyValueStore

/// Work on parts that is too much for the entry that causes it.
extension MetadataStateMachine {
    /// Reading so many parts of a list takes about as long as releasing one.
    private static let listedPartsPerRelease = 40

    @inline(never)
    mutating func tidyParts(
        _ request: TidyParts, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        switch request {
        case .run(let ids):
            partAllowance = PartLimits.stepCountMax
            for id in ids.prefix(TidyParts.taskCountMax) where partAllowance > 0 {
                guard let task: PartTask = try writer.record(KeySchema.partTask(id)) else { continue }
                try run(task, context, &writer, &effects)
            }
        case .link(let name, let key, let position):
            guard try loadBucket(name, writer) != nil else { break }
            let bucket = try bucket(BucketReference(name: name, requiredOwner: nil), writer)
            guard let version = try version(bucket, key.bytes, at: position, writer) else { break }
            _ = try linkIfCostly(version, in: bucket, &writer)
        }
        return .done
    }

    /// Does a task at once if the entry has room for all of it, and stores it otherwise. It replaces one with the same id.
    mutating func start(
        _ task: PartTask, partCount: Int, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if partCount <= partAllowance { return try run(task, context, &writer, &effects) }
        _ = try setCounted(task, for: KeySchema.partTask(task.id), &writer)
    }

    /// Goes on until the task is done or the allowance is used up.
    private mutating func run(
        _ task: PartTask, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        let next: UInt16?
        switch task.id.kind {
        case .clearUpload: next = try clearUpload(task, context, &writer, &effects)
        case .releaseList: next = try releaseList(task, context, &writer, &effects)
        case .transition: next = try queueList(task, &writer, &effects)
        case .joinJob:
            // A waiting transition is older, or it would have removed this task. It leaves no allowance until it is done.
            if let earlier: PartTask = try writer.record(KeySchema.partTask(PartTask.ID(.transition, task.id.subject))) {
                try run(earlier, context, &writer, &effects)
            }
            next = try queueList(task, &writer, &effects)
        }
        var rest: PartTask? = task
        if let next { rest?.nextNumber = next } else { rest = nil }
        _ = try setCounted(rest, for: KeySchema.partTask(task.id), &writer)
    }

    // Each of these returns the number of the part to go on with, or nil at the end.

    private mutating func clearUpload(
        _ task: PartTask, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt16? {
        let upload = task.id.subject
        for part in try loadParts(of: upload, from: task.nextNumber, countMax: partAllowance + 1, writer) {
            guard partAllowance > 0 else { return part.number }
            partAllowance -= 1
            if !task.kept.contains(part.number) {
                try releaseContent(of: part, upload, task.key, in: task.bucketView, context, &writer, &effects)
            } else if part.record.storedBodyID == nil {
                writer.deleteInline(KeySchema.inlinePart(upload, part.number))
            }
            writer.delete(part.key, in: KeySchema.parts, removing: part.contribution)
        }
        return nil
    }

    private mutating func releaseList(
        _ task: PartTask, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt16? {
        let id = task.id.subject
        guard let list: PartList = try writer.record(KeySchema.partList(id)), list.versionCount == 0,
            let objectKey = unsafe KeySchema.objectKey(in: task.key.span.bytes)
        else { throw .damaged("PartTask", "its list is gone or still in use") }
        let manifest = try loadList(id, writer)
        let stored = try loadDescriptions(ofList: id, writer)
        let (parts, bytes) = (manifest.record.parts, stored?.record ?? [])
        guard let descriptions = try? unsafe ExternalParts.descriptions(in: bytes.span.bytes),
            descriptions.count == (parts.first?.record.location.isExternal == true ? parts.count : 0)
        else { throw .damaged("PartList", "it does not match the descriptions of the parts") }

        for (index, part) in parts.enumerated() where part.number >= task.nextNumber {
            guard partAllowance > 0 else { return part.number }
            partAllowance -= 1
            if let body = part.record.storedBodyID {
                try removeReference(to: body, from: .part(id, number: part.number), &writer, &effects)
            }
            if descriptions.isEmpty { continue }
            try release((descriptions[index], part.record.size), of: objectKey, in: task.bucketView, context, &writer)
        }
        chargeReading(max(parts.count, bytes.count / 200))
        writer.delete(KeySchema.manifest(ofList: id), in: KeySchema.manifests, removing: manifest.contribution)
        if let stored {
            writer.delete(KeySchema.descriptions(ofList: id), in: KeySchema.manifests, removing: stored.contribution)
        }
        writer.delete(KeySchema.partList(id), in: KeySchema.system, holding: list.encode())
        return nil
    }

    private mutating func queueList(
        _ task: PartTask, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt16? {
        guard let move = task.move, let list: PartList = try writer.record(KeySchema.partList(task.id.subject)),
            list.versionCount > 0
        else { return nil }
        for part in try loadList(task.id.subject, writer).record.parts where part.number >= task.nextNumber {
            guard partAllowance > 0 else { return part.number }
            partAllowance -= 1
            guard let body = part.record.storedBodyID else { continue }
            _ = try enqueue(body, of: .part(task.id.subject, number: part.number), for: move, &writer, &effects)
        }
        chargeReading(Int(list.partCount))
        return nil
    }

    /// Otherwise one step could read a hundred long lists, each for its last part.
    private mutating func chargeReading(_ partCount: Int) {
        partAllowance = max(0, partAllowance - partCount / Self.listedPartsPerRelease)
    }
}

extension PartTask {
    /// Enough to find the queue of released bodies, which outlives the bucket.
    fileprivate var bucketView: BucketView {
        let owner = Owner(canonicalID: account, displayName: "")
        return BucketView(
            bucket, BucketRecord(id: BucketID(0), createdMilliseconds: 0, owner: owner, versioning: .unversioned, location: ""))
    }
}
